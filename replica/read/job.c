/* Runs the job, which is a long read or the collection of a checkpoint. There
 * is at most one job at a time.
 *
 * Most jobs are exclusive: no transaction is applied until the job finishes. A
 * list of child names is read optimistically instead, because most transactions
 * do not affect it. Each slice checks whether the list has changed, and if so,
 * the read is restarted as an exclusive job. */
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
/* Copying a longer reply costs more than allocating a new buffer. */
#define COPIED_MAX ((size_t)32 * 1024)

/* The work that job_try_in_one_step() may do, as a multiple of a step's budget.
 */
#define ATTEMPT_SLICES 2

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
    mem_free(job->multi.watches);
    job->multi = (struct job_multi){0};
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

/* The type of job that continues each operation, indexed like client_ops. */
static const enum job_type job_types[CLIENT_OPS_COUNT] = {
#define JOB_OF_READ(cost, job, handler) JOB_##job
#define JOB_OF_WRITE(...) JOB_NONE
#define JOB_OF_NESTED(...) JOB_NONE
#define JOB_OF_OTHER(...) JOB_NONE
#define OP(id, number, text, lop, use, in, out, path, counter, audit, kind) \
    JOB_OF_##kind,
#include "proto/client_ops.def"
};

static struct list_version list_version_of(const struct replica *r,
                                           const struct znode *node)
{
    return (struct list_version){znode_czxid(node), znode_pzxid(node),
                                 znode_aversion(node),
                                 r->fences.table->changes};
}

/* Returns true if the job reads only what a struct list_version covers. */
static bool job_lists_only_names(const struct job *job)
{
    return (job->type == JOB_PAGE &&
            job->request.op != ZK_OP_UNLOCKED_ENTRIES) ||
           (job->type == JOB_NAMES && !child_list_reads_children(&job->list));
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
    if (!job_lists_only_names(job) ||
        read_lookup_znode(r, client_request_path(&job->request), &node) !=
            ZK_OK) {
        return false;
    }
    now = list_version_of(r, node);
    return now.czxid == job->version.czxid && now.pzxid == job->version.pzxid &&
           now.aversion == job->version.aversion &&
           now.fence_changes == job->version.fence_changes;
}

static void prepare_read(struct replica *r, struct job *job, struct conn *conn,
                         const struct client_frame *frame)
{
    const struct znode *node = NULL;
    size_t head = HEAD_SIZE;

    job->conn = conn;
    job->received_ms = frame->received_ms;
    job->type = job_types[frame->op - client_ops];
    if (job->type == JOB_MULTI_READ) {
        job->request = (struct client_request){.xid = frame->header.xid,
                                               .op = ZK_OP_MULTI_READ};
        multi_read_begin(job, frame->bytes);
    } else {
        /* run_read_request() has already decoded the frame successfully. */
        CHECK(client_request_decode(frame->bytes, job->arena, &job->request) ==
              0);
    }
    job->zxid = r->zxid_delivered;
    job->root = NULL;
    job->at = NULL;
    job->index = 0;
    job->count = 0;
    job->failed = false;
    job->size_max = job->type == JOB_MULTI_READ ? multi_read_reply_max(r, conn)
                                                : r->config.reply_size_max;
    job->stored_max = r->config.reply_size_max;
    job->size_omitted = 0;
    job->code = ZK_OK;
    job->list_units = 0;
    buf_clear(&job->bytes);
    if (job->type == JOB_NAMES || job->type == JOB_COUNT ||
        job->type == JOB_PAGE) {
        CHECK(read_lookup_znode(r, client_request_path(&job->request), &node) ==
              ZK_OK);
        job->root = node;
        job->version = list_version_of(r, node);
        job->at = job->type == JOB_COUNT ? node : NULL;
    }
    if (job->type == JOB_NAMES) {
        child_list_begin(job, &job->request, node);
    } else if (job->type == JOB_EPHEMERALS || job->type == JOB_PAGE) {
        head += COUNT_SIZE;
    }
    memset(buf_extend(&job->bytes, head), 0, head);
}

/* Moves the reply into the memory that was prepared for it, if any. */
static void use_prepared_memory(struct replica *r, struct job *job)
{
    bool measured = job->conn->measured_reply > 0;
    struct buf memory = reply_memory_take(r, job->conn);

    if (memory.data != NULL) {
        job->multi.reserved = memory.len;
        job->stored_max = memory.capacity;
        buf_clear(&memory);
        buf_append(&memory, buf_bytes(&job->bytes));
        buf_deinit(&job->bytes);
        job->bytes = memory;
    } else if (measured) {
        /* The client's next write is waiting for this read, so the read cannot
         * wait for memory (see replies_run_earlier_reads()). */
        job->stored_max = job->size_max;
    }
}

