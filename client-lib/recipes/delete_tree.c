/* Deletes a subtree. The subtree is listed first, which counts its znodes and
 * verifies that they are readable, and is then deleted in one transaction.
 *
 * If the servers cannot do that, the listed znodes are deleted in reverse
 * order, so that children precede their parents. Another pass of listing and
 * deleting follows if other clients have created znodes in the meantime.
 *
 * After a transient error, the deletion pauses until a sync request succeeds,
 * and then repeats the failed requests. The sync waits for a connection, and
 * ensures that the listing does not come from a server that is lagging.
 *
 * After each sync, the deletion checks that the root is still the same znode.
 * Otherwise, another pass or a repeated request would delete a subtree that
 * another client has created at the same path. A sync also precedes the
 * individual deletes, because the listing can span an outage without failing.
 *
 * The root can also be replaced between two such checks. Each individual delete
 * is therefore a multi that checks the root's czxid, if the servers support
 * that. A znode that is created under the original root must be deleted anyway,
 * so the czxids of the descendants do not matter.
 *
 * On those servers, one such multi deletes a batch of znodes of the same depth
 * (see batch_window.h). After a batch is rejected, the pass continues from that
 * batch with individual deletes. A batch contains neither a znode together with
 * a descendant nor an ephemeral znode, because history/deletion.c would mistake
 * that for an atomic deletion or for the work of a queue's consumer, and
 * restore too little.
 */
#include "client-lib/recipes/delete_tree.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/recipes/batch_window.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/wait.h"
#include "client-lib/walk.h"
#include "proto/client.h"
#include "proto/path.h"

enum {
    WINDOW = 2000, /* the default limit of outstanding requests */
    /* Limits the passes in case other clients keep creating znodes. */
    PASSES_MAX = 100,
    /* Limits the consecutive pauses between which no request succeeded, because
     * an oversized reply breaks the connection every time. */
    PAUSES_MAX = 5
};

struct deletion {
    struct corral *client;
    char *path;
    struct delete_tree_options options;
    uint64_t expirations; /* client_expirations() when the call was made */

    struct walk walk;
    bool listing; /* the walk has not finished */
    bool syncing; /* the deletion is paused for a sync and an exists */
    bool stopped; /* no further requests may be sent */
    bool atomic;  /* the next request deletes the whole subtree */
    struct retry_writer writer; /* sends that request */
    int passes, pauses;
    size_t listed; /* the number of znodes that this pass has listed */
    size_t deleted, total;

    struct buf paths; /* NUL-terminated paths; parents precede their children */
    /* The lengths of the prefixes of paths for which no delete request has been
     * sent, and for which no final reply has arrived. */
    size_t unsent, unanswered;
    size_t outstanding; /* the znodes whose delete requests have no reply */
    struct batch_window batch_window;
    /* No batch is formed until `unsent` has fallen to this length. */
    size_t batch_from;
    uint64_t ephemeral_depths; /* the depth_bit() of each ephemeral znode */
    bool must_resend;   /* a batch failed, or a delete had a transient error */
    bool unconditional; /* the servers cannot check the root's czxid */
    bool root_not_empty;
    bool root_found;
    bool root_rechecked; /* the root was checked after this pass's listing */
    int64_t root_czxid;  /* identifies the root; 0 until the root is known */

    /* These fields describe the first permanent error. */
    int code;
    char *failed_path;
    struct reason reason;
};

struct delete_batch {
    struct deletion *job;
    size_t count;
    size_t start; /* the offset in job->paths of the batch's first path */
    int64_t sent_ms;
};

static void send_deletes(struct deletion *job);

/* ---- errors -------------------------------------------------------------- */

static void record_error(struct deletion *job, int code, const char *path)
{
    if (job->code == CORRAL_OK) {
        job->code = code;
        job->failed_path = mem_copy_text(path);
        job->reason = reason_save();
    }
}

static void stop_deletion(struct deletion *job)
{
    job->stopped = true;
    walk_stop(&job->walk);
    buf_deinit(&job->paths);
}

static void stop_with_error(struct deletion *job, int code, const char *path)
{
    record_error(job, code, path);
    stop_deletion(job);
}

void delete_tree_cancel(struct deletion *job)
{
    stop_with_error(job, CORRAL_CLOSING, job->path);
}

