/* Internal interface of the lock handle (struct corral_claim in recipes.h).
 * claim.c runs the state machine on the client's thread. claim_api.c implements
 * the public functions, which may be called on any thread and forward their
 * work to the state machine. */
#ifndef CORRAL_RECIPES_CLAIM_H
#define CORRAL_RECIPES_CLAIM_H

#include "client-lib/recipes/settled.h"

/* The data that is written to a holder's znode to request that it release the
 * lock. Curator uses the same value. */
#define CLAIM_REVOKE "__REVOKE__"

/* The states of a lock handle. claim.c documents the transitions. */
enum claim_state {
    CLAIM_IDLE,
    CLAIM_JOINING,
    CLAIM_LOOKING,
    CLAIM_COUNTING,
    CLAIM_LEASING,
    CLAIM_SETTLING,
    CLAIM_HELD
};

/* An acquire, release or loss notification that is forwarded to the client's
 * thread. */
struct claim_request {
    struct corral_claim *claim;
    /* The value of claim_shared.ticket for the acquire call that this request
     * refers to. */
    uint64_t ticket;
    int wait_ms;
    corral_code_fn *done;
    void *arg;
};

/* The part of a lock's state that other threads can see, protected by
 * recipe_lock(). The public functions update it immediately, before the state
 * machine processes their request. */
struct claim_shared {
    enum { CLAIM_FREE, CLAIM_REQUESTED, CLAIM_TAKEN } phase;
    uint64_t ticket; /* incremented by each acquire call */
    int64_t token;   /* the fencing token, or 0 if the lock is not held */
    /* Why the lock was last lost, as an error code to pass to
     * recipe_set_lost_error(), or OK if the lock was not lost. */
    int loss;
    char *node; /* the name of the contender's znode, or NULL */
};

struct corral_claim {
    struct recipe recipe;
    enum corral_claim_kind kind;
    enum corral_layout layout;
    int leases;
    char *queue_path; /* the parent path of the znodes in the wait queue */
    char *lease_path; /* the parent path of a semaphore's leases, otherwise NULL
                       */
    struct corral_result *contents; /* the data and ACL for new znodes */
    /* True if the caller supplied no data, in which case contents holds a
     * description of the owner. */
    bool default_data;
    corral_code_fn *changed;
    void *changed_arg;
    bool ignores_revocation; /* changed is called only for a loss */
    struct claim_shared shared;

    /* The remaining fields are used only on the client's thread. */
    enum claim_state state;
    struct claim_request request;
    struct recipe_timer timer;
    struct recipe_node *queue_node, *lease;
    /* `own` watches the contender's znode. `queue_watch` lists the wait queue,
     * and then watches the predecessor or the leases. `revoke` reads the data
     * of the contender's znode, and `size` reads kazoo's lease limit. */
    struct recipe_watch *own, *queue_watch, *revoke, *size;
    /* Watches a semaphore's leases while an acquire call with wait_ms 0 is in
     * the wait queue. */
    struct recipe_watch *vacancy;
    /* In a long wait queue, watches the predecessor's data to recognize a
     * handover (see long_queue.h). */
    struct recipe_watch *handover;
    bool long_queue; /* the wait queue was long when it was last examined */
    /* True if a predecessor's znode was unreadable, which rules out the watches
     * that a handover needs. */
    bool handover_denied;
    bool first;    /* no contender that this one must wait for remains */
    int64_t czxid; /* the czxid of the contender's znode, or 0 if unknown */
    /* the last known data version of the contender's znode */
    int32_t version_seen;
    /* True if another client has requested revocation. CORRAL_REVOKED is
     * reported once the lock is held. */
    bool revoked;
    bool size_missing;
    int removing; /* the number of znode deletions in progress */
    /* A waitable result that is BUSY until all of the lock's znode deletions
     * have completed. */
    struct settled removed;
};

/* These functions process an acquire or release call on the client's thread.
 * They are scheduled with recipe_post_call_locked(). arg is a struct
 * claim_request, which they free. */
void claim_handle_acquire(void *arg);
void claim_handle_release(void *arg);

/* Reports the loss of a lock after another thread has noticed that the session
 * timed out. arg is a struct claim_request, whose ticket identifies the
 * acquisition. */
void claim_handle_session_loss(void *arg);

extern const struct recipe_type claim_type;

/* Fails a pending acquire call when its wait_ms has elapsed. */
void claim_on_timeout(void *claim);

#endif