void read_job_begin(struct replica *r, struct conn *conn,
                    const struct client_frame *frame, struct blob *held)
{
    struct job *job = &r->job;

    CHECK(job->type == JOB_NONE);
    arena_reset(job->arena);
    job->frame = blob_ref(held);
    prepare_read(r, job, conn, frame);
    use_prepared_memory(r, job);
    job->exclusive = !job_lists_only_names(job);
}

static bool continue_standalone_list(struct replica *r, struct job *job)
{
    if (!continue_child_list(r, job)) {
        return false;
    }
    if (job->list.pass == PASS_DENIED) {
        job->code = ZK_NO_AUTH;
    } else if (job_may_succeed(job) && job->list.request.watch) {
        watch_add(r->watches, WATCH_CHILD, job->list.request.path,
                  conn_id(job->conn));
    }
    return true;
}

static bool continue_job_by_type(struct replica *r, struct job *job)
{
    switch (job->type) {
        case JOB_CHECKPOINT:
            return checkpoint_continue(r, job);
        case JOB_NAMES:
            return continue_standalone_list(r, job);
        case JOB_EPHEMERALS:
            return continue_ephemerals(r, job);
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

    if (job->type == JOB_EPHEMERALS || job->type == JOB_PAGE) {
        bytes_store32(job->bytes.data + HEAD_SIZE, (uint32_t)job->count);
    }
    if (job->type == JOB_PAGE) {
        znode_stat(job->root, &stat);
        writer.at = buf_extend(&job->bytes, ZK_STAT_SIZE + 4);
        client_write_stat(&writer, &stat);
        jute_write_int(&writer,
                       job->request.op == ZK_OP_UNLOCKED_ENTRIES
                           ? job->page.after_count > job->count
                           : (int32_t)(job->page.after_count - job->count));
    }
    writer.at = job->bytes.data;
    jute_write_int(&writer, (int32_t)(job->bytes.len - 4));
    client_write_reply_header(&writer, job->request.xid, r->zxid_delivered,
                              ZK_OK);
    if (job->bytes.len > COPIED_MAX || job->bytes.capacity > KEPT_MAX) {
        reply_send_owned_packet(r, job->conn, &job->bytes);
    } else {
        reply_send_packet(r, job->conn, buf_bytes(&job->bytes));
    }
}

static void send_job_reply(struct replica *r, struct job *job)
{
    struct client_reply reply = {.xid = job->request.xid,
                                 .op = job->request.op,
                                 .zxid = r->zxid_delivered,
                                 .code = job->code};

    r->reading = client_request_path(&job->request);
    count_reply(r, job->conn, reply.op, reply.xid, job->received_ms);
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
                reply_reject_oversized(
                    r, job->conn, job->bytes.len + job->size_omitted, &reply);
            }
            if (reply.code != ZK_OK) {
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
    r->reading = (struct slice){NULL, 0};
}

bool job_try_in_one_step(struct replica *r, struct conn *conn,
                         const struct client_frame *frame)
{
    struct job job = {.arena = r->arena};
    uint64_t step_limit = r->budget.limit;
    bool done;

    prepare_read(r, &job, conn, frame);
    budget_grant(&r->budget, (uint64_t)ATTEMPT_SLICES * r->config.slice_units);
    /* Do not give up while registering watches, because their events must not
     * precede the reply. The watches cost no more than the reads did. */
    do {
        done = continue_job_by_type(r, &job);
    } while (!done && job.multi.phase == MULTI_READ_WATCHES);
    r->budget.limit = step_limit;
    done = done && job.multi.phase != MULTI_READ_MEASURED;
    if (done) {
        /* The data may have shrunk since a job measured the reply. */
        reply_memory_release(r, conn);
        send_job_reply(r, &job);
    }
    mem_free(job.page.items);
    mem_free(job.multi.watches);
    buf_deinit(&job.bytes);
    return done;
}

bool job_continue(struct replica *r)
{
    struct job *job = &r->job;

    if (!continue_job_by_type(r, job)) {
        budget_yield(&r->budget);
        return false;
    }
    budget_charge(&r->budget, r->config.slice_units / 4);
    if (job->multi.phase == MULTI_READ_MEASURED) {
        job->conn->measured_reply =
            (uint32_t)(job->bytes.len + job->size_omitted);
        (void)reply_memory_wait(r, job->conn);
        job_end(r);
        return false;
    }
    if (job->conn != NULL) {
        activity_record_long_read(
            r, job->conn, client_request_path(&job->request), job->bytes.len);
        send_job_reply(r, job);
    }
    job_end(r);
    return true;
}
