/* Creates a znode and any missing ancestors. Tries the znode itself first,
 * because its parent usually exists. */
#include "client-lib/make_path.h"

#include "base/mem.h"
#include "client-lib/api.h"
#include "client-lib/client.h"
#include "client-lib/lost_locks.h"

/* Limits the retries in case other clients keep deleting the ancestors. */
#define STEPS_MAX 10000

struct make_path_job {
    struct corral *client;
    char *path; /* includes the chroot, which may have to be created too */
    size_t full, len;
    /* The length of the topmost ancestor path that may be created. */
    size_t top;
    int steps_left;
    /* The create mode of the znodes below the topmost path. */
    enum corral_kind kind;
    bool exempt;   /* see lost_locks_set_exempt() */
    bool bypasses; /* see ordered_calls_set_bypass() */
    bool looking;  /* the pending request is exists, not create */
    /* The error from the last create request. The job then checks whether the
     * znode exists anyway, and reports this error if it does not. */
    int refusal;
    corral_done_fn *done;
    void *arg;
};

static int send_next_request(struct make_path_job *job);

static int start_make_path(const struct make_path_job *given, const char *path)
{
    struct make_path_job *job;
    struct full_path whole;
    int code = full_path_init(&whole, given->client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    job = MEM_NEW(struct make_path_job);
    *job = *given;
    job->full = job->len = whole.path.len;
    job->path = mem_alloc(whole.path.len);
    memcpy(job->path, whole.path.ptr, whole.path.len);
    job->looking = whole.path.len == 1;
    job->refusal = CORRAL_NO_AUTH;
    job->steps_left = STEPS_MAX;
    job->exempt = lost_locks_is_exempt();
    job->bypasses = ordered_calls_is_bypassed();
    full_path_deinit(&whole);
    code = send_next_request(job);
    if (code != CORRAL_OK) {
        mem_free(job->path);
        mem_free(job);
    }
    return code;
}

int corral_make_path(struct corral *client, const char *path,
                     corral_done_fn *done, void *arg)
{
    return start_make_path(&(struct make_path_job){.client = client,
                                                   .top = 1,
                                                   .kind = CORRAL_PERSISTENT,
                                                   .done = done,
                                                   .arg = arg},
                           path);
}

int make_path_within_chroot(struct corral *client, const char *path,
                            enum corral_kind kind, corral_done_fn *done,
                            void *arg)
{
    return start_make_path(
        &(struct make_path_job){
            .client = client,
            .top = client->chroot_len > 0 ? client->chroot_len : 1,
            .kind = kind,
            .done = done,
            .arg = arg},
        path);
}

static void complete_make_path(struct make_path_job *job, int code)
{
    struct corral_result result = {.code = code};
    corral_done_fn *done = job->done;
    void *arg = job->arg;

    mem_free(job->path);
    mem_free(job);
    if (done != NULL) {
        done(arg, &result);
    }
}

/* Moves to the parent of the current path. Returns false if the parent may not
 * be created or the retry limit has been reached. */
static bool move_to_parent(struct make_path_job *job)
{
    size_t len = job->len;

    while (len > 0 && job->path[len - 1] != '/') {
        len--;
    }
    if (len <= job->top || job->steps_left-- == 0) {
        return false;
    }
    job->len = len - 1;
    return true;
}

static void move_to_child(struct make_path_job *job)
{
    size_t len = job->len + 1;

    while (len < job->full && job->path[len] != '/') {
        len++;
    }
    job->len = len;
}

static void on_reply(void *arg, const struct corral_result *result)
{
    struct make_path_job *job = arg;
    int code = result->code;
    bool again = false;

    if (job->looking && code == CORRAL_NO_NODE) {
        code = job->refusal;
        reason_set(code == CORRAL_QUOTA_EXCEEDED ? REASON_NO_SPACE : "");
    } else if ((code == CORRAL_NO_AUTH || code == CORRAL_QUOTA_EXCEEDED) &&
               !job->looking) {
        /* If the client lacks permission or the disk is full, the server
         * refuses the create even if the znode exists. Check whether it
         * exists. */
        job->refusal = code;
        job->looking = again = true;
    } else if (code == CORRAL_UNIMPLEMENTED && job->kind == CORRAL_CONTAINER) {
        job->kind = CORRAL_PERSISTENT;
        again = true;
    }
    if (again) {
        code = send_next_request(job);
        if (code == CORRAL_OK) {
            return;
        }
    }
    job->looking = false;
    if (code == CORRAL_NODE_EXISTS) {
        code = CORRAL_OK;
    }
    if (code == CORRAL_OK && job->len < job->full) {
        move_to_child(job);
        code = send_next_request(job);
    } else if (code == CORRAL_NO_NODE && move_to_parent(job)) {
        code = send_next_request(job);
    } else {
        complete_make_path(job, code);
        return;
    }
    if (code != CORRAL_OK) {
        complete_make_path(job, code);
    }
}

static int submit_request(struct make_path_job *job)
{
    struct completion asked = {.done = on_reply, .arg = job};
    struct slice path = slice_make(job->path, job->len);
    struct corral_create_options options = {
        .kind = job->len > job->top ? job->kind : CORRAL_PERSISTENT};
    struct client_request request = {.op = ZK_OP_EXISTS,
                                     .path_watch.path = path};
    struct acl_copy acl;
    int code;

    if (job->looking) {
        return client_submit(job->client, &request, &asked);
    }
    code = api_build_create_request(job->client, &options, &request, &acl);
    if (code == CORRAL_OK) {
        bool was_exempt = lost_locks_set_exempt(job->exempt);

        request.create.path = path;
        request.create.data = slice_make("", 0);
        code = client_submit(job->client, &request, &asked);
        (void)lost_locks_set_exempt(was_exempt);
        acl_copy_deinit(&acl);
    }
    return code;
}

static int send_next_request(struct make_path_job *job)
{
    bool was_bypassed = ordered_calls_set_bypass(job->bypasses);
    int code = submit_request(job);

    (void)ordered_calls_set_bypass(was_bypassed);
    return code;
}
