/* Converts checkpoint records and transactions to changes in a chapter's
 * index. */
#include "server/history/indexer.h"

#include "base/crc32c.h"
#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "proto/stored_value.h"
#include "proto/txn.h"
#include "store/checkpoint.h"
#include "znode/acl.h"
#include "znode/tree.h"

#define BYTES_PER_UNIT 4096
/* Long paths count as extra work, because each change stores its path in about
 * six keys and the whole batch is held in memory. */
#define PATH_BYTES_PER_UNIT 256
/* This many bytes of ACLs count as one unit of indexing work. ACLs cost more
 * than znode data, because they are copied into the write batch and the
 * cache. */
#define ACL_BYTES_PER_UNIT 512
#define ARENA_SIZE ((size_t)16 << 10)
#define CRC_SIZE 4

/* An ACL record of the base checkpoint. The ACL is read again and added to the
 * index when a znode first refers to it, because a path index needs only a few
 * of the ACLs. */
struct base_acl {
    struct map_link link; /* Keyed by the ID of the record. */
    const struct run *run;
    uint64_t offset; /* The location of the encoded entry in the run. */
    size_t size;
    bool indexed;
    uint64_t number; /* The ACL's number in the index, once it is indexed. */
};

struct base_loader {
    struct store_fs fs;
    struct checkpoint_files part;
    struct run_merge merge;
    struct arena *arena;
    struct change_position
        position;     /* The position to assign to the next znode. */
    size_t acl_bytes; /* The size of the last record's ACL. */
    struct map acls;
    struct arena *acls_arena; /* Owns the elements of acls. */
};

/* The state of indexing one transaction. */
struct txn_indexer {
    struct index *index;
    const struct segment_reader *reader;
    const struct txn *txn;
    struct change_listener listener;
    /* The part of the transaction's payload that stored_value_next() has not
     * consumed yet. */
    struct slice rest;
    struct change_position position;
    /* The number of changes indexed so far, and the total size of their paths
     * and ACLs. */
    size_t changes, path_bytes, acl_bytes;
};

/* Returns the on-disk location of a value within `message`. The argument `in`
 * specifies the file and the offset of `message` in that file. */
static struct data_location locate_value(struct stored_value value,
                                         const uint8_t *message,
                                         struct data_location in)
{
    if (slice_is_absent(value.data)) {
        return (struct data_location){.kind = LOCATION_NULL};
    }
    in.offset += (uint64_t)(value.data.ptr - message);
    in.size = (uint32_t)value.data.len;
    in.crc = crc32c(0, value.data);
    in.kind = value.erased ? LOCATION_ERASED : in.kind;
    return in;
}

/* Updates the parent of `path` after a child has been created or deleted. Adds
 * by.count to the child count, and advances the pzxid and the sequence number.
 * Returns false if the parent does not exist. */
static bool update_parent(struct index *index, struct slice path,
                          struct change_position position,
                          struct historical_children by)
{
    struct historical_node parent;
    struct historical_children *children = &parent.children;

    if (path.len == 1 ||
        index_latest_node(index, path_parent(path), &parent) != NODE_EXISTS) {
        return false;
    }
    children->count += by.count;
    children->pzxid = by.pzxid > children->pzxid ? by.pzxid : children->pzxid;
    if (by.sequence > children->sequence) {
        children->sequence = by.sequence;
    }
    index_set_children(index, path_parent(path), position, *children);
    return true;
}

static void add_change(struct index *index, struct slice path,
                       struct change_position position,
                       const struct historical_change *change)
{
    index_add_change(index, path, position, change);
    if ((change->kind == ZK_HISTORY_NODE ||
         change->kind == ZK_HISTORY_CREATED) &&
        zk_owner_kind(change->node.owner) == ZK_NODE_EPHEMERAL) {
        index_add_ephemeral(index, change->node.owner, path);
        if (index_scope(index) != NULL) {
            index_scope(index)->has_ephemerals = true;
        }
    }
}

/* ---- Indexing the base checkpoint */

/* Adds a znode of the base checkpoint to the index. The record of a built-in
 * znode, such as the root, replaces that znode's initial state. */