static void report_progress(struct deletion *job)
{
    const struct delete_tree_progress progress = {
        .deleted = job->deleted,
        .found = job->listing ? job->deleted + job->listed : job->total,
        .total = job->total,
        .memory = job->walk.queue.capacity + job->paths.capacity};

    if (job->options.progress != NULL &&
        !job->options.progress(job->options.arg, &progress)) {
        delete_tree_cancel(job);
    }
}

/* Stops because the root no longer exists, which is normally a success. If the
 * reply to an atomic delete was lost, assumes that this request deleted the
 * subtree. replaced is true if another znode now has the root's path. */
static void stop_after_root_deleted(struct deletion *job, bool replaced)
{
    if (job->atomic && job->writer.in_doubt) {
        job->deleted = job->listed;
        report_progress(job);
    } else if (replaced && job->options.fails_if_replaced) {
        reason_set("another client has deleted and re-created the subtree");
        record_error(job, CORRAL_NOT_EMPTY, job->path);
    }
    stop_deletion(job);
}

static int send_sync(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct deletion *job = arg;

    return job->stopped ? CORRAL_CLOSING
                        : corral_sync(job->client, job->path, done, done_arg);
}

static int send_exists(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct deletion *job = arg;

    return corral_exists(job->client, job->path, NULL, done, done_arg);
}

/* Continues or finishes the pass. Replies arrive in order, so all earlier
 * requests have completed. */
static void resume_deletion(struct deletion *job)
{
    job->syncing = false;
    if (job->must_resend) {
        job->unsent = job->unanswered;
        job->must_resend = false;
    }
    if (job->listing) {
        walk_resume(&job->walk);
    } else {
        send_deletes(job);
    }
}

/* Records the identity of the root, or stops if the root that was
 * recorded has been deleted. */
static void on_root_checked(void *arg, const struct corral_result *result)
{
    struct deletion *job = arg;
    bool replaced = result->code == CORRAL_OK &&
                    (job->root_found || job->root_czxid != 0) &&
                    result->stat->czxid != job->root_czxid;

    if (replaced || (job->root_found && result->code == CORRAL_NO_NODE)) {
        stop_after_root_deleted(job, replaced);
    } else if (result->code != CORRAL_OK) {
        stop_with_error(job, result->code, job->path);
    } else {
        job->root_found = true;
        job->root_czxid = result->stat->czxid;
    }
    resume_deletion(job);
}

/* Leaves errors such as NO_AUTH for the exists request to report. */
static void on_synced(void *arg, const struct corral_result *result)
{
    struct deletion *job = arg;

    if (recipe_may_retry(result->code) || recipe_session_ended(result->code)) {
        stop_with_error(job, result->code, job->path);
        resume_deletion(job);
    } else if (job->expirations != client_expirations(job->client)) {
        reason_set(REASON_EXPIRED);
        stop_with_error(job, CORRAL_CONNECTION_LOSS, job->path);
        resume_deletion(job);
    } else {
        retry_until_session_lost(job->client, send_exists, on_root_checked,
                                 job);
    }
}

static void start_sync(struct deletion *job)
{
    job->syncing = true;
    retry_until_session_lost(job->client, send_sync, on_synced, job);
}

/* Pauses the deletion after the transient error `code`. */
static void pause_deletion(struct deletion *job, int code, const char *path)
{
    if (job->syncing || job->stopped) {
        return;
    }
    if (job->pauses++ < PAUSES_MAX) {
        start_sync(job);
    } else {
        stop_with_error(job, code, path);
    }
}

/* ---- listing ------------------------------------------------------------- */

static uint64_t depth_bit(size_t depth)
{
    return UINT64_C(1) << min_size(depth, 63);
}

static void add_path(void *arg, const struct walk_node *node)
{
    struct deletion *job = arg;

    buf_append(&job->paths, slice_make(node->path, strlen(node->path) + 1));
    job->listed++;
    if (node->stat != NULL && node->stat->ephemeral_owner != 0) {
        job->ephemeral_depths |=
            depth_bit(path_depth(slice_from_text(node->path)));
    }
}

static void on_children_listed(void *arg, const char *path)
{
    struct deletion *job = arg;
    size_t paths_max = job->options.paths_max;

    job->pauses = 0;
    if (paths_max > 0 && job->walk.queue.len + job->paths.len > paths_max) {
        reason_set("the subtree is too large; delete its parts separately");
        stop_with_error(job, CORRAL_MARSHALLING_ERROR, path);
    } else {
        report_progress(job);
    }
}

