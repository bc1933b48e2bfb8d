/* Restores a backup. A client sends the leader a new tree, which atomically
 * replaces the current one (docs/internals/zab.md#restoring-a-backup).
 *
 * The records are written to a staged checkpoint on disk and also loaded into a
 * separate tree. That tree detects invalid records before anything is changed,
 * and provides the digest for the checkpoint's marker. */
#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/path.h"
#include "proto/recovery.h"
#include "replica/replica_internal.h"

/* The highest epoch allowed in a restored znode. A higher one would leave too
 * few epochs for future elections. */
#define EPOCH_MAX (UINT32_MAX / 2)
/* The size limit of one record, which may span several requests. */
#define RECORD_MAX ((size_t)80 * 1024 * 1024)
#define RECORD_HEADER ((size_t)8)
#define CRC_SIZE ((size_t)4)
/* The number of batches of znodes that each tick frees from the tree of a
 * finished or aborted restore. */
#define SLICES_PER_TICK 16
#define CONFIG_PATH SLICE_LITERAL("/zookeeper/config")

struct restore {
    uint64_t conn_id; /* 0 if no restore is in progress. */
    uint64_t request; /* The ID of the pending request. */
    uint64_t seq;     /* The sequence number of the pending disk write. */
    /* The tree being restored, a discarded tree that is being freed, or
     * NULL. */
    struct tree *tree;
    struct buf rest; /* The received bytes of an incomplete record. */
    zxid_t last;     /* The highest zxid in the received znodes. */
};

void restore_init(struct replica *r)
{
    r->restore = MEM_NEW(struct restore);
}

void restore_deinit(struct replica *r)
{
    tree_destroy(r->restore->tree);
    buf_deinit(&r->restore->rest);
    mem_free(r->restore);
}

static void submit_staging_op(struct replica *r, enum store_op_type type,
                              struct slice list)
{
    struct store_op op = {.type = type};

    if (type == STORE_SNAP_CHUNK) {
        op.payload = blob_copy(list);
    }
    disk_submit_op(r, &op);
    r->restore->seq = r->checkpoint.store_seq;
}

/* Rejects the request that is waiting for the disk, if there is one, because
 * its result will be ignored. */
static void reject_pending_request(struct replica *r)
{
    struct forwarded_request wait;

    if (forwarded_take_request(r, r->restore->request, &wait)) {
        replies_complete_rejection(r, r->restore->request, &wait,
                                   &(struct barrier){.code = ZK_BAD_ARGUMENTS});
    }
}

static enum zk_code begin_restore(struct replica *r, const struct conn *conn)
{
    struct restore *restore = r->restore;

    if (restore->conn_id != 0 && restore->conn_id != conn_id(conn) &&
        conn_find(r, restore->conn_id) != NULL) {
        return ZK_THROTTLED_OP; /* Another client is already restoring. */
    }
    if (status_disk_low(r)) {
        return ZK_QUOTA_EXCEEDED;
    }
    reject_pending_request(r);
    if (restore->tree == NULL) {
        restore->tree = tree_create(bytes_load64(r->config.entropy));
    }
    tree_load_begin(restore->tree);
    buf_clear(&restore->rest);
    restore->conn_id = conn_id(conn);
    restore->last = 0;
    submit_staging_op(r, STORE_SNAP_BEGIN, (struct slice){0});
    replica_log(r, REPLICA_INFO, "restore_begins", "session=0x%llx",
                (unsigned long long)conn->session_id);
    return ZK_OK;
}

static size_t complete_records_length(struct slice bytes)
{
    size_t at = 0;

    while (bytes.len - at >= RECORD_HEADER) {
        size_t size = RECORD_HEADER + bytes_load32(bytes.ptr + at) +
                      bytes_load32(bytes.ptr + at + 4);

        if (size > bytes.len - at) {
            break;
        }
        at += size;
    }
    return at;
}

/* Validates a record. If the znode is to be restored, adds it to the tree and
 * appends the record's bytes (raw) to staged, so that the tree and the disk
 * agree. Ephemeral znodes are rejected, because a restore closes all sessions.
 */
static int add_record(struct replica *r, const struct record_entry *entry,
                      struct slice raw, struct buf *staged)
{
    struct restore *restore = r->restore;
    struct znode_record znode;
    struct slice value;
    zxid_t last;

    if (entry->key.len == 0 || entry->key.ptr[0] != 'n' ||
        slice_is_absent(entry->value) ||
        record_verify_value(
            entry->key,
            slice_make(entry->value.ptr, entry->value.len + CRC_SIZE),
            &value) != 0 ||
        record_get_znode(entry, r->arena, &znode) != 0 ||
        zk_owner_kind(znode.ephemeral_owner) == ZK_NODE_EPHEMERAL) {
        return ERR_CORRUPT;
    }
    last = znode.mzxid > znode.pzxid ? znode.mzxid : znode.pzxid;
    last = znode.czxid > last ? znode.czxid : last;
    if (zxid_epoch(last) > EPOCH_MAX) {
        return ERR_CORRUPT;
    }
    restore->last = last > restore->last ? last : restore->last;
    /* Do not restore the config znode, because the current one describes this
     * ensemble. Clients send its record only to report the last zxid that they
     * know of. Also keep the current redactions, because the history survives a
     * restore. */
    if (slice_equal(znode.path, CONFIG_PATH) ||
        path_is_within(znode.path, SLICE_LITERAL(REDACTIONS_PATH))) {
        return 0;
    }
    buf_append(staged, raw);
    return tree_load(restore->tree, &znode);
}

