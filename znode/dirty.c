/* Maintains the list of changes since the last checkpoint and encodes them as
 * checkpoint records. */
#include "znode/dirty.h"

#include "base/check.h"
#include "base/mem.h"
#include "base/prefetch.h"
#include "proto/record.h"
#include "znode/tree_internal.h"

#define PREFETCH_DISTANCE 8
/* Limits the work of one call of tree_encode_dirty(), measured in bytes of
 * znode data. A byte of a path costs several times as much, because the path
 * must be assembled from the names of the znode's ancestors. */
#define TAKE_BYTES_MAX ((size_t)1024 * 1024)
#define PATH_BYTE_COST 8
/* ACL bytes cost more than data bytes because entries are encoded one by
 * one. */
#define ACL_BYTE_COST 4

/* Approximate size of a record without path and data. */
#define RECORD_FIXED 64
/* The amount of memory that an empty list may keep allocated. */
#define KEPT_MAX ((size_t)65536)

void dirty_deinit(struct dirty *dirty)
{
    mem_free(dirty->entries);
    buf_deinit(&dirty->paths);
    *dirty = (struct dirty){0};
}

static struct dirty_entry *append_entry(struct dirty *dirty)
{
    struct dirty_entry *entry;

    CHECK(dirty->taken == 0);
    CHECK(dirty->count < UINT32_MAX);
    dirty->entries = mem_grow(dirty->entries, &dirty->capacity,
                              dirty->count + 1, sizeof(struct dirty_entry));
    entry = &dirty->entries[dirty->count++];
    *entry = (struct dirty_entry){0};
    return entry;
}

void dirty_mark(struct tree *tree, struct znode *node, size_t path_len)
{
    struct dirty *dirty = &tree->dirty;
    struct dirty_entry *entry;

    if (node->dirty == 0) {
        entry = append_entry(dirty);
        entry->node = node;
        node->dirty = (uint32_t)dirty->count;
        dirty->live++;
    } else {
        entry = &dirty->entries[node->dirty - 1];
    }
    dirty->bytes -= entry->bytes;
    entry->bytes =
        (uint32_t)(RECORD_FIXED + path_len + node->data_len +
                   acl_table_unwritten_bytes(&tree->acls, node->acl_id));
    dirty->bytes += entry->bytes;
}

void dirty_unmark(struct dirty *dirty, struct znode *node)
{
    struct dirty_entry *entry;

    if (node->dirty == 0) {
        return;
    }
    entry = &dirty->entries[node->dirty - 1];
    CHECK(entry->node == node);
    dirty->bytes -= entry->bytes;
    dirty->live--;
    *entry = (struct dirty_entry){0};
    node->dirty = 0;
}

/* A znode that was never written to disk needs no delete record. If an earlier
 * znode with the same path was deleted, that deletion is still in the list. */
void dirty_record_deletion(struct dirty *dirty, struct znode *node,
                           struct slice path)
{
    struct dirty_entry *entry;

    dirty_unmark(dirty, node);
    if ((node->flags & ZNODE_FRESH) != 0) {
        return;
    }
    CHECK(path.len > 0);
    CHECK(path.len <= UINT32_MAX - RECORD_FIXED);
    entry = append_entry(dirty);
    entry->deleted_path_len = (uint32_t)path.len;
    entry->bytes = RECORD_FIXED + (uint32_t)path.len;
    buf_append(&dirty->paths, path);
    dirty->live++;
    dirty->bytes += entry->bytes;
}

void dirty_drop_acl_copy(struct tree *tree, struct znode *node)
{
    if ((node->flags & ZNODE_ACL_COPY) != 0) {
        node->flags &= (uint16_t)~ZNODE_ACL_COPY;
        acl_table_remove_copy(&tree->acls, node->acl_id);
    }
}

static size_t encode_znode_record(struct tree *tree, struct znode *node,
                                  struct buf *list)
{
    size_t acl_bytes = acl_table_unwritten_bytes(&tree->acls, node->acl_id);
    struct znode_record record;

    dirty_drop_acl_copy(tree, node);
    acl_table_encode_record(&tree->acls, node->acl_id, list);
    tree_fill_znode_record(tree, node, &tree->scratch, &record);
    record.acl_record = acl_table_record_id(&tree->acls, node->acl_id);
    record_put_znode(list, &record);
    return record.data.len + record.path.len * PATH_BYTE_COST +
           acl_bytes * ACL_BYTE_COST;
}

/* Appends the entry's checkpoint record to list and marks the entry as clean.
 * Returns the cost of the work as an equivalent number of data bytes (see
 * TAKE_BYTES_MAX). */
static size_t encode_dirty_entry(struct tree *tree, struct dirty_entry *entry,
                                 struct buf *list)
{
    struct dirty *dirty = &tree->dirty;
    size_t cost;

    if (entry->node != NULL) {
        cost = encode_znode_record(tree, entry->node, list);
        entry->node->flags &= (uint16_t)~ZNODE_FRESH;
        entry->node->dirty = 0;
    } else if (entry->deleted_path_len > 0) {
        record_delete_znode(list,
                            slice_make(dirty->paths.data + dirty->paths_taken,
                                       entry->deleted_path_len));
        dirty->paths_taken += entry->deleted_path_len;
        cost = entry->deleted_path_len;
    } else {
        return 0;
    }
    dirty->live--;
    dirty->bytes -= entry->bytes;
    return cost;
}

static void reset_dirty_list(struct dirty *dirty)
{
    dirty->count = 0;
    dirty->taken = 0;
    dirty->paths_taken = 0;
    buf_clear(&dirty->paths);
    if (dirty->capacity * sizeof(struct dirty_entry) > KEPT_MAX ||
        dirty->paths.capacity > KEPT_MAX) {
        dirty_deinit(dirty);
    }
}

bool tree_encode_dirty(struct tree *tree, size_t max, struct buf *list)
{
    struct dirty *dirty = &tree->dirty;
    size_t cost = 0;

    if (!acl_table_encode_obsolete(&tree->acls, max, list)) {
        return false;
    }
    for (size_t i = 0;
         i < max && dirty->taken < dirty->count && cost < TAKE_BYTES_MAX; i++) {
        if (dirty->count - dirty->taken > PREFETCH_DISTANCE) {
            prefetch(dirty->entries[dirty->taken + PREFETCH_DISTANCE].node,
                     5 * CACHE_LINE);
        }
        cost += encode_dirty_entry(tree, &dirty->entries[dirty->taken++], list);
    }
    if (dirty->taken < dirty->count) {
        return false;
    }
    CHECK(dirty->live == 0);
    CHECK(dirty->bytes == 0);
    CHECK(dirty->paths_taken == dirty->paths.len);
    reset_dirty_list(dirty);
    return true;
}

void tree_delete_acl_records(const struct tree *tree, struct buf *list)
{
    acl_table_encode_deletions(&tree->acls, list);
}

size_t tree_dirty_count(const struct tree *tree)
{
    return tree->dirty.live;
}

size_t tree_dirty_bytes(const struct tree *tree)
{
    return tree->dirty.bytes;
}