static void on_listing_failed(void *arg, int code, const char *path,
                              bool listing)
{
    struct deletion *job = arg;

    (void)listing;
    if (recipe_may_retry(code)) {
        pause_deletion(job, code, path);
        if (!job->stopped) {
            walk_init(&job->walk, path);
        }
    } else if (code == CORRAL_UNIMPLEMENTED) {
        reason_set("the list of children does not fit in one reply, and the "
                   "server cannot list them in pages");
        stop_with_error(job, CORRAL_MARSHALLING_ERROR, path);
    } else if (code != CORRAL_NO_NODE || job->passes == 1) {
        stop_with_error(job, code, path);
    }
}

static bool is_paused(void *arg)
{
    const struct deletion *job = arg;

    return job->syncing;
}

static void on_listing_done(void *arg)
{
    struct deletion *job = arg;

    job->listing = false;
    job->atomic = job->passes == 1 && job->listed > 0 &&
                  job->listed <= ZK_REMOVE_RECURSIVE_MAX;
    job->unsent = job->unanswered = job->batch_from = job->paths.len;
    if (!job->stopped) {
        job->total = job->deleted + job->listed;
    }
    send_deletes(job);
}

static void start_pass(void *arg)
{
    struct deletion *job = arg;

    job->walk = (struct walk){.client = job->client,
                              .reads = WALK_PATHS,
                              .window = job->options.window,
                              .visit = add_path,
                              .failed = on_listing_failed,
                              .paused = is_paused,
                              .queued = on_children_listed,
                              .done = on_listing_done,
                              .arg = job};
    walk_init(&job->walk, job->path);
    job->listing = true;
    job->root_not_empty = job->root_rechecked = false;
    job->paths.len = 0;
    job->listed = 0;
    job->passes++;
    start_sync(job);
}

/* ---- deleting ------------------------------------------------------------ */

static void complete_deletion(struct deletion *job)
{
    const struct corral_result result = {
        .code = job->code,
        .path = job->failed_path,
        .number = (int32_t)min_size(job->deleted, INT32_MAX)};

    reason_restore(&job->reason);
    if (job->options.done != NULL) {
        job->options.done(job->options.arg, &result);
    }
    buf_deinit(&job->paths);
    mem_free(job->failed_path);
    mem_free(job->path);
    mem_free(job);
}

static void finish_pass(struct deletion *job)
{
    if (job->root_not_empty && !job->stopped && job->code == CORRAL_OK) {
        if (job->passes < PASSES_MAX) {
            start_pass(job);
            return;
        }
        reason_set("other clients keep creating znodes in the subtree");
        record_error(job, CORRAL_NOT_EMPTY, job->path);
    }
    complete_deletion(job);
}

/* Returns the last path in the first len bytes of job->paths. */
static const char *last_path(const struct deletion *job, size_t len)
{
    const char *paths = (const char *)job->paths.data;
    const char *previous_end = memrchr(paths, '\0', len - 1);

    return previous_end == NULL ? paths : previous_end + 1;
}

/* Handles the reply to the oldest delete request that has no final reply. */
static void handle_delete_reply(struct deletion *job, int code)
{
    const char *path = last_path(job, job->unanswered);

    if (code == CORRAL_BAD_VERSION) {
        stop_after_root_deleted(job, true);
        return;
    }
    if (!job->unconditional && check_stat_is_unsupported(code)) {
        job->unconditional = job->must_resend = true;
        pause_deletion(job, code, path);
        return;
    }
    if (recipe_may_retry(code)) {
        job->must_resend = true;
        pause_deletion(job, code, path);
        return;
    }
    job->pauses = 0;
    job->unanswered -= strlen(path) + 1;
    if (code == CORRAL_NOT_EMPTY) {
        /* If a descendant remains, the root cannot be deleted either. */
        job->root_not_empty = job->unanswered == 0;
    } else if (code == CORRAL_NO_AUTH && !job->options.stops_if_denied) {
        record_error(job, code, path);
    } else if (code != CORRAL_OK && code != CORRAL_NO_NODE) {
        stop_with_error(job, code, path);
    }
}

static void on_deleted(void *arg, const struct corral_result *result)
{
    struct deletion *job = arg;

    job->outstanding--;
    job->deleted += result->code == CORRAL_OK;
    if (!job->must_resend && !job->stopped) {
        handle_delete_reply(job, result->code);
    }
    report_progress(job);
    send_deletes(job);
}

