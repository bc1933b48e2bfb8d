/* Retries a recipe's request, with backoff, for as long as it fails with a
 * transient error. Unless stated otherwise, these functions must be called on
 * the client's thread. */
#ifndef CORRAL_RECIPES_RETRY_H
#define CORRAL_RECIPES_RETRY_H

#include "client-lib/recipes/common/common.h"

/* The number of connection losses after which a large request is assumed to
 * exceed the server's size limit. */
enum { RETRY_OVERSIZE_LIMIT = 3 };

struct retry;

/* Sends one attempt of a request. Must pass done and done_arg to the client
 * function, and return that function's result. It is called for every attempt,
 * so it can send up-to-date data. */
typedef int retry_send_fn(void *arg, corral_done_fn *done, void *done_arg);

/* Sends a read, and retries it while recipe_may_retry() is true for its
 * result. answer is called once, asynchronously, with the final result. That
 * result is CONNECTION_LOSS only if the request appears to exceed the server's
 * size limit, which corral_reason() then explains.
 *
 * *slot must be NULL. Until answer is called, *slot points to the request, and
 * the request holds a reference to the recipe. *slot is then reset to NULL. */
void retry_start(struct retry **slot, struct recipe *recipe,
                 retry_send_fn *send, corral_done_fn *answer, void *arg);

/* Like retry_start(), for a request that belongs to no recipe. The request
 * cannot be stopped, so arg must remain valid until answer is called. */
void retry_start_detached(struct corral *client, retry_send_fn *send,
                          corral_done_fn *answer, void *arg);

/* Like retry_start_detached(), but gives up once the client's state becomes
 * LOST, or after RECIPE_LOST_PAUSE_MS if the state is already LOST. answer then
 * receives CONNECTION_LOSS or the error of the last attempt, and the request is
 * never sent again. */
void retry_until_session_lost(struct corral *client, retry_send_fn *send,
                              corral_done_fn *answer, void *arg);

/* The common header of a call that has no recipe handle. It must be the first
 * member of the call's struct. */
struct path_call {
    struct corral *client;
    const char *path;
    enum recipe_watch_kind
        kind; /* the request that path_call_send_read() sends */
};

/* Reads the path of a struct path_call. This function is a retry_send_fn. */
int path_call_send_read(void *call, corral_done_fn *done, void *done_arg);

/* Copies size bytes of call, along with its path, and sends the call's first
 * request like retry_until_session_lost(). answer receives the copy, which must
 * be freed with a single mem_free(). Returns the result of
 * recipe_check_client_path(), and sends nothing unless that is OK. May be
 * called on any thread. */
int path_call_start(const struct path_call *call, size_t size,
                    retry_send_fn *send, corral_done_fn *answer);

/* Stops the request in *slot, if there is one. The request is not resent and
 * its callback is not called, but the servers may still execute it. */
void retry_stop(struct retry **slot);

/* ---- writes -------------------------------------------------------------- */

/* Determines what happens to a write after a transient error. No write is ever
 * resent in a later session than the session in which it was started. */
enum write_policy {
    /* The write is resent. Use this policy if a unique name or a version
     * exposes a repetition, or if a repetition is harmless. */
    WRITE_REPEATABLE,
    /* The write can move to another server with the session, which applies it
     * exactly once, but is not resent after a lost reply. Use this policy if
     * the recipe must search for the effect of the write, such as a sequential
     * znode. */
    WRITE_ONCE,
    /* The write is sent only on the current connection. Use this policy if the
     * write relies on a read, which must be from the same connection. */
    WRITE_VERIFIED
};

enum write_outcome {
    WRITE_CERTAIN, /* the result is final, and describes the only effect */
    /* The result is final, but an unanswered attempt may have been applied. */
    WRITE_UNCERTAIN,
    /* The write will not be resent, because of the policy or because the
     * session has expired. The recipe must verify its state again. The callback
     * has already been delayed by a backoff. */
    WRITE_INTERRUPTED
};

typedef void retry_write_fn(void *arg, enum write_outcome outcome,
                            const struct corral_result *result);

/* Tracks a sequence of writes, of which at most one is pending. The owner sets
 * the first five fields, zeroes the others, and afterward only reads them. */
struct retry_writer {
    struct corral *client;
    struct recipe *recipe; /* referenced by a pending write; may be NULL */
    /* If true, the write gives up like retry_until_session_lost(), with the
     * outcome WRITE_CERTAIN if nothing was applied or else WRITE_UNCERTAIN. */
    bool until_lost;
    /* If true, QUOTA_EXCEEDED is a transient error. Recipes set this field to
     * restore their znodes after a renewal, and may clear it at any time. */
    bool waits_for_space;
    /* If true, the write changes the application's data, so it fails with
     * CORRAL_LOST while a lock is gone (lost_locks.h). It fails with
     * CONNECTION_LOSS instead if an earlier attempt may have been applied. */
    bool for_application;

    struct retry *pending; /* pass its address to retry_stop() */
    /* True if an attempt of the latest write was submitted and has no reply, so
     * that it may have been applied. Remains valid after retry_stop(). */
    bool in_doubt;
    int interruptions; /* the number of consecutive interrupted writes */
};

/* Sends a write according to policy, and calls answer once, asynchronously.
 * `send` must use the ordinary functions of corral.h. The writer must have no
 * pending write, and must remain valid until answer or retry_stop() is called.
 * As with retry_start(), an oversized request fails with CONNECTION_LOSS. */
void retry_write(struct retry_writer *writer, enum write_policy policy,
                 retry_send_fn *send, retry_write_fn *answer, void *arg);

/* Sends a single attempt of a write, for a recipe that pipelines many writes
 * and needs their replies in order. Returns the result of `send`, and passes
 * arg to both functions. After a transient error, the recipe must verify its
 * state and check client_expirations() before it writes again. The write is
 * exempt from the rule of lost_locks.h. */
int retry_write_pipelined(enum write_policy policy, retry_send_fn *send,
                          corral_done_fn *done, void *arg);

#endif
