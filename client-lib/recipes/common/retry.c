/* Resends a request, with exponential backoff, until it gets a final result. */
#include "client-lib/recipes/common/retry.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "client-lib/caller.h"
#include "client-lib/lost_locks.h"
#include "client-lib/pinned.h"
#include "client-lib/wait.h"

/* A request that is being retried. At any time, exactly one reply, posted
 * callback or listener is pending. If the retry has been stopped, the handler
 * of that reply or callback frees this struct. */
struct retry {
    struct corral *client;
    struct recipe *recipe; /* the owning recipe, or NULL if there is none */
    struct retry **slot;   /* the owner's pointer; NULL once stopped */
    /* If the retry has no owner, `slot` points to this field instead. */
    struct retry *own;
    retry_send_fn *send;
    corral_done_fn *answer;
    void *arg;
    bool in_session; /* stop retrying when the client's state becomes LOST */
    /* Waits for the next change of the state while an attempt is held back. */
    struct corral_listener *listener;
    bool started; /* an attempt has been sent, rejected or held back */
    int tries;
    int refused; /* the error with which the client rejected the request */
    struct reason *reason; /* the reason for that error */
    uint64_t expirations;  /* client_expirations() when the request began */

    /* The remaining fields describe a write. writer is NULL for a read, and is
     * valid only until the request is stopped. */
    struct retry_writer *writer;
    retry_write_fn *write_answer;
    enum write_policy policy;
    bool reply_lost; /* a failed attempt may have been applied */
    bool warned;     /* the lack of space has been logged */
};

static void send_attempt(void *arg);

static struct retry *create_retry(struct corral *client, retry_send_fn *send_fn,
                                  corral_done_fn *answer, void *arg)
{
    struct retry *retry = MEM_NEW(struct retry);

    retry->client = client;
    retry->slot = &retry->own;
    retry->send = send_fn;
    retry->answer = answer;
    retry->arg = arg;
    retry->expirations = client_expirations(client);
    return retry;
}

static void set_owner(struct retry *retry, struct retry **slot,
                      struct recipe *recipe)
{
    CHECK(*slot == NULL);
    *slot = retry;
    retry->slot = slot;
    retry->recipe = recipe == NULL ? NULL : recipe_ref(recipe);
}

void retry_start(struct retry **slot, struct recipe *recipe,
                 retry_send_fn *send_fn, corral_done_fn *answer, void *arg)
{
    struct retry *retry = create_retry(recipe->client, send_fn, answer, arg);

    set_owner(retry, slot, recipe);
    send_attempt(retry);
}

void retry_start_detached(struct corral *client, retry_send_fn *send_fn,
                          corral_done_fn *answer, void *arg)
{
    send_attempt(create_retry(client, send_fn, answer, arg));
}

void retry_until_session_lost(struct corral *client, retry_send_fn *send_fn,
                              corral_done_fn *answer, void *arg)
{
    struct retry *retry = create_retry(client, send_fn, answer, arg);

    retry->in_session = true;
    send_attempt(retry);
}

void retry_write(struct retry_writer *writer, enum write_policy policy,
                 retry_send_fn *send_fn, retry_write_fn *answer, void *arg)
{
    struct retry *retry = create_retry(writer->client, send_fn, NULL, arg);

    set_owner(retry, &writer->pending, writer->recipe);
    retry->in_session = writer->until_lost;
    retry->writer = writer;
    retry->write_answer = answer;
    retry->policy = policy;
    retry->tries = writer->interruptions;
    writer->in_doubt = false;
    send_attempt(retry);
}

int retry_write_pipelined(enum write_policy policy, retry_send_fn *send_fn,
                          corral_done_fn *done, void *arg)
{
    bool was_exempt = lost_locks_set_exempt(true);
    int code;

    client_pin_requests(policy == WRITE_VERIFIED ? PIN_RETRIED : PIN_NONE);
    code = send_fn(arg, done, arg);
    client_pin_requests(PIN_NONE);
    (void)lost_locks_set_exempt(was_exempt);
    return code;
}

