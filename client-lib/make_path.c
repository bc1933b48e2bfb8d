/* Creates a znode and any missing ancestors. Tries the znode itself first,
 * because its parent usually exists. */
#include "client-lib/make_path.h"

#include "base/mem.h"
#include "client-lib/client.h"

/* Limits the retries in case other clients keep deleting the ancestors. */
#define STEPS_MAX 10000

struct making {
    struct corral *client;
    char *path; /* includes the chroot, which may have to be created too */
    size_t full, len;
    size_t top; /* length of the shortest path to create */
    int steps_left;
    /* The create mode of the znodes below the topmost path. */
    enum corral_kind kind;
    bool looking; /* the pending request is exists, not create */
    /* The error of the create request that preceded the exists request. */
    int refusal;
    corral_done_fn *done;
    void *arg;
};

static int ask(struct making *making);

static int begin(const struct making *given, const char *path)
{
    struct making *making;
    struct full_path whole;
    int code = full_path_init(&whole, given->client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    making = MEM_NEW(struct making);
    *making = *given;
    making->full = making->len = whole.path.len;
    making->path = mem_alloc(whole.path.len);
    memcpy(making->path, whole.path.ptr, whole.path.len);
    making->looking = whole.path.len == 1;
    making->refusal = CORRAL_NO_AUTH;
    making->steps_left = STEPS_MAX;
    full_path_finish(&whole);
    code = ask(making);
    if (code != CORRAL_OK) {
        mem_free(making->path);
        mem_free(making);
    }
    return code;
}

int corral_make_path(struct corral *client, const char *path,
                     corral_done_fn *done, void *arg)
{
    return begin(&(struct making){.client = client,
                                  .top = 1,
                                  .kind = CORRAL_PERSISTENT,
                                  .done = done,
                                  .arg = arg},
                 path);
}

int make_path_below(struct corral *client, const char *path,
                    enum corral_kind kind, corral_done_fn *done, void *arg)
{
    return begin(
        &(struct making){.client = client,
                         .top = client->chroot_len > 0 ? client->chroot_len : 1,
                         .kind = kind,
                         .done = done,
                         .arg = arg},
        path);
}

static void answer(struct making *making, int code)
{
    struct corral_result result = {.code = code};
    corral_done_fn *done = making->done;
    void *arg = making->arg;

    mem_free(making->path);
    mem_free(making);
    if (done != NULL) {
        done(arg, &result);
    }
}

/* Moves to the parent of the current path. Returns false if the parent may not
 * be created or the retry limit has been reached. */
static bool go_up(struct making *making)
{
    size_t len = making->len;

    while (len > 0 && making->path[len - 1] != '/') {
        len--;
    }
    if (len <= making->top || making->steps_left-- == 0) {
        return false;
    }
    making->len = len - 1;
    return true;
}

static void go_down(struct making *making)
{
    size_t len = making->len + 1;

    while (len < making->full && making->path[len] != '/') {
        len++;
    }
    making->len = len;
}

static void on_answer(void *arg, const struct corral_result *result)
{
    struct making *making = arg;
    int code = result->code;
    bool again = false;

    if (making->looking && code == CORRAL_NO_NODE) {
        code = making->refusal;
        reason_set(code == CORRAL_QUOTA_EXCEEDED ? REASON_NO_ROOM : "");
    } else if ((code == CORRAL_NO_AUTH || code == CORRAL_QUOTA_EXCEEDED) &&
               !making->looking) {
        /* If the client lacks permission or the disk is full, the server
         * refuses the create even if the znode exists. Check whether it
         * exists. */
        making->refusal = code;
        making->looking = again = true;
    } else if (code == CORRAL_UNIMPLEMENTED &&
               making->kind == CORRAL_CONTAINER) {
        making->kind = CORRAL_PERSISTENT;
        again = true;
    }
    if (again) {
        code = ask(making);
        if (code == CORRAL_OK) {
            return;
        }
    }
    making->looking = false;
    if (code == CORRAL_NODE_EXISTS) {
        code = CORRAL_OK;
    }
    if (code == CORRAL_OK && making->len < making->full) {
        go_down(making);
        code = ask(making);
    } else if (code == CORRAL_NO_NODE && go_up(making)) {
        code = ask(making);
    } else {
        answer(making, code);
        return;
    }
    if (code != CORRAL_OK) {
        answer(making, code);
    }
}

static int ask(struct making *making)
{
    static const struct zk_acl open_to_all = {
        .perms = ZK_PERM_ALL,
        .id = {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}},
    };
    struct completion asked = {.done = on_answer, .arg = making};
    struct slice path = slice_make(making->path, making->len);
    struct client_request request = {.op = ZK_OP_CREATE2};

    if (making->looking) {
        request.op = ZK_OP_EXISTS;
        request.path_watch.path = path;
        request.path_watch.watch = false;
    } else {
        if (making->kind == CORRAL_CONTAINER && making->len > making->top) {
            request.op = ZK_OP_CREATE_CONTAINER;
            request.create.flags = CORRAL_CONTAINER;
        }
        request.create.path = path;
        request.create.data = slice_make("", 0);
        request.create.acl = &open_to_all;
        request.create.acl_count = 1;
    }
    return client_submit(making->client, &request, &asked);
}