static int add_znode(struct base_loader *loader, struct index *index,
                     const struct znode_record *record, uint64_t acl,
                     struct data_location data)
{
    struct change_position end = position_after(loader->position.zxid);
    struct historical_change change = {
        .kind = ZK_HISTORY_NODE,
        .node = {.czxid = record->czxid,
                 .mzxid = record->mzxid,
                 .ctime_ms = record->ctime_ms,
                 .mtime_ms = record->mtime_ms,
                 .owner = record->ephemeral_owner,
                 .acl = acl,
                 .acl_zxid = end.zxid,
                 .version = record->version,
                 .aversion = record->aversion,
                 .children = {record->pzxid, record->sequence, 0},
                 .data = data}};
    struct historical_node before;

    if (path_is_builtin(record->path) &&
        index_latest_node(index, record->path, &before) == NODE_EXISTS) {
        change.node.children.count = before.children.count;
        index_set_children(index, record->path, end, change.node.children);
    } else if (record->path.len > 1 &&
               !update_parent(index, record->path, end,
                              (struct historical_children){.count = 1}) &&
               index_error(index) == 0) {
        return store_fs_report_corruption(&loader->fs, loader->part.dir, 0,
                                          "znode has no parent");
    }
    add_change(index, record->path, loader->position, &change);
    loader->position.part++;
    return 0;
}

static void add_builtin_nodes(struct base_loader *loader, struct index *index)
{
    struct tree *tree = tree_create(0);
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct buf path = {0};

    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        tree_fill_znode_record(tree, node, &path, &record);
        if (!scope_has_path(index_scope(index), record.path)) {
            continue;
        }
        /* This cannot fail, because parents are visited first. Built-in znodes
         * have empty data, so no file location is needed. */
        (void)add_znode(loader, index, &record,
                        index_add_acl(index, record.acl, record.acl_count),
                        (struct data_location){.kind = LOCATION_RUN});
    }
    buf_deinit(&path);
    tree_destroy(tree);
}

/* Remembers the location of the current entry, which is an ACL record. */
static void remember_acl_record(struct base_loader *loader, uint64_t id)
{
    const struct run_cursor *cursor =
        &loader->merge.cursors[loader->merge.heap[0]];
    struct base_acl *acl;

    if (map_find_number(&loader->acls, id) != NULL) {
        return; /* Only a corrupt file repeats a key. */
    }
    acl = ARENA_NEW(loader->acls_arena, struct base_acl, 1);
    *acl = (struct base_acl){
        .run = cursor->run,
        .offset = cursor->block_offset +
                  (size_t)(cursor->entry.raw.ptr - cursor->block.data),
        .size = cursor->entry.raw.len};
    map_add_number(&loader->acls, &acl->link, id);
}

static int index_acl_record(struct base_loader *loader, struct index *index,
                            struct base_acl *acl)
{
    uint8_t *bytes = ARENA_NEW(loader->arena, uint8_t, acl->size);
    struct slice raw = {.ptr = bytes}, value;
    struct record_entry entry;
    struct acl_record record;
    int err = file_read(&loader->fs, acl->run->fd, acl->run->path, bytes,
                        acl->size, acl->offset, &raw.len);

    if (err != 0) {
        return err;
    }
    if (record_next(&raw, &entry) != 0 ||
        record_get_acl(&entry, loader->arena, &record) != 0 ||
        record_verify_value(
            entry.key, slice_make(entry.value.ptr, entry.value.len + CRC_SIZE),
            &value) != 0) {
        return store_fs_report_corruption(&loader->fs, acl->run->path,
                                          acl->offset, "malformed ACL record");
    }
    loader->acl_bytes = acl->size;
    acl->number = index_add_acl(index, record.acl, record.acl_count);
    acl->indexed = true;
    return 0;
}

/* Adds the znode's ACL to the index, and sets *number to the ACL's number. */
static int add_znode_acl(struct base_loader *loader, struct index *index,
                         const struct znode_record *record, uint64_t *number)
{
    struct map_link *link;
    struct base_acl *acl;
    int err;

    if (record->acl_record == 0) {
        loader->acl_bytes = acl_stored_bytes(record->acl, record->acl_count);
        *number = index_add_acl(index, record->acl, record->acl_count);
        return 0;
    }
    link = map_find_number(&loader->acls, record->acl_record);
    if (link == NULL) {
        return store_fs_report_corruption(&loader->fs, loader->part.dir, 0,
                                          "an ACL record is missing");
    }
    acl = MAP_ENTRY(link, struct base_acl, link);
    err = acl->indexed ? 0 : index_acl_record(loader, index, acl);
    *number = acl->number;
    return err;
}