static void handle_batch_reply(const struct delete_batch *batch, int code)
{
    struct deletion *job = batch->job;

    if (code == CORRAL_OK) {
        job->pauses = 0;
        job->unanswered = batch->start;
        batch_window_update(&job->batch_window, batch->count,
                            clock_monotonic_ms() - batch->sent_ms);
    } else if (recipe_may_retry(code) || recipe_session_ended(code)) {
        handle_delete_reply(job, code);
    } else {
        /* Only individual deletes reveal the result for each znode. The sync
         * waits for the replies to the requests that follow the batch. */
        job->batch_from = 0;
        job->must_resend = true;
        start_sync(job);
    }
}

static void on_batch_deleted(void *arg, const struct corral_result *result)
{
    struct delete_batch *batch = arg;
    struct deletion *job = batch->job;

    job->outstanding -= batch->count;
    job->deleted += result->code == CORRAL_OK ? batch->count : 0;
    if (!job->must_resend && !job->stopped) {
        handle_batch_reply(batch, result->code);
    }
    mem_free(batch);
    report_progress(job);
    send_deletes(job);
}

static void handle_atomic_delete_reply(struct deletion *job, int code)
{
    if (code == CORRAL_OK) {
        job->deleted = job->listed;
        stop_deletion(job);
    } else if (code == CORRAL_NO_NODE || code == CORRAL_BAD_VERSION) {
        stop_after_root_deleted(job, code == CORRAL_BAD_VERSION);
    } else if (keeper_op_needs_fallback(code)) {
        job->atomic = false;
    } else {
        if (code == CORRAL_NO_AUTH) {
            reason_set(DELETE_TREE_DENIED);
        }
        stop_with_error(job, code, job->path);
    }
}

static void on_deleted_atomically(void *arg, enum write_outcome outcome,
                                  const struct corral_result *result)
{
    struct deletion *job = arg;

    (void)outcome;
    job->outstanding--;
    handle_atomic_delete_reply(job, result->code);
    report_progress(job);
    send_deletes(job);
}

/* The request is repeatable, because it checks the root's czxid. */
static int send_atomic_delete(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct deletion *job = arg;

    return job->stopped
               ? CORRAL_CLOSING
               : client_remove_recursive(job->client, job->path,
                                         job->root_czxid, done, done_arg);
}

/* Sends one request that deletes the next count znodes. */
static int send_request(const struct deletion *job, size_t count,
                        corral_done_fn *done, void *done_arg)
{
    const struct corral_stat root = {
        .czxid = job->root_czxid, .version = -1, .aversion = -1};
    size_t len = job->unsent;
    struct corral_op *ops;
    int code = lost_locks_check(job->client);

    if (code != CORRAL_OK) {
        return code;
    }
    if (job->unconditional) {
        return corral_delete(job->client, last_path(job, len), -1, done,
                             done_arg);
    }
    ops = MEM_ARRAY(struct corral_op, count + 1);
    ops[0] = (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                                .path = job->path,
                                .data = &root,
                                .len = sizeof(root)};
    for (size_t i = 1; i <= count; i++) {
        ops[i] = (struct corral_op){.type = CORRAL_OP_DELETE,
                                    .path = last_path(job, len),
                                    .version = -1};
        len -= strlen(ops[i].path) + 1;
    }
    code = corral_multi(job->client, ops, count + 1, done, done_arg);
    mem_free(ops);
    return code;
}

static int send_next_delete(void *arg, corral_done_fn *done, void *done_arg)
{
    return send_request(arg, 1, done, done_arg);
}

static int send_next_batch(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct delete_batch *batch = arg;

    return send_request(batch->job, batch->count, done, done_arg);
}

/* Selects the next znodes of one depth. Returns false if they must be deleted
 * individually. */
static bool select_batch(struct delete_batch *batch)
{
    const struct deletion *job = batch->job;
    size_t depth = path_depth(slice_from_text(last_path(job, job->unsent)));
    size_t count = min_size(job->options.window,
                            batch_window_batch_size(&job->batch_window));
    size_t bytes = batch_window_batch_bytes(&job->batch_window);

    while (batch->count < count && job->unsent - batch->start < bytes) {
        struct slice path = slice_from_text(last_path(job, batch->start));

        /* The first path is the root, which is never part of a batch. */
        if (batch->start == path.len + 1 || path_depth(path) != depth) {
            return false;
        }
        batch->start -= path.len + 1;
        batch->count++;
    }
    return (job->ephemeral_depths & depth_bit(depth)) == 0;
}