void retry_stop(struct retry **slot)
{
    if (*slot != NULL) {
        (*slot)->slot = NULL;
        *slot = NULL;
    }
}

/* Returns true if the connection was repeatedly lost during this request, and
 * the request probably exceeds the server's size limit. Apache ZooKeeper
 * servers close the connection when a request exceeds jute.maxbuffer.
 * reason_cause() distinguishes such a connection loss from others. */
static bool is_request_too_large(const struct retry *retry, int code)
{
    return code == CORRAL_CONNECTION_LOSS &&
           reason_cause() == REASON_POSSIBLY_OVERSIZED &&
           retry->tries + 1 >= RETRY_OVERSIZE_LIMIT;
}

static bool session_was_replaced(const struct retry *retry)
{
    return retry->expirations != client_expirations(retry->client);
}

static bool must_give_up(const struct retry *retry)
{
    return retry->in_session && (corral_time_left_ms(retry->client) <= 0 ||
                                 session_was_replaced(retry));
}

/* Calls the callback unless the request has been stopped, and frees retry. */
static void finish(struct retry *retry, bool interrupted,
                   const struct corral_result *result)
{
    struct recipe *recipe = retry->recipe;

    if (retry->slot != NULL) {
        enum write_outcome final =
            retry->reply_lost ? WRITE_UNCERTAIN : WRITE_CERTAIN;

        *retry->slot = NULL;
        if (retry->writer != NULL) {
            retry->writer->interruptions =
                interrupted ? retry->writer->interruptions + 1 : 0;
            retry->write_answer(
                retry->arg, interrupted ? WRITE_INTERRUPTED : final, result);
        } else {
            retry->answer(retry->arg, result);
        }
    }
    mem_free(retry);
    if (recipe != NULL) {
        recipe_unref(recipe);
    }
}

static void report_interruption(void *retry)
{
    bool gives_up = must_give_up(retry);

    reason_set(gives_up ? REASON_NO_SERVER : "");
    finish(retry, !gives_up,
           &(struct corral_result){.code = CORRAL_CONNECTION_LOSS});
}

/* Returns true if a submitted write that failed with code may have been
 * applied. */
static bool leaves_doubt(int code)
{
    return code == CORRAL_CONNECTION_LOSS || code == CORRAL_OPERATION_TIMEOUT ||
           code == CORRAL_SESSION_MOVED || code == CORRAL_CLOSING;
}

/* Returns true if the write must wait for free space, and logs that once. */
static bool waits_for_space(struct retry *retry, int code)
{
    bool waits =
        code == CORRAL_QUOTA_EXCEEDED && retry->writer->waits_for_space;

    if (waits && !retry->warned) {
        retry->warned = true;
        client_warn(retry->client, "waiting to re-create", "a recipe's znode",
                    code);
    }
    return waits;
}

static void on_reply(void *arg, const struct corral_result *result)
{
    struct retry *retry = arg;
    bool may_resend = true, transient = recipe_may_retry(result->code);

    if (retry->slot != NULL && retry->writer != NULL) {
        transient |= waits_for_space(retry, result->code);
        retry->reply_lost |=
            retry->refused == CORRAL_OK && leaves_doubt(result->code);
        retry->writer->in_doubt = retry->reply_lost;
        may_resend = !session_was_replaced(retry) &&
                     (retry->policy == WRITE_REPEATABLE ||
                      (retry->policy == WRITE_ONCE && !retry->reply_lost));
    }
    if (retry->slot != NULL && transient &&
        !is_request_too_large(retry, result->code) && !must_give_up(retry)) {
        /* A closed client discards delayed functions. */
        bool closed = corral_state(retry->client) == CORRAL_STATE_CLOSED;

        corral_post(retry->client,
                    closed ? 0 : recipe_backoff_ms(retry->tries++),
                    may_resend ? send_attempt : report_interruption, retry);
    } else {
        finish(retry, false, result);
    }
}