static int add_checkpoint_entry(struct base_loader *loader, struct index *index)
{
    const struct run_cursor *cursor =
        &loader->merge.cursors[loader->merge.heap[0]];
    struct slice raw = cursor->entry.raw;
    struct data_location block = {.file = cursor->run->number,
                                  .offset = cursor->block_offset,
                                  .kind = LOCATION_RUN,
                                  .run_kind = cursor->run->kind};
    struct znode_record record;
    struct record_entry entry;
    uint64_t acl = 0;
    int err;

    if (cursor->entry.key.ptr[0] != 'n') {
        /* Index only znodes. Session records contain passwords, and are not
         * part of the history. */
        return 0;
    }
    arena_reset(loader->arena);
    if (record_next(&raw, &entry) != 0 ||
        record_get_znode(&entry, loader->arena, &record) != 0) {
        return store_fs_report_corruption(&loader->fs, cursor->run->path,
                                          block.offset,
                                          "malformed znode record");
    }
    err = add_znode_acl(loader, index, &record, &acl);
    return err != 0 ? err
                    : add_znode(loader, index, &record, acl,
                                locate_value(stored_value_of_znode(entry.value),
                                             cursor->block.data, block));
}

static int open_base(struct base_loader *loader)
{
    struct checkpoint_files *part = &loader->part;
    int err = checkpoint_files_open(part, &loader->fs);

    if (err == 0 && part->marker.zxid != loader->position.zxid) {
        err = store_fs_report_corruption(&loader->fs, part->dir, 0,
                                         "a checkpoint file is missing");
    }
    return err != 0 ? err
                    : run_merge_open(&loader->merge, &loader->fs, part->runs,
                                     part->count);
}

struct base_loader *base_loader_create(const char *dir, zxid_t base)
{
    struct base_loader *loader = MEM_NEW(struct base_loader);

    memcpy(loader->part.dir, dir, strlen(dir) + 1);
    loader->arena = arena_create(ARENA_SIZE);
    loader->acls_arena = arena_create(ARENA_SIZE);
    map_init(&loader->acls, 0); /* Clients cannot choose the keys. */
    loader->position.zxid = base;
    return loader;
}

void base_loader_destroy(struct base_loader *loader)
{
    if (loader != NULL) {
        run_merge_close(&loader->merge);
        checkpoint_files_close(&loader->part);
        arena_destroy(loader->arena);
        map_deinit(&loader->acls);
        arena_destroy(loader->acls_arena);
        mem_free(loader);
    }
}

int base_loader_run(struct base_loader *loader, struct index *index,
                    size_t work_max, uint64_t *records)
{
    int err = 0;

    if (!loader->part.open) {
        err = open_base(loader);
        add_builtin_nodes(loader, index);
    }
    for (size_t done = 0; err == 0 && done < work_max; (*records)++) {
        const struct run_entry *entry = run_merge_entry(&loader->merge);

        if (entry == NULL) {
            index_progress(index)->has_base = 1;
            index_progress(index)->zxid = loader->position.zxid;
            break;
        }
        done += 1 + INDEXER_CHANGE_WORK * (entry->raw.len / BYTES_PER_UNIT);
        if (record_acl_id(entry->key) != 0) {
            remember_acl_record(loader, record_acl_id(entry->key));
        } else if (scope_has_path(index_scope(index),
                                  slice_after(entry->key, 1))) {
            loader->acl_bytes = 0;
            err = add_checkpoint_entry(loader, index);
            done += INDEXER_CHANGE_WORK *
                    (1 + entry->key.len / PATH_BYTES_PER_UNIT +
                     loader->acl_bytes / ACL_BYTES_PER_UNIT);
        }
        err = err != 0 ? err : run_merge_next(&loader->merge);
    }
    return err;
}

const char *base_loader_failure(const struct base_loader *loader)
{
    return loader->fs.failure;
}

