/* Lists, opens, writes and deletes the checkpoint files (runs) of one
 * generation. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/prefetch.h"
#include "store/checkpoint.h"

struct run_names {
    struct run_name {
        enum run_kind kind;
        uint64_t number;
    } * items;
    size_t count, capacity;
};

/* Appends to raw the newest entry whose key is the single byte `first`.
 * One-byte keys sort before all others, so only the start of each run is
 * read. */
static int read_metadata_entry(const struct checkpoint_files *part,
                               struct store_fs *fs, uint8_t first,
                               struct buf *raw)
{
    int err = 0;

    for (size_t i = part->count; i-- > 0 && err == 0 && raw->len == 0;) {
        struct run_cursor cursor;

        err = run_cursor_open(&cursor, fs, part->runs[i]);
        while (err == 0 && cursor.entry.key.len == 1 && raw->len == 0) {
            if (cursor.entry.key.ptr[0] == first) {
                buf_append(raw, cursor.entry.raw);
            }
            err = run_cursor_next(&cursor);
        }
        run_cursor_close(&cursor);
    }
    return err;
}

int checkpoint_copy_marker(const struct checkpoint_files *part,
                           struct store_fs *fs, struct buf *list)
{
    struct buf raw = {0};
    int err = read_metadata_entry(part, fs, 'm', &raw);

    if (raw.len > 0) {
        buf_append(list, buf_bytes(&raw));
    } else {
        record_put_marker(list, &part->marker);
    }
    buf_deinit(&raw);
    return err;
}

int checkpoint_read_marker(struct checkpoint_files *part, struct store_fs *fs)
{
    struct record_entry entry;
    struct buf raw = {0};
    int err = read_metadata_entry(part, fs, 'm', &raw);
    struct slice list = buf_bytes(&raw);

    if (err == 0 && list.len > 0 &&
        (record_next(&list, &entry) != 0 ||
         record_get_marker(&entry, &part->marker) != 0)) {
        err = store_fs_report_corruption(fs, part->dir, 0,
                                         "malformed checkpoint marker");
    }
    buf_deinit(&raw);
    return err;
}

static int compare_run_names(const void *a, const void *b)
{
    const struct run_name *left = a;
    const struct run_name *right = b;

    if (left->number != right->number) {
        return left->number < right->number ? -1 : 1;
    }
    /* Sort a delta before the base with the same number, which supersedes
     * it. */
    return (int)right->kind - (int)left->kind;
}

/* Lists the newest base in dir and the deltas that follow it. Ignores older
 * runs, which a merge may have left behind. Returns ERR_CORRUPT if a run is
 * missing. */
static int list_runs(struct store_fs *fs, const char *dir,
                     struct run_names *names)
{
    char path[STORE_PATH_SIZE];
    const char *name;
    size_t base = 0;
    DIR *listing = opendir(dir);

    if (listing == NULL) {
        return errno == ENOENT ? 0 : store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        struct run_name found;

        if (run_parse_name(name, &found.kind, &found.number)) {
            names->items = mem_grow(names->items, &names->capacity,
                                    names->count + 1, sizeof(struct run_name));
            names->items[names->count++] = found;
        }
    }
    if (file_check_listing(fs, dir) != 0) {
        names->count = 0;
        return ERR_IO;
    }
    if (names->count == 0) {
        return 0;
    }
    qsort(names->items, names->count, sizeof(struct run_name),
          compare_run_names);
    for (size_t i = 0; i < names->count; i++) {
        base = names->items[i].kind == RUN_BASE ? i : base;
    }
    names->count -= base;
    memmove(names->items, names->items + base,
            names->count * sizeof(struct run_name));
    if (names->items[0].kind != RUN_BASE) {
        store_fs_join_path(path, dir, "base.*");
        return store_fs_report_corruption(
            fs, path, 0, "the checkpoint's base file is missing");
    }
    for (size_t i = 1; i < names->count; i++) {
        if (names->items[i].number != names->items[i - 1].number + 1) {
            run_path(dir, RUN_DELTA, names->items[i - 1].number + 1, path);
            return store_fs_report_corruption(fs, path, 0,
                                              "a checkpoint file is missing");
        }
    }
    return 0;
}

int checkpoint_files_open(struct checkpoint_files *part, struct store_fs *fs)
{
    struct run_names names = {0};
    int err = list_runs(fs, part->dir, &names);

    part->open = true;
    for (size_t i = 0; err == 0 && i < names.count; i++) {
        struct run *run;

        err = run_open(fs, part->dir, names.items[i].kind,
                       names.items[i].number, &run);
        if (err == 0) {
            part->runs = mem_grow(part->runs, &part->capacity, part->count + 1,
                                  sizeof(struct run *));
            part->runs[part->count++] = run;
        }
    }
    mem_free(names.items);
    return err != 0 ? err : checkpoint_read_marker(part, fs);
}

void checkpoint_files_close(struct checkpoint_files *part)
{
    for (size_t i = 0; i < part->count; i++) {
        run_unref(part->runs[i]);
    }
    mem_free(part->runs);
    *part = (struct checkpoint_files){0};
}