/* Adds a list of complete records to the tree and to the staged checkpoint. */
static bool add_records(struct replica *r, struct slice list)
{
    struct record_entry entry;
    struct buf staged = {0};
    struct slice rest = list;
    int err;

    while ((err = record_next(&rest, &entry)) == 0) {
        err = add_record(r, &entry, slice_make(list.ptr, list.len - rest.len),
                         &staged);
        if (err != 0) {
            break;
        }
        list = rest;
    }
    if (err == ERR_NOT_FOUND) {
        submit_staging_op(r, STORE_SNAP_CHUNK, buf_bytes(&staged));
    }
    buf_deinit(&staged);
    return err == ERR_NOT_FOUND;
}

/* Adds the received bytes to the restore. A trailing incomplete record is kept
 * for the next request. */
static enum zk_code append_restore_data(struct replica *r, struct slice bytes)
{
    struct restore *restore = r->restore;
    struct slice complete;

    if (status_disk_low(r)) {
        return ZK_QUOTA_EXCEEDED;
    }
    if (bytes.len > RECORD_MAX - restore->rest.len) {
        return ZK_BAD_ARGUMENTS;
    }
    buf_append(&restore->rest, bytes);
    complete = buf_bytes(&restore->rest);
    complete.len = complete_records_length(complete);
    if (!add_records(r, complete)) {
        return ZK_BAD_ARGUMENTS;
    }
    restore->rest.len -= complete.len;
    memmove(restore->rest.data, restore->rest.data + complete.len,
            restore->rest.len);
    /* Handle only one request per step, as load.c does with chunks. */
    budget_yield(&r->budget);
    return ZK_OK;
}

/* Adds this ensemble's /zookeeper/config znode to the new tree. The znode is
 * created at the restore's zxid, so its czxid shows whether and when a restore
 * took place. */
static void add_config_znode(struct replica *r, zxid_t zxid, struct buf *list)
{
    const struct znode *node = tree_find(r->tree, CONFIG_PATH);
    struct znode_record record = {.path = CONFIG_PATH,
                                  .data = znode_data(node),
                                  .version = znode_version(node),
                                  .czxid = zxid,
                                  .mzxid = zxid,
                                  .pzxid = zxid,
                                  .ctime_ms = r->wall_ms,
                                  .mtime_ms = r->wall_ms};

    record.acl = tree_acl(r->tree, znode_acl_id(node), &record.acl_count);
    record_put_znode(list, &record);
    /* This record replaces the built-in /zookeeper/config of the new tree. */
    (void)tree_load(r->restore->tree, &record);
}

static void audit_restore(struct replica *r, const struct conn *conn,
                          const struct client_frame *frame,
                          const struct client_reply *reply)
{
    struct blob *kept;

    if (!slice_is_absent(r->config.audit_user)) {
        kept = audit_save_request(r, conn, frame->bytes);
        audit_log_reply(r, kept, reply);
        blob_unref(kept);
    }
}

/* Completes the staged checkpoint, replies to the client, and tells zab to
 * replace the tree. */
static enum frame_outcome commit_restore(struct replica *r, struct conn *conn,
                                         const struct client_frame *frame)
{
    struct restore *restore = r->restore;
    struct client_reply reply = {.xid = frame->header.xid,
                                 .op = ZK_OP_RESTORE,
                                 .zxid = r->zxid_delivered};
    struct marker_record marker;
    uint32_t skipped = recovery_epoch(zxid_epoch(restore->last));
    struct buf list = {0};
    zxid_t zxid;

    if (r->zxid_delivered < r->role.preserved_zxid) {
        /* Wait, because the new tree would otherwise undo a membership change
         * or a redaction that commits before the restore. */
        return FRAME_DEFERRED;
    }
    zxid = zab_next_zxid(r->zab);
    if (zxid_epoch(zxid) <= skipped) {
        /* Skip ahead to a later epoch, because the source ensemble may have
         * kept running for many epochs, and its zxids may have been used as
         * fencing tokens. */
        replica_step_zab(
            r, &(struct zab_input){.type = ZAB_IN_RAISE, .epoch = skipped});
        return FRAME_DEFERRED;
    }
    add_config_znode(r, zxid, &list);
    redactions_copy_to_tree(r, restore->tree, &list);
    marker = (struct marker_record){
        .zxid = zxid,
        .tree_digest = tree_digest(restore->tree),
        /* tree_count() counts the root twice. */
        .znode_count = tree_count(restore->tree) - 1,
    };
    members_record_encode(r, &list, &marker);
    record_put_marker(&list, &marker);
    submit_staging_op(r, STORE_SNAP_CHUNK, buf_bytes(&list));
    buf_deinit(&list);
    replica_log(r, REPLICA_WARN, "restore",
                "session=0x%llx zxid=0x%llx znodes=%llu znodes_before=%zu",
                (unsigned long long)conn->session_id, (unsigned long long)zxid,
                (unsigned long long)marker.znode_count,
                tree_count(r->tree) - 1);
    reply.restore.leader = (int32_t)server_number(r->self_id);
    reply.restore.done = true;
    reply.restore.zxid = zxid;
    audit_restore(r, conn, frame, &reply);
    replies_send_in_order(r, conn, &reply, frame->received_ms);
    restore->conn_id = 0;
    /* Empty the temporary tree. restore_tick() frees its znodes
     * incrementally. */
    tree_load_begin(restore->tree);
    replica_step_zab(r, &(struct zab_input){.type = ZAB_IN_REPLACE});
    return FRAME_HANDLED;
}

