/* Implements POST and DELETE /v1/lock, which acquire and release locks in a
 * dedicated session. */
#include <corral/recipes.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/lock_wait.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/identity.h"
#include "http/gateway/gateway_internal.h"

enum { WAIT_MAX_MS = 24 * 3600 * 1000 };

struct lock {
    struct list link; /* entry in the session's list of locks */
    struct corral_claim *claim;
    /* the call that is acquiring or releasing the lock, or NULL while the lock
     * is held */
    struct call *call;
    bool dropped; /* The lock is being destroyed together with its session. */
    char path[];
};

static struct lock *find_lock(struct call *call)
{
    LIST_EACH (&call->session->locks, at, after) {
        struct lock *lock = LIST_ENTRY(at, struct lock, link);

        if (strcmp(lock->path, call->path) == 0) {
            return lock;
        }
    }
    return NULL;
}

static void lock_free(struct lock *lock)
{
    list_remove(&lock->link);
    corral_claim_destroy(lock->claim);
    mem_free(lock);
}

/* Destroys all of the session's locks. If an HTTP call is still waiting for a
 * lock, destroying the lock invokes that call's callback. */
void api_locks_destroy_all(struct api_session *session)
{
    while (!list_empty(&session->locks)) {
        struct lock *lock = LIST_ENTRY(session->locks.next, struct lock, link);

        lock->dropped = true;
        lock_free(lock);
    }
}

static bool is_lost(const struct lock *lock)
{
    return lock->call == NULL && !corral_claim_held(lock->claim);
}

const char *api_locks_find_lost(struct api_session *session)
{
    LIST_EACH (&session->locks, at, after) {
        const struct lock *lock = LIST_ENTRY(at, struct lock, link);

        if (is_lost(lock)) {
            return lock->path;
        }
    }
    return NULL;
}

/* ---- Acquiring and releasing ---- */

static void on_acquired(void *arg, int code)
{
    struct lock *lock = arg;
    struct call *call = lock->call;
    struct json *json;
    const char *why;

    lock->call = NULL;
    http_on_disconnect(call->request, NULL, NULL);
    if (code == CORRAL_OK) {
        json = call_begin_reply(call, call->path);
        json_int(json, "token", corral_claim_token(lock->claim));
        call_reply(call, 200);
        return;
    }
    why = reason_cause() == REASON_LOCK_WAIT
              ? LOCK_WAIT_REASON
              : "the lock is held by another client";
    if (!lock->dropped) {
        lock_free(lock);
    }
    if (code == CORRAL_OPERATION_TIMEOUT) {
        call_refuse(call, 409, "LOCKED", why);
    } else {
        call_fail(call, code, call->path);
    }
}

/* Cancels the acquisition when the HTTP client disconnects. on_acquired() then
 * completes the call. */
static void on_client_disconnected(void *arg)
{
    const struct lock *lock = arg;

    (void)corral_claim_release(lock->claim, NULL, NULL);
}

/* Describes the HTTP client on whose behalf the gateway holds the lock, for
 * example "bob@192.0.2.7 over HTTP". */
static void describe_caller(const struct call *call, struct buf *out)
{
    const struct buf *user = &call->session->user;

    /* Use only the user name. The password follows it after a colon or a
     * NUL. */
    if (user->len > 0) {
        const char *name = (const char *)user->data;

        recipe_append_printable_name(out, slice_make(name, strcspn(name, ":")));
        buf_append_text(out, "@");
    }
    buf_printf(out, "%s over HTTP", http_client_ip(call->request));
}

static int create_lock_handle(struct call *call, struct corral_claim **claim)
{
    const char *data = http_query(call->request, "data");
    struct buf caller = {0};
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    int code;

    options.data = data;
    options.data_len = data == NULL ? 0 : strlen(data);
    code = corral_claim_create(call->client, call->path, &options, claim);
    if (code == CORRAL_OK) {
        describe_caller(call, &caller);
        claim_set_owner_description(*claim, buf_text(&caller));
    }
    buf_deinit(&caller);
    return code;
}

void api_lock_post(struct call *call)
{
    size_t size = strlen(call->path) + 1;
    int64_t wait_ms = 0;
    struct lock *lock;
    int code;

    if (!call_require_dedicated_session(call, "acquiring a lock") ||
        !call_parse_number(call, "wait", 0, WAIT_MAX_MS, &wait_ms)) {
        return;
    }
    lock = find_lock(call);
    if (lock != NULL && !is_lost(lock)) {
        call_refuse(call, 409, "LOCKED",
                    "this session already holds or is waiting for the lock");
        return;
    }
    if (wait_ms > 0 && !call_try_mark_long_lived(call)) {
        call_reply_busy(call);
        return;
    }
    if (lock != NULL) {
        lock_free(lock); /* Acknowledge the loss. */
    }
    lock = mem_zalloc(sizeof(*lock) + size);
    memcpy(lock->path, call->path, size);
    list_init(&lock->link);
    code = create_lock_handle(call, &lock->claim);
    if (code == CORRAL_OK) {
        lock->call = call;
        code =
            corral_claim_acquire(lock->claim, (int)wait_ms, on_acquired, lock);
    }
    if (code == CORRAL_OK) {
        list_push_back(&call->session->locks, &lock->link);
        http_on_disconnect(call->request, on_client_disconnected, lock);
    } else {
        lock_free(lock);
        call_fail(call, code, call->path);
    }
}

static void on_released(void *arg, int code)
{
    struct lock *lock = arg;
    struct call *call = lock->call;

    if (!lock->dropped) {
        lock_free(lock);
    }
    if (code == CORRAL_OK) {
        call_reply_no_content(call);
    } else {
        call_fail(call, code, call->path);
    }
}

void api_lock_delete(struct call *call)
{
    struct lock *lock;
    int code;

    if (!call_require_dedicated_session(call, "releasing a lock")) {
        return;
    }
    lock = find_lock(call);
    if (lock == NULL || lock->call != NULL) {
        call_refuse(call, 404, "NOT_LOCKED",
                    "cannot release the lock: this session does not hold it");
        return;
    }
    code = corral_claim_release(lock->claim, on_released, lock);
    if (code == CORRAL_OK) {
        lock->call = call;
    } else { /* The lock had already been lost. */
        lock_free(lock);
        call_fail(call, code, call->path);
    }
}