/* ---- Indexing transactions */

static uint64_t add_acl(struct txn_indexer *indexer, const struct zk_acl *acl,
                        size_t count)
{
    indexer->acl_bytes += acl_stored_bytes(acl, count);
    return index_add_acl(indexer->index, acl, count);
}

static void record_txn_change(struct txn_indexer *indexer, struct slice path,
                              struct historical_change *change)
{
    bool fences = path_is_within(path, SLICE_LITERAL(FENCES_PATH));

    change->time_ms = indexer->txn->time_ms;
    change->session_id = indexer->txn->session_id;
    add_change(indexer->index, path, indexer->position, change);
    indexer->listener.changed(indexer->listener.arg,
                              fences ? SLICE_LITERAL("") : path,
                              indexer->position.zxid);
    indexer->position.part++;
    indexer->changes++;
    indexer->path_bytes += path.len;
}

/* Indexes the creation of a znode. This function and the following ones return
 * false if the change is inconsistent with the index. */
static bool add_create_op(struct txn_indexer *indexer, const struct txn *op,
                          struct data_location data)
{
    zxid_t zxid = indexer->position.zxid;
    struct historical_change change = {
        .kind = ZK_HISTORY_CREATED,
        .node = {.czxid = zxid,
                 .mzxid = zxid,
                 .ctime_ms = indexer->txn->time_ms,
                 .mtime_ms = indexer->txn->time_ms,
                 .owner = op->create.ephemeral_owner,
                 .acl = add_acl(indexer, op->create.acl, op->create.acl_count),
                 .acl_zxid = zxid,
                 .children.pzxid = zxid,
                 .data = data}};

    if (!update_parent(indexer->index, op->create.path, indexer->position,
                       (struct historical_children){
                           zxid, op->create.parent_sequence, 1})) {
        return false;
    }
    record_txn_change(indexer, op->create.path, &change);
    return true;
}

static bool add_deletion(struct txn_indexer *indexer, struct slice path,
                         struct historical_change *change)
{
    if (change->node.children.count != 0 ||
        !update_parent(
            indexer->index, path, indexer->position,
            (struct historical_children){.pzxid = indexer->position.zxid,
                                         .count = UINT64_MAX})) {
        return false;
    }
    if (zk_owner_kind(change->node.owner) == ZK_NODE_EPHEMERAL) {
        index_remove_ephemeral(indexer->index, change->node.owner, path);
    }
    record_txn_change(indexer, path, change);
    return true;
}

/* Indexes a raised sequence counter without recording a change. The change is
 * still numbered, as in the indexes of older releases. */
static bool add_counter_change(struct txn_indexer *indexer,
                               const struct txn *op)
{
    struct change_position position = indexer->position;

    indexer->position.part++;
    if (op->op != ZK_OP_CREATE ||
        !scope_has_path(index_scope(indexer->index),
                        path_parent(op->create.path))) {
        return true;
    }
    indexer->changes++;
    indexer->path_bytes += op->create.path.len;
    return update_parent(indexer->index, op->create.path, position,
                         (struct historical_children){
                             position.zxid, op->create.parent_sequence, 0});
}

static bool add_op(struct txn_indexer *indexer, const struct txn *op)
{
    const struct log_walk *walk = &indexer->reader->walk;
    struct stored_value value = stored_value_next(&indexer->rest);
    struct data_location data;
    struct slice path = txn_path(op);
    struct historical_change change = {0};
    struct historical_node *node = &change.node;

    if (path.len == 0 || op->op == ZK_OP_CHECK) {
        return true;
    }
    if (op->counter_only) {
        return add_counter_change(indexer, op);
    }
    if (!scope_has_path(index_scope(indexer->index), path)) {
        /* Number the changes as the full index does, because a page cursor may
         * be used with either index. */
        indexer->position.part++;
        return true;
    }
    data = locate_value(
        value, walk->payload.ptr,
        (struct data_location){.file = indexer->reader->segment,
                               .offset = walk->item + LOG_RECORD_HEADER_SIZE,
                               .kind = LOCATION_SEGMENT});
    if (op->op == ZK_OP_CREATE) {
        return add_create_op(indexer, op, data);
    }
    if (index_latest_node(indexer->index, path, node) != NODE_EXISTS) {
        return false;
    }
    if (op->op == ZK_OP_DELETE) {
        change.kind = ZK_HISTORY_DELETED;
        change.by_server = op->request_op == ZK_OP_DELETE_CONTAINER;
        return add_deletion(indexer, path, &change);
    }
    if (op->op == ZK_OP_SET_DATA) {
        change.kind = ZK_HISTORY_SET;
        node->data = data;
        node->version = op->set_data.version;
        node->mzxid = indexer->position.zxid;
        node->mtime_ms = indexer->txn->time_ms;
    } else {
        change.kind = ZK_HISTORY_ACL_SET;
        change.acl_before = node->acl;
        node->acl = add_acl(indexer, op->set_acl.acl, op->set_acl.acl_count);
        node->acl_zxid = indexer->position.zxid;
        node->aversion = op->set_acl.version;
    }
    record_txn_change(indexer, path, &change);
    return true;
}

