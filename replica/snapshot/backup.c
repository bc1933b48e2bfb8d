/* Streams the latest checkpoint to a client as a backup, one part per request.
 * The disk thread reads all parts as of the same zxid, regardless of later
 * writes. */
#include "proto/backup.h"
#include "base/err.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

#define PART_SIZE (256U * 1024)
/* A backup is aborted after this much idle time, because its reader pins files
 * that compaction would otherwise delete. */
#define IDLE_MS 60000
#define BACKUPS_MAX 4

struct backup {
    uint64_t conn_id; /* 0 if the slot is free. */
    uint64_t request; /* The ID of the pending request. */
    uint64_t seq;     /* The sequence number of the pending disk read. */
    int32_t number;   /* The number of the part being read. */
    struct backup_chain chain;
    int64_t asked_ms;
    int64_t time_ms; /* The wall-clock time at which the backup began. */
};

void backup_init(struct replica *r)
{
    r->backups = mem_zalloc(BACKUPS_MAX * sizeof(struct backup));
}

void backup_deinit(struct replica *r)
{
    mem_free(r->backups);
}

uint64_t disk_add_pending_request(struct replica *r, struct conn *conn,
                                  const struct client_frame *frame)
{
    bool audited = frame->op->kind == ZK_OP_WRITE &&
                   !slice_is_absent(r->config.audit_user);
    uint64_t request = forwarded_add(
        r, &(struct forwarded_request){
               .conn_id = conn_id(conn),
               .received_ms = r->now_ms,
               .xid = frame->header.xid,
               .bytes = (uint32_t)frame->bytes.len,
               .op = frame->op->op,
               .kind = FORWARDED_DISK,
               .audit =
                   audited ? audit_save_request(r, conn, frame->bytes) : NULL});

    reply_queue_push_placeholder(conn_reply_queue(r, conn), request);
    conn_inc_outstanding(r, conn);
    return request;
}

/* Returns the connection's backup, or NULL. A conn_id of 0 finds a free
 * slot. */
static struct backup *find_backup(struct replica *r, uint64_t conn_id)
{
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        if (r->backups[i].conn_id == conn_id) {
            return &r->backups[i];
        }
    }
    return NULL;
}

static void close_backup(struct replica *r, struct backup *backup)
{
    struct store_op op = {.type = STORE_READ_CLOSE,
                          .reader_id = backup->conn_id};

    disk_submit_op(r, &op);
    backup->conn_id = 0;
}

/* Validates a request for a part, and sets *backup to the connection's existing
 * or newly started backup. */
static enum zk_code
find_or_start_backup(struct replica *r, struct conn *conn,
                     const struct zk_backup_request *request,
                     struct backup **backup)
{
    struct backup *own = find_backup(r, conn_id(conn));

    if (own != NULL && forwarded_find(r, own->request) != NULL) {
        return ZK_BAD_ARGUMENTS; /* Only one part may be requested at a time. */
    }
    *backup = own;
    if (request->number != 1) {
        return own != NULL && request->number == own->number + 1
                   ? ZK_OK
                   : ZK_BAD_ARGUMENTS;
    }
    if (own != NULL) {
        close_backup(r, own);
    }
    *backup = find_backup(r, 0);
    if (*backup == NULL) {
        return ZK_THROTTLED_OP;
    }
    **backup = (struct backup){.conn_id = conn_id(conn), .time_ms = r->wall_ms};
    /* The client rejects a corrupt backup. The self-check lets this server find
     * the corruption too, so that it is repaired before the next backup. */
    digest_check_request(r);
    replica_log(r, REPLICA_INFO, "backup", "session=0x%llx",
                (unsigned long long)conn->session_id);
    return ZK_OK;
}

