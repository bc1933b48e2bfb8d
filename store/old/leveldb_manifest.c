/* Parses a LevelDB manifest to find the tables and logs that belong to the
 * database. */
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "store/old/leveldb_scan.h"

/* The field tags of a version edit, as defined in LevelDB's version_edit.cc. */
enum {
    TAG_COMPARATOR = 1,
    TAG_LOG_NUMBER = 2,
    TAG_NEXT_FILE = 3,
    TAG_LAST_SEQUENCE = 4,
    TAG_COMPACT_POINTER = 5,
    TAG_DELETED_FILE = 6,
    TAG_NEW_FILE = 7,
    TAG_PREV_LOG = 9,
};

static bool skip_length_prefixed(struct slice *edit)
{
    uint64_t len;

    if (!parse_varint(edit, &len) || len > edit->len) {
        return false;
    }
    *edit = slice_after(*edit, (size_t)len);
    return true;
}

static bool parse_new_file(struct leveldb_version *version, struct slice *edit)
{
    uint64_t level;
    uint64_t number;
    uint64_t size;
    struct map_link *link;
    struct leveldb_table *table;

    if (!parse_varint(edit, &level) || !parse_varint(edit, &number) ||
        !parse_varint(edit, &size) || !skip_length_prefixed(edit) ||
        !skip_length_prefixed(edit)) {
        return false;
    }
    /* Tables can be tracked by number alone, because an edit that moves a table
     * to another level first deletes the table and then adds it again. */
    link = map_find_number(&version->tables, number);
    if (link != NULL) {
        return true;
    }
    table = MEM_NEW(struct leveldb_table);
    table->size = size;
    map_add_number(&version->tables, &table->link, number);
    return true;
}

static bool parse_deleted_file(struct leveldb_version *version,
                               struct slice *edit)
{
    uint64_t level;
    uint64_t number;
    struct map_link *link;

    if (!parse_varint(edit, &level) || !parse_varint(edit, &number)) {
        return false;
    }
    link = map_find_number(&version->tables, number);
    if (link != NULL) {
        map_remove(&version->tables, link);
        mem_free(MAP_ENTRY(link, struct leveldb_table, link));
    }
    return true;
}

static bool parse_edit_field(struct leveldb_version *version, uint64_t tag,
                             struct slice *edit)
{
    uint64_t number;

    switch (tag) {
        case TAG_COMPARATOR:
            return skip_length_prefixed(edit);
        case TAG_LOG_NUMBER:
            version->has_log = true;
            return parse_varint(edit, &version->log_number);
        case TAG_PREV_LOG:
            return parse_varint(edit, &version->prev_log_number);
        case TAG_NEXT_FILE:
            version->has_next = true;
            return parse_varint(edit, &number);
        case TAG_LAST_SEQUENCE:
            version->has_sequence = true;
            return parse_varint(edit, &number);
        case TAG_COMPACT_POINTER:
            return parse_varint(edit, &number) && skip_length_prefixed(edit);
        case TAG_DELETED_FILE:
            return parse_deleted_file(version, edit);
        case TAG_NEW_FILE:
            return parse_new_file(version, edit);
        default:
            return false;
    }
}

static int apply_version_edit(void *arg, struct slice edit)
{
    struct leveldb_version *version = arg;

    while (edit.len > 0) {
        uint64_t tag;

        if (!parse_varint(&edit, &tag) ||
            !parse_edit_field(version, tag, &edit)) {
            return ERR_MALFORMED;
        }
    }
    return 0;
}

int leveldb_version_load(struct store_fs *fs, const char *path,
                         struct leveldb_version *version,
                         struct leveldb_tail *tail)
{
    struct leveldb_log log = {
        .fs = fs,
        .path = path,
        .last = true,
        .found = apply_version_edit,
        .arg = version,
    };
    int err;

    *version = (struct leveldb_version){0};
    map_init(&version->tables, 0);
    err = leveldb_log_scan(&log, tail);
    if (err == ERR_MALFORMED) {
        return store_fs_report_corruption(fs, path, 0,
                                          "malformed LevelDB manifest");
    }
    if (err == 0 &&
        (!version->has_log || !version->has_next || !version->has_sequence)) {
        return store_fs_report_corruption(fs, path,
                                          tail->torn ? tail->offset : 0,
                                          "LevelDB manifest is incomplete");
    }
    return err;
}

void leveldb_version_deinit(struct leveldb_version *version)
{
    struct map_link *link;

    while ((link = map_first(&version->tables)) != NULL) {
        map_remove(&version->tables, link);
        mem_free(MAP_ENTRY(link, struct leveldb_table, link));
    }
    map_deinit(&version->tables);
}
