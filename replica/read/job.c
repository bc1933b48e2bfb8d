/* Runs the job, which is a long read or the collection of a checkpoint. There
 * is at most one job at a time.
 *
 * Most jobs are exclusive: no transaction is applied until the job finishes. A
 * list of children is read optimistically instead, because most transactions do
 * not affect it. Each slice checks whether the list has changed, and if so, the
 * read is restarted as an exclusive job. */
#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "proto/jute.h"
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

#define HEAD_SIZE ((size_t)(4 + ZK_REPLY_HEADER_SIZE))
#define COUNT_SIZE ((size_t)4)
/* A job's buffer is freed instead of being reused if it has grown beyond this
 * size. */
#define KEPT_MAX ((size_t)256 * 1024)

#define ARENA_SIZE ((size_t)4 * 1024)

void job_init(struct replica *r)
{
    r->job.arena = arena_create(ARENA_SIZE);
}

static void job_end(struct replica *r)
{
    struct job *job = &r->job;

    /* Apply the transactions that waited for this read before the next long
     * read begins. */
    if (job->conn != NULL) {
        r->route.before_next_job = r->route.queue.count;
    }
    blob_unref(job->frame);
    job->frame = NULL;
    job->conn = NULL;
    job->type = JOB_NONE;
    buf_deinit(&job->verdicts);
    mem_free(job->page.items);
    job->page = (struct job_page){0};
    if (job->bytes.capacity > KEPT_MAX) {
        buf_deinit(&job->bytes);
    }
    arena_reset(r->job.arena);
}

void job_cancel(struct replica *r)
{
    job_end(r);
    buf_deinit(&r->job.bytes);
}

void job_deinit(struct replica *r)
{
    job_cancel(r);
    arena_destroy(r->job.arena);
}

static enum job_type job_type_for_op(enum zk_op op)
{
    switch ((int)op) {
        case ZK_OP_CHILDREN_PAGE:
            return JOB_PAGE;
        case ZK_OP_GET_CHILDREN:
        case ZK_OP_GET_CHILDREN2:
            return JOB_NAMES;
        case ZK_OP_GET_EPHEMERALS:
            return JOB_EPHEMERALS;
        case ZK_OP_GET_ALL_CHILDREN_NUMBER:
            return JOB_COUNT;
        case ZK_OP_MULTI_READ:
            return JOB_MULTI_READ;
        case ZK_OP_SET_WATCHES:
        case ZK_OP_SET_WATCHES2:
            return JOB_SET_WATCHES;
        default: /* No other kind of read becomes a job. */
            UNREACHABLE();
    }
}

static struct list_version list_version_of(const struct replica *r,
                                           const struct znode *node)
{
    return (struct list_version){znode_czxid(node), znode_pzxid(node),
                                 znode_aversion(node),
                                 r->fences.table->changes};
}

static bool job_lists_children(const struct job *job)
{
    return job->type == JOB_NAMES || job->type == JOB_PAGE;
}

bool job_may_begin(const struct replica *r)
{
    return r->job.type == JOB_NONE && r->route.before_next_job == 0 &&
           !checkpoint_due(r);
}

bool job_allows_delivery(const struct replica *r)
{
    return r->job.type == JOB_NONE || !r->job.exclusive;
}

bool job_data_is_unchanged(const struct replica *r)
{
    const struct job *job = &r->job;
    const struct znode *node;
    struct list_version now;

    if (job->zxid == r->zxid_delivered) {
        return true;
    }
    if (!job_lists_children(job) ||
        read_lookup_znode(r, path_of_read_request(&job->request), &node) !=
            ZK_OK) {
        return false;
    }
    now = list_version_of(r, node);
    return now.czxid == job->version.czxid && now.pzxid == job->version.pzxid &&
           now.aversion == job->version.aversion &&
           now.fence_changes == job->version.fence_changes;
}

void read_job_begin(struct replica *r, struct conn *conn,
                    const struct client_frame *frame, struct blob *held)
{
    struct job *job = &r->job;
    const struct znode *node = NULL;
    size_t head = HEAD_SIZE;
    int err;

    CHECK(job->type == JOB_NONE);
    arena_reset(r->job.arena);
    job->conn = conn;
    job->frame = blob_ref(held);
    job->received_ms = frame->received_ms;
    err = client_request_decode(frame->bytes, r->job.arena, &job->request);
    /* The frame was decoded successfully when it was classified as a long
     * read. */
    CHECK(err == 0);
    job->type = job_type_for_op(job->request.op);
    job->zxid = r->zxid_delivered;
    job->exclusive = !job_lists_children(job);
    job->root = NULL;
    job->at = NULL;
    job->index = 0;
    job->count = 0;
    job->failed = false;
    buf_clear(&job->bytes);
    if (job->type == JOB_NAMES || job->type == JOB_COUNT ||
        job->type == JOB_PAGE) {
        CHECK(read_lookup_znode(r, path_of_read_request(&job->request),
                                &node) == ZK_OK);
        job->root = node;
        job->version = list_version_of(r, node);
        job->at = job->type == JOB_COUNT ? node : NULL;
    }
    if (job->type == JOB_NAMES || job->type == JOB_EPHEMERALS ||
        job->type == JOB_PAGE) {
        head += COUNT_SIZE;
    }
    memset(buf_extend(&job->bytes, head), 0, head);
}