int checkpoint_verify(struct store_fs *fs, const char *dir, bool *exists)
{
    struct run_names names = {0};
    int first_err = list_runs(fs, dir, &names);

    *exists = names.count > 0;
    for (size_t i = 0; i < names.count && first_err != ERR_IO &&
                       (first_err == 0 || fs->found != NULL);
         i++) {
        struct run *run;
        int err =
            run_open(fs, dir, names.items[i].kind, names.items[i].number, &run);

        if (err == 0) {
            err = run_verify(fs, run);
        }
        run_unref(run);
        first_err = first_err == 0 ? err : first_err;
    }
    mem_free(names.items);
    return first_err;
}

int checkpoint_read_members(const struct checkpoint_files *part,
                            struct store_fs *fs, struct store_members *members)
{
    struct arena *arena = arena_create(1024);
    struct kept_members kept;
    struct record_entry entry;
    struct buf raw = {0};
    struct slice list;
    int err = read_metadata_entry(part, fs, 'c', &raw);

    if (err == 0 && raw.len == 0) {
        err = read_metadata_entry(part, fs, 'm', &raw);
    }
    *members = (struct store_members){0};
    list = buf_bytes(&raw);
    if (err == 0 && list.len > 0) {
        int found = record_next(&list, &entry) == 0
                        ? record_get_members(&entry, arena, &kept)
                        : ERR_CORRUPT;

        if (found == ERR_CORRUPT) {
            err = store_fs_report_corruption(
                fs, part->dir, 0,
                "malformed membership record in the checkpoint");
        } else if (found == 0) {
            members->zxid = kept.zxid;
            members->payload = blob_copy(kept.payload);
        }
    }
    buf_deinit(&raw);
    arena_destroy(arena);
    return err;
}

int checkpoint_write_run(struct checkpoint_files *part, struct store_fs *fs,
                         uint64_t number, struct changes *changes)
{
    bool first = number == 1;
    struct run_writer writer;
    struct run *run = NULL;
    int err =
        run_write_begin(&writer, fs, part->dir, first ? RUN_BASE : RUN_DELTA,
                        number, changes->list.len);

    changes_sort(changes);
    for (size_t i = 0; i < changes->count && err == 0; i++) {
        prefetch(changes->entries[min_size(i + 4, changes->count - 1)].raw.ptr,
                 4 * CACHE_LINE);
        if (!first || !changes->entries[i].deleted) {
            err = run_write_entry(&writer, changes->entries[i].raw);
        }
    }
    if (err == 0) {
        err = run_write_end(&writer, &run);
    }
    run_write_discard(&writer);
    if (err != 0) {
        return err;
    }
    if (part->count > 0 && part->runs[part->count - 1]->number == number) {
        /* A reader may still hold a reference to the run. */
        run_unref(part->runs[--part->count]);
    }
    part->runs = mem_grow(part->runs, &part->capacity, part->count + 1,
                          sizeof(struct run *));
    part->runs[part->count++] = run;
    return 0;
}

zxid_t checkpoint_durable_zxid(const struct checkpoint *checkpoint)
{
    return checkpoint->live.marker.zxid;
}

int checkpoint_replace_runs(struct checkpoint_files *part, struct store_fs *fs,
                            size_t count, struct run *run)
{
    int err = 0;

    for (size_t i = 0; i < count; i++) {
        char *path = mem_copy_text(part->runs[i]->path);

        /* Close the file first, so that the deleter can count its space as
         * free. A reader may still hold a reference to the run. */
        run_unref(part->runs[i]);
        err = err == 0 ? file_unlink(fs, path) : err;
        mem_free(path);
    }
    part->runs[0] = run;
    memmove(part->runs + 1, part->runs + count,
            (part->count - count) * sizeof(struct run *));
    part->count -= count - 1;
    return err;
}

static bool is_current_run(const struct checkpoint_files *part,
                           const char *name)
{
    for (size_t i = 0; i < part->count; i++) {
        if (strcmp(strrchr(part->runs[i]->path, '/') + 1, name) == 0) {
            return true;
        }
    }
    return false;
}

int checkpoint_remove_stray_files(const struct checkpoint_files *part,
                                  struct store_fs *fs)
{
    DIR *listing = opendir(part->dir);
    const char *name;
    int err = 0;

    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", part->dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char path[STORE_PATH_SIZE];

        if (err == 0 && name[0] != '.' && !is_current_run(part, name)) {
            store_fs_join_path(path, part->dir, name);
            err = file_unlink(fs, path);
        }
    }
    return err != 0 ? err : file_check_listing(fs, part->dir);
}

int checkpoint_remove_runs(struct store_fs *fs, const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    int err = 0;

    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char path[STORE_PATH_SIZE];
        enum run_kind kind;
        uint64_t number;

        if (err == 0 && run_parse_name(name, &kind, &number)) {
            store_fs_join_path(path, dir, name);
            err = file_unlink(fs, path);
        }
    }
    err = err != 0 ? err : file_check_listing(fs, dir);
    return err != 0 ? err : file_sync_dir(fs, dir);
}
