/* Adds entries to a page of query results, and reads the znodes' data from the
 * chapter's files. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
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

static bool request_includes_data(const struct query_context *query)
{
    return (query->request.options & ZK_HISTORY_VALUES) != 0;
}

/* Fails the query after errno has prevented it from reading a value. The value
 * may be intact, so it must not be reported as lost. */
static void fail_value_read(struct query_context *query,
                            const struct chapter *chapter)
{
    if (chapters_error_is_transient(errno)) {
        query->err = ERR_BUSY;
    } else if (query->err == 0) {
        chapter_log_failure(chapter, errno_text(errno));
        query->err = ERR_IO;
    }
}

static void open_value_file(struct query_context *query,
                            const struct chapter *chapter,
                            const struct data_location *location)
{
    struct value_window *window = &query->window;
    char path[STORE_PATH_SIZE];

    if (window->fd >= 0) {
        (void)close(window->fd); /* Nothing was written, so ignore errors. */
    }
    if (location->kind == LOCATION_SEGMENT) {
        window->fd =
            segments_open(&query->sources->retention.segments,
                          chapter->head.generation, location->file, path);
    } else {
        run_path(chapter->dir, (enum run_kind)location->run_kind,
                 location->file, path);
        window->fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (window->fd < 0 && !file_is_absent(errno)) {
        fail_value_read(query, chapter);
    }
    window->chapter = chapter->head.number;
    buf_clear(&window->bytes);
}

/* Reads a znode's data into the query's arena. Returns a slice with a NULL
 * pointer if the file is missing or corrupt, or if the query fails. */
static struct slice read_value(struct query_context *query,
                               const struct chapter *chapter,
                               const struct data_location *location)
{
    struct value_window *window = &query->window;
    size_t size = location->size;
    struct slice value;

    if (size == 0) {
        return SLICE_LITERAL("");
    }
    if (window->chapter != chapter->head.number ||
        window->last.kind != location->kind ||
        window->last.file != location->file) {
        open_value_file(query, chapter, location);
    } else if (location->offset - window->last.offset < WINDOW_BYTES / 8) {
        size = max_size(size, WINDOW_BYTES);
    }
    window->last = *location;
    if (location->offset < window->offset ||
        location->offset + location->size >
            window->offset + window->bytes.len) {
        ssize_t len;

        buf_clear(&window->bytes);
        len = pread(window->fd, buf_extend(&window->bytes, size), size,
                    (off_t)location->offset);
        if (len < 0 && window->fd >= 0) {
            fail_value_read(query, chapter);
        }
        window->bytes.len = len < 0 ? 0 : (size_t)len;
        window->offset = location->offset;
        if (window->bytes.len < location->size) {
            return (struct slice){0};
        }
    }
    value = slice_make(window->bytes.data + (location->offset - window->offset),
                       location->size);
    return crc32c(0, value) == location->crc ? arena_copy(query->arena, value)
                                             : (struct slice){0};
}

static bool is_redacted(const struct query_context *query, struct node_ref ref,
                        const struct historical_node *node)
{
    return node->data.kind == LOCATION_ERASED ||
           (node->data.kind != LOCATION_NULL &&
            redactions_cover(&query->sources->redactor.set, ref.path,
                             node->mzxid));
}

/* Sets the entry's data, or the flags that explain why it is unavailable. The
 * length of a redacted or withheld value is hidden as well. */
static void set_entry_data(struct query_context *query, struct node_ref ref,
                           const struct historical_node *node,
                           struct zk_history_entry *entry)
{
    if (quota_flags_for_path(ref.path) == ZNODE_USAGE) {
        entry->flags |= ZK_HISTORY_DATA_LOST | ZK_HISTORY_NOT_RECORDED;
        entry->stat.data_length = 0;
        return;
    }
    if (is_redacted(query, ref, node)) {
        entry->flags |= ZK_HISTORY_FORGOTTEN;
        entry->stat.data_length = 0;
    } else if (!access_allowed_to_value(query, ref, node)) {
        entry->flags |= ZK_HISTORY_WITHHELD;
        entry->stat.data_length = 0;
        if (request_includes_data(query)) {
            entry->flags |= ZK_HISTORY_DATA_LOST;
            query->response.notes |= ZK_HISTORY_VALUES_WITHHELD;
        }
    } else if (node->data.kind != LOCATION_NULL &&
               request_includes_data(query)) {
        entry->data = read_value(query, ref.chapter, &node->data);
        entry->flags |= slice_is_absent(entry->data) ? ZK_HISTORY_DATA_LOST : 0;
        query->bytes += entry->data.len;
    }
}

static void set_entry_acl(struct query_context *query, struct node_ref ref,
                          const struct historical_node *node,
                          struct zk_history_entry *entry)
{
    bool has_hash = false;

    entry->acl = index_acl(ref.chapter->index, node->acl, &entry->acl_count);
    for (size_t i = 0; i < entry->acl_count; i++) {
        const struct zk_id *id = &entry->acl[i].id;

        has_hash = has_hash || slice_equal_text(id->scheme, "digest");
        query->bytes += 3 * sizeof(int32_t) + id->scheme.len + id->id.len;
    }
    if (has_hash &&
        ((query->request.options & ZK_HISTORY_EXACT_ACLS) == 0 ||
         !access_allowed_then_and_now(query, ref, node, ZK_PERM_ADMIN))) {
        entry->acl =
            acl_mask_digests(entry->acl, entry->acl_count, query->arena);
        entry->flags |= ZK_HISTORY_ACL_MASKED;
    }
}

/* Builds the stat of a historical znode, in the same way as znode_stat(). */
static struct zk_stat build_stat(const struct historical_node *node)
{
    const struct historical_children *children = &node->children;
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

bool page_has_space(struct query_context *query, struct node_ref ref,
                    const struct historical_node *node)
{
    size_t count = query->response.entries_count;
    size_t bytes = query->bytes + ref.path.len;

    if (count == 0) {
        return true;
    }
    if (count == (size_t)query->request.limit || bytes >= PAGE_BYTES) {
        return false;
    }
    /* A hidden value takes no space, or the page's end would reveal its size.
     */
    return node == NULL || !request_includes_data(query) ||
           bytes + node->data.size < PAGE_BYTES ||
           is_redacted(query, ref, node) ||
           !access_allowed_to_value(query, ref, node);
}

struct zk_history_entry *page_add_entry(struct query_context *query,
                                        enum zk_history_kind kind,
                                        struct node_ref ref,
                                        const struct historical_node *node)
{
    struct zk_history_response *response = &query->response;
    struct zk_history_entry *entry;

    query->entries = mem_grow(query->entries, &query->entries_capacity,
                              response->entries_count + 1, sizeof(*entry));
    response->entries = query->entries;
    entry = &query->entries[response->entries_count++];
    *entry = (struct zk_history_entry){
        .kind = (int32_t)kind,
        .flags = node == NULL ? ZK_HISTORY_NAME_ONLY : 0,
        .zxid = ref.position.zxid,
        .path = arena_copy(query->arena, ref.path)};
    query->bytes += ENTRY_BYTES + ref.path.len;
    if (node != NULL) {
        entry->stat = build_stat(node);
        entry->owner = node->owner;
        entry->flags |= history_sequence_flags(node->children.sequence);
        set_entry_data(query, ref, node, entry);
        set_entry_acl(query, ref, node, entry);
    }
    return entry;
}

/* Searches older chapters too. The log records a session's author only once per
 * window of zxids, and the window may have begun before this chapter. */
struct slice page_find_author(struct query_context *query, struct node_ref ref,
                              const struct historical_change *change)
{
    zxid_t last = ref.position.zxid;
    zxid_t first = change->kind == ZK_HISTORY_EXPIRED
                       ? last
                       : last >> TXN_WHO_WINDOW_BITS << TXN_WHO_WINDOW_BITS;
    struct chapter *chapter = ref.chapter;

    for (;;) {
        struct slice author =
            index_find_author(chapter->index, change->session_id, first, last);

        if (!slice_is_absent(author) || chapter->head.base < first ||
            chapter->older == NULL ||
            query_get_index(query, chapter->older) == NULL ||
            !chapter_follows_without_gap(chapter)) {
            return author;
        }
        last = chapter->head.base;
        chapter = chapter->older;
    }
}

struct zk_history_entry *page_add_change(struct query_context *query,
                                         struct node_ref ref,
                                         const struct historical_change *change,
                                         bool name_only)
{
    struct zk_history_entry *entry =
        page_add_entry(query, (enum zk_history_kind)change->kind, ref,
                       name_only ? NULL : &change->node);

    entry->time = change->time_ms;
    entry->flags |= change->by_server != 0 ? ZK_HISTORY_BY_SERVER : 0;
    if (query->question->administers && change->session_id != 0) {
        entry->session = change->session_id;
        entry->who =
            arena_copy(query->arena, page_find_author(query, ref, change));
        query->bytes += entry->who.len;
    }
    return entry;
}

bool page_parse_cursor(struct query_context *query,
                       struct change_position *position)
{
    struct slice next = query->request.next;

    /* Reject a cursor inside transaction 0, because no change has that zxid. */
    if (next.len == NEXT_SIZE && (bytes_load64(next.ptr) != 0 ||
                                  bytes_load32(next.ptr + 8) == UINT32_MAX)) {
        *position = (struct change_position){bytes_load64(next.ptr),
                                             bytes_load32(next.ptr + 8)};
    } else if (!slice_is_absent(next)) {
        query->code = ZK_BAD_ARGUMENTS;
    }
    return query->code == ZK_OK;
}

void page_set_cursor(struct query_context *query,
                     struct change_position position)
{
    uint8_t *next = arena_alloc(query->arena, NEXT_SIZE, 1);

    bytes_store64(next, position.zxid);
    bytes_store32(next + 8, position.part);
    query->response.next = slice_make(next, NEXT_SIZE);
}