/* Sends as many batches as the window allows. Returns false if the next znode
 * must be deleted individually. */
static bool send_batches(struct deletion *job)
{
    size_t window =
        min_size(job->options.window, batch_window_size(&job->batch_window));
    /* Refill in bursts, which the servers commit together. */
    bool must_wait = job->outstanding > window / 2;

    while (!job->unconditional && job->unsent <= job->batch_from) {
        struct delete_batch next = {
            .job = job, .start = job->unsent, .sent_ms = clock_monotonic_ms()};
        bool is_batch = select_batch(&next);
        struct delete_batch *batch;

        if (is_batch && (must_wait || job->outstanding + next.count > window)) {
            return true;
        }
        job->batch_from = next.start;
        if (!is_batch) {
            break;
        }
        batch = MEM_NEW(struct delete_batch);
        *batch = next;
        if (retry_write_pipelined(WRITE_VERIFIED, send_next_batch,
                                  on_batch_deleted, batch) != CORRAL_OK) {
            mem_free(batch);
            break;
        }
        job->unsent = next.start;
        job->outstanding += next.count;
    }
    return false;
}

/* Sends the atomic delete, or as many batches and individual deletes as the
 * window allows. Finishes the pass if no work remains. */
static void send_deletes(struct deletion *job)
{
    if (job->atomic && !job->syncing && !job->stopped) {
        job->outstanding++;
        retry_write(&job->writer, WRITE_REPEATABLE, send_atomic_delete,
                    on_deleted_atomically, job);
        return;
    }
    if (job->unsent > 0 && !job->root_rechecked && !job->syncing &&
        !job->stopped) {
        job->root_rechecked = true;
        start_sync(job);
    }
    while (job->unsent > 0 && job->outstanding < job->options.window &&
           !job->syncing && !job->stopped && !send_batches(job)) {
        const char *path = last_path(job, job->unsent);
        int code = retry_write_pipelined(WRITE_VERIFIED, send_next_delete,
                                         on_deleted, job);

        if (code == CORRAL_OK) {
            job->unsent -= strlen(path) + 1;
            job->outstanding++;
        } else if (!recipe_may_retry(code)) {
            stop_with_error(job, code, path);
        } else if (job->outstanding == 0) {
            pause_deletion(job, code, path);
        } else {
            break; /* The next reply makes room for another request. */
        }
    }
    if (job->outstanding == 0 && !job->syncing) {
        finish_pass(job);
    }
}

/* ---- starting ------------------------------------------------------------ */

int delete_tree_check_path(const struct corral *client, const char *path)
{
    /* Servers refuse to delete these two znodes, but only after the descendants
     * have been deleted, which include the quotas and subtree ACLs. */
    if (strcmp(path, "/") == 0 ||
        (strcmp(path, "/zookeeper") == 0 && !client_has_chroot(client))) {
        return reason_bad_arguments(
            "%s cannot be deleted (specify a subtree, such as /app)", path);
    }
    return CORRAL_OK;
}

int delete_tree_start(struct corral *client, const char *path,
                      const struct delete_tree_options *options,
                      struct deletion **handle)
{
    struct deletion *job;
    int code = recipe_check_write(client, path);

    if (code == CORRAL_OK) {
        code = delete_tree_check_path(client, path);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    job = MEM_NEW(struct deletion);
    job->client = client;
    job->writer = (struct retry_writer){
        .client = client, .until_lost = true, .for_application = true};
    job->expirations = client_expirations(client);
    job->path = mem_copy_text(path);
    job->options = *options;
    job->root_czxid = options->root_czxid;
    job->options.window = options->window > 0 ? options->window : WINDOW;
    if (handle != NULL) {
        *handle = job;
    }
    corral_post(client, 0, start_pass, job);
    return CORRAL_OK;
}

int corral_delete_tree(struct corral *client, const char *path,
                       corral_done_fn *done, void *arg)
{
    const struct delete_tree_options options = {.done = done, .arg = arg};

    return delete_tree_start(client, path, &options, NULL);
}

int corral_delete_tree_wait(struct corral *client, const char *path,
                            struct corral_result **result)
{
    WAIT_FOR(result, corral_delete_tree(client, path,
                                        waiter_complete_with_result, waiting));
}