static void on_send_rejected(void *arg)
{
    struct retry *retry = arg;
    struct corral_result result = {.code = retry->refused};

    reason_restore(retry->reason);
    mem_free(retry->reason);
    if (result.code == CORRAL_LOST && retry->reply_lost) {
        /* CORRAL_LOST would tell the caller that nothing was applied. */
        result.code = CORRAL_CONNECTION_LOSS;
        finish(retry, false, &result);
    } else {
        on_reply(retry, &result);
    }
}

static void on_state_changed(void *arg, const struct corral_event *event)
{
    struct retry *retry = arg;

    (void)event;
    corral_unlisten(retry->client, retry->listener);
    send_attempt(retry);
}

static int send_write(struct retry *retry)
{
    bool pinned = retry->policy == WRITE_VERIFIED, was_exempt;
    int code = result_code_for_state(corral_state(retry->client));

    if (pinned && code == CORRAL_OK && !client_is_connected(retry->client)) {
        reason_set("");
        return CORRAL_CONNECTION_LOSS;
    }
    was_exempt = lost_locks_set_exempt(!retry->writer->for_application);
    client_pin_requests(pinned ? PIN_RETRIED : PIN_NONE);
    code = retry->send(retry->arg, on_reply, retry);
    client_pin_requests(PIN_NONE);
    (void)lost_locks_set_exempt(was_exempt);
    retry->writer->in_doubt |= code == CORRAL_OK;
    return code;
}

static void send_attempt(void *arg)
{
    struct retry *retry = arg;
    enum corral_state state = corral_state(retry->client);
    int pause_ms = !retry->started && state == CORRAL_STATE_LOST
                       ? RECIPE_LOST_PAUSE_MS
                       : 0;

    retry->started = true;
    /* Hold the attempt back while the client is disconnected. A queued request
     * would wait beyond the LOST state, and cannot be withdrawn. */
    if (retry->in_session && state == CORRAL_STATE_CONNECTING &&
        retry->policy != WRITE_VERIFIED &&
        client_will_report_lost(retry->client)) {
        retry->listener = corral_listen(retry->client, on_state_changed, retry);
        return;
    }
    if (retry->slot == NULL) {
        retry->refused = CORRAL_CLOSING;
    } else if (retry->in_session && state == CORRAL_STATE_LOST) {
        reason_set(REASON_NO_SERVER);
        retry->refused = CORRAL_CONNECTION_LOSS;
    } else if (session_was_replaced(retry) &&
               (retry->in_session || retry->writer != NULL)) {
        reason_set(REASON_EXPIRED);
        retry->refused = CORRAL_CONNECTION_LOSS;
    } else if (retry->writer != NULL) {
        retry->refused = send_write(retry);
    } else {
        retry->refused = retry->send(retry->arg, on_reply, retry);
    }
    if (retry->refused != CORRAL_OK) {
        /* Count the rejected send as an attempt if it was the first, so that
         * the next attempt waits for a backoff instead of running
         * immediately. */
        retry->tries += retry->tries == 0;
        retry->reason = MEM_NEW(struct reason);
        *retry->reason = reason_save();
        corral_post(retry->client, pause_ms, on_send_rejected, retry);
    }
}

/* ---- calls that have no recipe handle ------------------------------------ */

int path_call_send_read(void *call, corral_done_fn *done, void *done_arg)
{
    const struct path_call *read = call;

    return recipe_send_read(read->client, read->kind, read->path, NULL, done,
                            done_arg);
}

int path_call_start(const struct path_call *call, size_t size,
                    retry_send_fn *send_fn, corral_done_fn *answer)
{
    int code = recipe_check_client_path(call->client, call->path);

    if (code == CORRAL_OK) {
        size_t path_size = strlen(call->path) + 1;
        struct path_call *copy = mem_alloc(size + path_size);
        struct retry *retry = create_retry(call->client, send_fn, answer, copy);

        memcpy(copy, call, size);
        copy->path = memcpy((char *)copy + size, call->path, path_size);
        retry->in_session = true;
        corral_post(call->client, 0, send_attempt, retry);
    }
    return code;
}
