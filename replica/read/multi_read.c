/* Runs a multiRead incrementally. A request can have tens of thousands of
 * operations, so they are decoded one at a time instead of in advance.
 *
 * The first phase validates the request, the second encodes the results, and
 * the third registers the watches of a client in Keeper mode. The watches come
 * last so that a request that fails as a whole leaves none behind.
 *
 * Once the reply exceeds the memory that the job may use, the second phase only
 * measures the remaining results. If the reply fits within the size limit, the
 * request runs again with memory of the measured size (reply_memory.c). A reply
 * that is too large therefore consumes no memory that other clients need. */
#include "base/mem.h"
#include "proto/jute.h"
#include "replica/replica_internal.h"

#define RESULT_HEADER_SIZE ((size_t)9)
/* The reply size up to which a transaction may wait for the reply's memory. */
#define SMALL_REPLY_MAX ((size_t)64 * 1024 * 1024)
/* Bounds the number of operations that multi_read_may_be_large() decodes. */
#define SMALL_REPLY_OPS_MAX 1024

struct requested_watch {
    enum watch_kind kind;
    struct slice path; /* Points into the request frame. */
};

void multi_read_begin(struct job *job, struct slice frame)
{
    struct slice ops = slice_after(frame, ZK_REQUEST_HEADER_SIZE);

    job->multi = (struct job_multi){
        .phase = MULTI_READ_VALIDATES, .ops = ops, .left = ops};
}

bool multi_read_may_be_large(const struct replica *r, const struct conn *conn,
                             struct slice frame)
{
    struct slice left = slice_after(frame, ZK_REQUEST_HEADER_SIZE);
    struct client_request op;
    size_t size = 0, count = 0;

    if (multi_read_reply_max(r, conn) <= SMALL_REPLY_MAX) {
        return false;
    }
    while (client_multi_read_next(&left, &op) == 1) {
        if (op.op == ZK_OP_GET_DATA) {
            size += r->config.frame_size_max;
        } else if (op.op != ZK_OP_EXISTS) {
            return true; /* A list of children can have any size. */
        }
        if (size > SMALL_REPLY_MAX || ++count > SMALL_REPLY_OPS_MAX) {
            return true;
        }
    }
    return false;
}

static void validate_next_op(struct replica *r, struct job *job)
{
    struct client_request op;
    int found = client_multi_read_next(&job->multi.left, &op);
    size_t limit = job->conn->keeper_mode ? KEEPER_MULTI_READ_PARTS_MAX
                                          : ZK_MULTI_READ_PARTS_MAX;

    budget_charge(&r->budget, job->index % 2);
    if (found < 0) {
        job->code = ZK_MARSHALLING_ERROR;
    } else if (found == 0) {
        job->multi.left = job->multi.ops;
        job->multi.phase = MULTI_READ_RUNS;
    } else if (++job->index > limit) {
        replica_log(
            r, REPLICA_WARN, "request_refused",
            "session=0x%llx reason=\"multiRead has too many operations\" "
            "limit=%zu%s",
            (unsigned long long)job->conn->session_id, limit,
            job->conn->keeper_mode ? KEEPER_BATCH_HINT : "");
        job->code = read_limit_error(job->conn);
    } else if (client_request_path(&op).len > r->config.frame_size_max) {
        /* The lookup of one path cannot be split into steps, so a path may not
         * be longer here than in any other request. */
        replica_log(r, REPLICA_WARN, "request_refused",
                    "session=0x%llx reason=\"path in multiRead is too long\" "
                    "bytes=%zu limit=%u key=jute.maxbuffer",
                    (unsigned long long)job->conn->session_id,
                    client_request_path(&op).len, r->config.frame_size_max);
        job->code = ZK_BAD_ARGUMENTS;
    }
}

static void append_header(struct job *job, int32_t type, bool last,
                          int32_t code)
{
    struct jute_writer writer = {job_extend_reply(job, RESULT_HEADER_SIZE)};

    if (writer.at != NULL) {
        jute_write_int(&writer, type);
        jute_write_bool(&writer, last);
        jute_write_int(&writer, code);
    }
}

/* Appends the result of a failed operation. ZooKeeper's encoding replaces the
 * opcode and repeats the code in a body, whereas Keeper's does neither. */
static void append_error(struct job *job, enum zk_op op, enum zk_code code)
{
    struct jute_writer writer;

    if (job->conn->keeper_mode) {
        append_header(job, op, false, code);
        return;
    }
    append_header(job, ZK_OP_ERROR, false, code);
    writer.at = job_extend_reply(job, sizeof(int32_t));
    if (writer.at != NULL) {
        jute_write_int(&writer, code);
    }
}