/* Aborts the restore and discards the received records. Only a leader may
 * discard the staged checkpoint, because on a learner it holds the leader's
 * snapshot. */
static void abort_restore(struct replica *r)
{
    reject_pending_request(r);
    r->restore->conn_id = 0;
    tree_load_begin(r->restore->tree);
    buf_deinit(&r->restore->rest);
    if (r->role.leading && zab_role(r->zab) == ZAB_LEADING &&
        !r->load.tree_outdated) {
        submit_staging_op(r, STORE_SNAP_BEGIN, (struct slice){0});
    }
}

enum frame_outcome restore_handle_request(struct replica *r, struct conn *conn,
                                          const struct client_frame *frame)
{
    struct restore *restore = r->restore;
    bool ours = restore->conn_id == conn_id(conn);
    struct client_request request;
    enum zk_code code = ZK_BAD_ARGUMENTS;

    if (client_request_decode(frame->bytes, r->arena, &request) != 0) {
        replies_send_error(r, conn, frame, ZK_MARSHALLING_ERROR);
        return FRAME_HANDLED;
    }
    if (!access_may_restore(r, conn)) {
        struct client_reply refused = {.code = ZK_NO_AUTH};

        audit_restore(r, conn, frame, &refused);
        replies_send_error(r, conn, frame, ZK_NO_AUTH);
        return FRAME_HANDLED;
    }
    if (!r->role.leading) {
        struct client_reply reply = {.xid = frame->header.xid,
                                     .op = ZK_OP_RESTORE,
                                     .zxid = r->zxid_delivered};

        reply.restore.leader = (int32_t)server_number(r->role.leader_id);
        replies_send_in_order(r, conn, &reply, frame->received_ms);
        return FRAME_HANDLED;
    }
    if (!can_propose_txn(r)) {
        /* Wait, because a staged tree may be replacing the current one, or this
         * server may have lost leadership and be staging its leader's
         * snapshot. */
        return FRAME_DEFERRED;
    }
    if (ours && forwarded_find(r, restore->request) != NULL) {
        /* Only one request may be pending at a time. */
        code = ZK_BAD_ARGUMENTS;
    } else if (request.restore.step == ZK_RESTORE_BEGIN) {
        code = begin_restore(r, conn);
    } else if (ours && request.restore.step == ZK_RESTORE_RECORDS) {
        code = append_restore_data(r, request.restore.records);
    } else if (ours && request.restore.step == ZK_RESTORE_END &&
               restore->rest.len == 0) {
        return commit_restore(r, conn, frame);
    }
    if (code == ZK_OK) {
        restore->request = disk_add_pending_request(r, conn, frame);
        return FRAME_HANDLED;
    }
    if (ours) {
        abort_restore(r);
    }
    replies_send_error(r, conn, frame, code);
    return FRAME_HANDLED;
}

void restore_on_store_result(struct replica *r,
                             const struct store_result *result)
{
    struct restore *restore = r->restore;
    struct client_reply reply = {.op = ZK_OP_RESTORE,
                                 .zxid = r->zxid_delivered};
    struct forwarded_request wait;

    if (result->seq != restore->seq || restore->conn_id == 0 ||
        !forwarded_take_request(r, restore->request, &wait)) {
        return;
    }
    reply.xid = wait.xid;
    reply.restore.leader = (int32_t)server_number(r->self_id);
    reply.restore.done = true;
    if (result->err != 0) {
        reply.code = ZK_SYSTEM_ERROR;
        abort_restore(r);
    }
    replies_complete_request(r, restore->request, &wait, &reply);
}

void restore_tick(struct replica *r)
{
    struct restore *restore = r->restore;

    if (restore->conn_id != 0 &&
        (!r->role.leading || conn_find(r, restore->conn_id) == NULL)) {
        abort_restore(r);
    }
    if (restore->tree == NULL || restore->conn_id != 0) {
        return;
    }
    for (int i = 0; i < SLICES_PER_TICK; i++) {
        if (tree_free_old_znodes(restore->tree)) {
            tree_destroy(restore->tree);
            restore->tree = NULL;
            return;
        }
    }
}