static bool continue_job_by_type(struct replica *r, struct job *job)
{
    switch (job->type) {
        case JOB_CHECKPOINT:
            return checkpoint_continue(r, job);
        case JOB_NAMES:
        case JOB_EPHEMERALS:
            return continue_list_read(r, job);
        case JOB_PAGE:
            return continue_children_page(r, job);
        case JOB_COUNT:
            return continue_descendant_count(r, job);
        case JOB_MULTI_READ:
            return continue_multi_read(r, job);
        case JOB_SET_WATCHES:
            return continue_set_watches(r, job);
        case JOB_NONE:
            break;
    }
    UNREACHABLE();
}

/* Completes the reply that the job has built in job->bytes and sends it. */
static void send_collected_reply(struct replica *r, struct job *job)
{
    struct jute_writer writer;
    struct zk_stat stat;

    if (job->request.op == ZK_OP_MULTI_READ) {
        writer.at = buf_extend(&job->bytes, 4 + 1 + 4);
        jute_write_int(&writer, -1);
        jute_write_bool(&writer, true);
        jute_write_int(&writer, -1);
    } else {
        bytes_store32(job->bytes.data + HEAD_SIZE, (uint32_t)job->count);
    }
    if (job->type == JOB_NAMES) {
        struct slice path = job->request.path_watch.path;

        if (job->request.path_watch.watch) {
            watch_add(r->watches, WATCH_CHILD, path, conn_id(job->conn));
        }
        if (job->request.op == ZK_OP_GET_CHILDREN2) {
            znode_stat(job->root, &stat);
            writer.at = buf_extend(&job->bytes, ZK_STAT_SIZE);
            client_write_stat(&writer, &stat);
        }
    }
    if (job->type == JOB_PAGE) {
        znode_stat(job->root, &stat);
        writer.at = buf_extend(&job->bytes, ZK_STAT_SIZE + 4);
        client_write_stat(&writer, &stat);
        jute_write_int(&writer, (int32_t)(job->page.after_count - job->count));
    }
    writer.at = job->bytes.data;
    jute_write_int(&writer, (int32_t)(job->bytes.len - 4));
    client_write_reply_header(&writer, job->request.xid, r->zxid_delivered,
                              ZK_OK);
    if (job->bytes.capacity > KEPT_MAX) { /* Avoid copying a large reply. */
        reply_send_owned_packet(r, job->conn, &job->bytes);
    } else {
        reply_send_packet(r, job->conn, buf_bytes(&job->bytes));
    }
}

static void send_job_reply(struct replica *r, struct job *job)
{
    struct client_reply reply = {.xid = job->request.xid,
                                 .op = job->request.op,
                                 .zxid = r->zxid_delivered};

    r->reading = path_of_read_request(&job->request);
    count_reply(r, job->conn, reply.op, reply.xid, job->received_ms);
    activity_record_long_read(r, job->conn, r->reading, job->bytes.len);
    switch (job->type) {
        case JOB_COUNT:
            reply.value.value = (int32_t)job->count;
            reply_send(r, job->conn, &reply);
            break;
        case JOB_SET_WATCHES:
            reply_send(r, job->conn, &reply);
            break;
        case JOB_NAMES:
        case JOB_EPHEMERALS:
        case JOB_MULTI_READ:
            if (job->failed) {
                reply_reject_oversized(r, job->conn, job->bytes.len, &reply);
                reply_send(r, job->conn, &reply);
            } else {
                send_collected_reply(r, job);
            }
            break;
        case JOB_PAGE:
            send_collected_reply(r, job);
            break;
        case JOB_CHECKPOINT:
        case JOB_NONE:
            UNREACHABLE();
    }
}

bool job_continue(struct replica *r)
{
    struct job *job = &r->job;

    if (!continue_job_by_type(r, job)) {
        budget_yield(&r->budget);
        return false;
    }
    budget_charge(&r->budget, r->config.slice_units / 4);
    if (job->type != JOB_CHECKPOINT) {
        send_job_reply(r, job);
    }
    job_end(r);
    return true;
}
