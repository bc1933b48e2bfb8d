/* Adds entries to a page of query results, and reads the znodes' data from the
 * chapter's files. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/txn.h"
#include "server/history/query.h"
#include "store/run.h"
#include "znode/acl.h"
#include "znode/node.h"
#include "znode/quota.h"

#define PAGE_BYTES ((size_t)256 << 10)
/* The approximate size of an entry without its variable-length fields. */
#define ENTRY_BYTES ((size_t)150)
/* The amount to read ahead when consecutive values are close together in a
 * file. */
#define WINDOW_BYTES ((size_t)32 << 10)
#define NEXT_SIZE ((size_t)12)

static bool wants_values(const struct asking *asking)
{
    return (asking->request.options & ZK_HISTORY_VALUES) != 0;
}

static void open_file(struct asking *asking, const struct chapter *chapter,
                      const struct place *place)
{
    struct value_window *window = &asking->window;
    char path[VOLUME_PATH_SIZE];

    if (window->fd >= 0) {
        (void)close(window->fd); /* Nothing was written, so ignore errors. */
    }
    if (place->kind == PLACE_SEGMENT) {
        window->fd = segments_open(&asking->sources->shelf.segments,
                                   chapter->head.generation, place->file, path);
    } else {
        run_path(chapter->dir, (enum run_kind)place->run_kind, place->file,
                 path);
        window->fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (window->fd < 0 && chapters_may_try_again(errno)) {
        asking->err = ERR_BUSY;
    }
    window->chapter = chapter->head.number;
    buf_clear(&window->bytes);
}

/* Reads a znode's data into the query's arena. Returns a slice with a NULL
 * pointer if the file is missing or corrupt. */
static struct slice read_value(struct asking *asking,
                               const struct chapter *chapter,
                               const struct place *place)
{
    struct value_window *window = &asking->window;
    size_t size = place->size;
    struct slice value;

    if (size == 0) {
        return SLICE_LITERAL("");
    }
    if (window->chapter != chapter->head.number ||
        window->last.kind != place->kind || window->last.file != place->file) {
        open_file(asking, chapter, place);
    } else if (place->offset - window->last.offset < WINDOW_BYTES / 8) {
        size = max_size(size, WINDOW_BYTES);
    }
    window->last = *place;
    if (place->offset < window->offset ||
        place->offset + place->size > window->offset + window->bytes.len) {
        ssize_t len;

        buf_clear(&window->bytes);
        len = pread(window->fd, buf_extend(&window->bytes, size), size,
                    (off_t)place->offset);
        window->bytes.len = len < 0 ? 0 : (size_t)len;
        window->offset = place->offset;
        if (window->bytes.len < place->size) {
            return (struct slice){0};
        }
    }
    value = slice_make(window->bytes.data + (place->offset - window->offset),
                       place->size);
    return crc32c(0, value) == place->crc ? arena_copy(asking->arena, value)
                                          : (struct slice){0};
}

/* Sets the entry's data, or the flags that explain why it is unavailable. The
 * length of a redacted value is hidden as well. */
static void put_data(struct asking *asking, struct sight sight,
                     const struct past_node *node,
                     struct zk_history_entry *entry)
{
    if (quota_flags(sight.path) == ZNODE_USAGE) {
        entry->flags |= ZK_HISTORY_DATA_LOST | ZK_HISTORY_NOT_RECORDED;
        entry->stat.data_length = 0;
        return;
    }
    if (node->data.kind == PLACE_NULL) {
        return;
    }
    if (node->data.kind == PLACE_ERASED ||
        redactions_cover(&asking->sources->forgotten.set, sight.path,
                         node->mzxid)) {
        entry->flags |= ZK_HISTORY_FORGOTTEN;
        entry->stat.data_length = 0;
    } else if (wants_values(asking)) {
        entry->data = read_value(asking, sight.chapter, &node->data);
        entry->flags |= slice_is_absent(entry->data) ? ZK_HISTORY_DATA_LOST : 0;
        asking->bytes += entry->data.len;
    }
}

static void put_acl(struct asking *asking, struct sight sight,
                    const struct past_node *node,
                    struct zk_history_entry *entry)
{
    bool has_hash = false;

    entry->acl = index_acl(sight.chapter->index, node->acl, &entry->acl_count);
    for (size_t i = 0; i < entry->acl_count; i++) {
        const struct zk_id *id = &entry->acl[i].id;

        has_hash = has_hash || slice_equal_text(id->scheme, "digest");
        asking->bytes += 3 * sizeof(int32_t) + id->scheme.len + id->id.len;
    }
    if (has_hash && ((asking->request.options & ZK_HISTORY_EXACT_ACLS) == 0 ||
                     !rights_node(asking, sight, node, ZK_PERM_ADMIN))) {
        entry->acl =
            acl_mask_digests(entry->acl, entry->acl_count, asking->arena);
        entry->flags |= ZK_HISTORY_ACL_MASKED;
    }
}

/* Builds the stat of a historical znode, in the same way as znode_stat(). */
static struct zk_stat stat_of(const struct past_node *node)
{
    const struct past_children *children = &node->children;
    bool ephemeral = zk_owner_kind(node->owner) == ZK_NODE_EPHEMERAL;

    return (struct zk_stat){
        .czxid = node->czxid,
        .mzxid = node->mzxid,
        .ctime = node->ctime_ms,
        .mtime = node->mtime_ms,
        .version = node->version,
        .cversion =
            (int32_t)(uint32_t)(2 * children->sequence - children->count),
        .aversion = node->aversion,
        .ephemeral_owner = ephemeral ? node->owner : 0,
        .data_length = (int32_t)node->data.size,
        .num_children = (int32_t)children->count,
        .pzxid = children->pzxid,
    };
}

bool page_has_room(const struct asking *asking, struct slice path,
                   const struct past_node *node)
{
    size_t count = asking->response.entries_count;
    size_t value = node != NULL && wants_values(asking) ? node->data.size : 0;

    return count == 0 || (count != (size_t)asking->request.limit &&
                          asking->bytes + path.len + value < PAGE_BYTES);
}

struct zk_history_entry *page_add(struct asking *asking,
                                  enum zk_history_kind kind, struct sight sight,
                                  const struct past_node *node)
{
    struct zk_history_response *response = &asking->response;
    struct zk_history_entry *entry;

    asking->entries = mem_grow(asking->entries, &asking->entries_capacity,
                               response->entries_count + 1, sizeof(*entry));
    response->entries = asking->entries;
    entry = &asking->entries[response->entries_count++];
    *entry = (struct zk_history_entry){
        .kind = (int32_t)kind,
        .flags = node == NULL ? ZK_HISTORY_NAME_ONLY : 0,
        .zxid = sight.position.zxid,
        .path = arena_copy(asking->arena, sight.path)};
    asking->bytes += ENTRY_BYTES + sight.path.len;
    if (node != NULL) {
        entry->stat = stat_of(node);
        entry->owner = node->owner;
        put_data(asking, sight, node, entry);
        put_acl(asking, sight, node, entry);
    }
    return entry;
}

/* Searches older chapters too. The log records a session's author only once per
 * window of zxids, and the window may have begun before this chapter. */
struct slice page_who(struct asking *asking, struct sight sight,
                      const struct past_change *change)
{
    zxid_t last = sight.position.zxid;
    zxid_t first = change->kind == ZK_HISTORY_EXPIRED
                       ? last
                       : last >> TXN_WHO_WINDOW_BITS << TXN_WHO_WINDOW_BITS;
    struct chapter *chapter = sight.chapter;

    for (;;) {
        struct slice who =
            index_who(chapter->index, change->session_id, first, last);

        if (!slice_is_absent(who) || chapter->head.base < first ||
            chapter->older == NULL ||
            asking_index(asking, chapter->older) == NULL ||
            !chapter_continues(chapter)) {
            return who;
        }
        last = chapter->head.base;
        chapter = chapter->older;
    }
}

struct zk_history_entry *page_add_change(struct asking *asking,
                                         struct sight sight,
                                         const struct past_change *change,
                                         bool name_only)
{
    struct zk_history_entry *entry =
        page_add(asking, (enum zk_history_kind)change->kind, sight,
                 name_only ? NULL : &change->node);

    entry->time = change->time_ms;
    entry->flags |= change->by_server != 0 ? ZK_HISTORY_BY_SERVER : 0;
    if (asking->question->administers && change->session_id != 0) {
        entry->session = change->session_id;
        entry->who = arena_copy(asking->arena, page_who(asking, sight, change));
        asking->bytes += entry->who.len;
    }
    return entry;
}

bool page_position(struct asking *asking, struct position *position)
{
    struct slice next = asking->request.next;

    /* Reject a cursor inside transaction 0, because no change has that zxid. */
    if (next.len == NEXT_SIZE && (bytes_load64(next.ptr) != 0 ||
                                  bytes_load32(next.ptr + 8) == UINT32_MAX)) {
        *position = (struct position){bytes_load64(next.ptr),
                                      bytes_load32(next.ptr + 8)};
    } else if (!slice_is_absent(next)) {
        asking->code = ZK_BAD_ARGUMENTS;
    }
    return asking->code == ZK_OK;
}

void page_set_next(struct asking *asking, struct position position)
{
    uint8_t *next = arena_alloc(asking->arena, NEXT_SIZE, 1);

    bytes_store64(next, position.zxid);
    bytes_store32(next + 8, position.part);
    asking->response.next = slice_make(next, NEXT_SIZE);
}