enum frame_outcome backup_handle_request(struct replica *r, struct conn *conn,
                                         const struct client_frame *frame)
{
    struct client_request request;
    struct store_op op = {.type = STORE_READ_SNAP, .size_max = PART_SIZE};
    struct backup *backup;
    enum zk_code code;

    if (client_request_decode(frame->bytes, r->arena, &request) != 0) {
        replies_send_error(r, conn, frame, ZK_MARSHALLING_ERROR);
        return FRAME_HANDLED;
    }
    if (request.backup.number == 1 && !access_may_backup(r, conn)) {
        replies_send_error(r, conn, frame, ZK_NO_AUTH);
        return FRAME_HANDLED;
    }
    if (request.backup.number == 1 && (r->checkpoint.zxid < conn->zxid_sent ||
                                       r->checkpoint.zxid < conn->zxid_seen)) {
        /* Wait for a newer checkpoint, because the backup must include
         * everything that the client has seen. */
        return conn_wait(r, conn, WAIT_PROGRESS);
    }
    code = find_or_start_backup(r, conn, &request.backup, &backup);
    if (code != ZK_OK) {
        replies_send_error(r, conn, frame, code);
        return FRAME_HANDLED;
    }
    op.reader_id = conn_id(conn);
    backup->number = request.backup.number;
    backup->asked_ms = r->now_ms;
    backup->request = disk_add_pending_request(r, conn, frame);
    disk_submit_op(r, &op);
    backup->seq = r->checkpoint.store_seq;
    return FRAME_HANDLED;
}

static void encode_backup_part(const struct replica *r, struct backup *backup,
                               const struct store_result *result,
                               struct buf *bytes)
{
    if (backup->number == 1) {
        struct backup_head head = {
            .kind = BACKUP_TREE, .zxid = result->zxid, .time_ms = r->wall_ms};

        (void)zab_cluster_id(r->zab, head.cluster_id);
        backup_put_head(bytes, &backup->chain, &head);
    }
    if (result->payload != NULL && blob_bytes(result->payload).len > 0) {
        backup_put_block(bytes, &backup->chain, blob_bytes(result->payload));
    }
    if (result->last) {
        backup_put_block(bytes, &backup->chain, (struct slice){0});
    }
}

void backup_on_store_result(struct replica *r,
                            const struct store_result *result)
{
    struct backup *backup = find_backup(r, result->reader_id);
    struct client_reply reply = {.op = ZK_OP_BACKUP, .zxid = r->zxid_delivered};
    struct buf bytes = {0};
    uint64_t request;
    struct forwarded_request wait;

    if (backup == NULL || result->seq != backup->seq) {
        return; /* The client has disconnected or started another backup. */
    }
    request = backup->request;
    if (result->err == 0) {
        encode_backup_part(r, backup, result, &bytes);
        reply.backup.last = result->last;
        reply.backup.bytes = buf_bytes(&bytes);
        if (result->last && !tree_is_corrupt(r) &&
            backup->time_ms > r->backup_time_ms) {
            r->backup_time_ms = backup->time_ms;
        }
    } else {
        /* A newer checkpoint has replaced the one being read, so the client
         * must start again. */
        reply.code = ZK_OPERATION_TIMEOUT;
    }
    if (result->last || result->err != 0) {
        backup->conn_id = 0;
    }
    if (forwarded_take_request(r, request, &wait)) {
        reply.xid = wait.xid;
        replies_complete_request(r, request, &wait, &reply);
    }
    buf_deinit(&bytes);
}

void backup_tick(struct replica *r)
{
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        struct backup *backup = &r->backups[i];

        if (backup->conn_id == 0) {
            continue;
        }
        if (conn_find(r, backup->conn_id) == NULL) {
            /* The result of a pending read is ignored once the backup is
             * closed. */
            forwarded_discard(r, backup->request);
            close_backup(r, backup);
        } else if (r->now_ms - backup->asked_ms > IDLE_MS &&
                   forwarded_find(r, backup->request) == NULL) {
            close_backup(r, backup);
        }
    }
}