/* Remembers a watch for the last phase. Like ZooKeeper, the server ignores the
 * watches that other clients request in a multiRead. */
static void request_watch(struct job *job, enum watch_kind kind,
                          struct slice path)
{
    struct job_multi *multi = &job->multi;

    if (job->conn->keeper_mode) {
        multi->watches =
            mem_grow(multi->watches, &multi->watches_capacity,
                     multi->watches_count + 1, sizeof(*multi->watches));
        multi->watches[multi->watches_count++] =
            (struct requested_watch){kind, path};
    }
}

static enum zk_code run_exists_or_get_data(struct replica *r, struct job *job,
                                           const struct client_request *op)
{
    struct slice path = op->path_watch.path;
    const struct znode *node;
    enum zk_code code = read_lookup_with_acl_check(r, job->conn, path, &node);
    bool awaits_creation = code == ZK_NO_NODE && op->op == ZK_OP_EXISTS;

    if (awaits_creation && memchr(path.ptr, '\0', path.len) != NULL) {
        return ZK_BAD_ARGUMENTS;
    }
    if (op->path_watch.watch && (code == ZK_OK || awaits_creation)) {
        request_watch(job, WATCH_DATA, path);
    }
    if (code == ZK_OK) {
        append_header(job, op->op, false, ZK_OK);
        if (op->op == ZK_OP_GET_DATA) {
            job_append_bytes(r, job, znode_data(node));
        }
        job_append_stat(job, node);
    }
    return code;
}

static enum zk_code begin_list(struct replica *r, struct job *job,
                               const struct client_request *op)
{
    const struct znode *parent;
    enum zk_code code = child_list_find_parent(r, job->conn, op, &parent);

    if (code == ZK_OK) {
        append_header(job, op->op, false, ZK_OK);
        child_list_begin(job, op, parent);
        job->multi.phase = MULTI_READ_LISTS;
    }
    return code;
}

static void end_list(struct job *job)
{
    if (job->list.pass == PASS_DENIED) {
        /* Replace the header, which is all that the list has appended. */
        if (job->size_omitted > 0) {
            job->size_omitted -= RESULT_HEADER_SIZE;
        } else {
            job->bytes.len -= RESULT_HEADER_SIZE;
        }
        append_error(job, job->list.op, ZK_NO_AUTH);
    } else if (job->list.request.watch) {
        request_watch(job, WATCH_CHILD, job->list.request.path);
    }
    job->multi.phase = MULTI_READ_RUNS;
}

static void end_results(struct job *job)
{
    append_header(job, -1, true, -1);
    if (job->size_omitted > 0 && !job->failed) {
        job->multi.phase = MULTI_READ_MEASURED;
        return;
    }
    job->index = 0;
    job->multi.phase =
        job->multi.watches_count > 0 ? MULTI_READ_WATCHES : MULTI_READ_DONE;
}

static void run_next_op(struct replica *r, struct job *job)
{
    struct client_request op;
    enum zk_code code;

    if (client_multi_read_next(&job->multi.left, &op) != 1) {
        end_results(job);
        return;
    }
    budget_charge(&r->budget, COST_MULTI_READ_OP);
    if (!fence_authorize_read(r, job->conn, client_request_path(&op))) {
        code = ZK_NO_AUTH;
    } else if (op.op == ZK_OP_EXISTS || op.op == ZK_OP_GET_DATA) {
        code = run_exists_or_get_data(r, job, &op);
    } else {
        code = begin_list(r, job, &op);
    }
    if (code != ZK_OK) {
        append_error(job, op.op, code);
    }
}

static void add_next_watch(struct replica *r, struct job *job)
{
    const struct requested_watch *watch = &job->multi.watches[job->index++];

    budget_charge(&r->budget, COST_WATCH);
    budget_charge_path(&r->budget, watch->path.len);
    watch_add(r->watches, watch->kind, watch->path, conn_id(job->conn));
    if (job->index == job->multi.watches_count) {
        job->multi.phase = MULTI_READ_DONE;
    }
}

bool continue_multi_read(struct replica *r, struct job *job)
{
    do {
        switch (job->multi.phase) {
            case MULTI_READ_VALIDATES:
                validate_next_op(r, job);
                break;
            case MULTI_READ_RUNS:
                run_next_op(r, job);
                break;
            case MULTI_READ_LISTS:
                if (continue_child_list(r, job)) {
                    end_list(job);
                }
                break;
            case MULTI_READ_WATCHES:
                add_next_watch(r, job);
                break;
            case MULTI_READ_DONE:
            case MULTI_READ_MEASURED:
                break;
        }
        if (!job_may_succeed(job) || job->multi.phase >= MULTI_READ_DONE) {
            return true;
        }
    } while (!budget_exhausted(&r->budget));
    return false;
}