/* Deletes the ephemeral znodes of a closed session. Deletes them in path order,
 * so that all servers record the changes in the same order. */
static bool add_ephemeral_deletions(struct txn_indexer *indexer)
{
    uint64_t session_id = indexer->txn->session_id;
    struct buf path = {0};
    bool consistent = true;

    while (consistent &&
           index_next_ephemeral(indexer->index, session_id, &path)) {
        struct historical_change change = {.kind = ZK_HISTORY_EXPIRED};

        consistent = index_latest_node(indexer->index, buf_bytes(&path),
                                       &change.node) == NODE_EXISTS &&
                     add_deletion(indexer, buf_bytes(&path), &change);
        index_flush_if_large(indexer->index);
    }
    buf_deinit(&path);
    return consistent;
}

static bool add_txn(struct txn_indexer *indexer)
{
    const struct txn *txn = indexer->txn;
    const struct index_scope *scope = index_scope(indexer->index);
    bool consistent = true;

    /* A chapter reaches a restore only if the store could not begin a new
     * chapter there. */
    if (txn->op == ZK_OP_RESTORE) {
        return false;
    }
    if (txn->op == ZK_OP_CLOSE_SESSION &&
        (scope == NULL || scope->has_ephemerals)) {
        /* Flush, so that the session's newest ephemeral znodes are found. */
        index_flush(indexer->index);
        consistent = add_ephemeral_deletions(indexer);
    } else if (txn->op != ZK_OP_MULTI) {
        consistent = add_op(indexer, txn);
    }
    for (size_t i = 0; txn->op == ZK_OP_MULTI && i < txn->multi.count; i++) {
        consistent = consistent && add_op(indexer, &txn->multi.ops[i]);
        index_flush_if_large(indexer->index);
    }
    if (!slice_is_absent(txn->who)) {
        index_add_author(indexer->index, txn->session_id,
                         indexer->position.zxid, txn->who);
    }
    return consistent;
}

size_t indexer_add_txn(struct index *index, const struct segment_reader *reader,
                       struct arena *arena, struct change_listener listener,
                       uint64_t *records)
{
    const struct log_walk *walk = &reader->walk;
    struct txn txn;
    struct txn_indexer indexer = {.index = index,
                                  .reader = reader,
                                  .txn = &txn,
                                  .listener = listener,
                                  .rest = walk->payload,
                                  .position.zxid = walk->zxid};

    if (txn_decode(walk->payload, arena, &txn) != 0 || !add_txn(&indexer)) {
        index_invalidate(index, INDEXER_INCONSISTENT);
        return 1;
    }
    *records += txn.op == ZK_OP_MULTI ? txn.multi.count : 1;
    index_add_time(index, walk->zxid, txn.time_ms);
    index_progress(index)->zxid = walk->zxid;
    index_progress(index)->log = segment_reader_position(reader);
    return 1 +
           INDEXER_CHANGE_WORK *
               ((index_scope(index) == NULL || txn.op == ZK_OP_CLOSE_SESSION) +
                indexer.changes + walk->payload.len / BYTES_PER_UNIT +
                indexer.path_bytes / PATH_BYTES_PER_UNIT +
                indexer.acl_bytes / ACL_BYTES_PER_UNIT);
}
