/* Internal interface of the lock handle (struct corral_claim in recipes.h).
 * claim.c runs the state machine on the client's thread. claim_api.c implements
 * the public functions, which may be called on any thread and forward their
 * work to the state machine. */
#ifndef CORRAL_RECIPES_CLAIM_H
#define CORRAL_RECIPES_CLAIM_H

#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/common/settled.h"
#include "client-lib/recipes/lock/claim_queue.h"

/* The data that is written to a holder's znode to request that it release the
 * lock. Curator uses the same value. */
#define CLAIM_REVOKE "__REVOKE__"

/* The maximum number of znodes that represent one contender: the main znode or
 * the lease, followed by the companion of a pair (see claim_queue.h). */
enum { CLAIM_ZNODES_MAX = 2 };

/* The states of a lock handle. claim.c documents the transitions. */
enum claim_state {
    CLAIM_IDLE,
    CLAIM_RECOVERING,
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
    bool blocking; /* corral_interrupt() applies to this acquire call */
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
    /* True if an acquire call has replaced a lost lock whose loss the state
     * machine has yet to report. */
    bool loss_unreported;
    /* True from an acquisition until the application releases, destroys or
     * reacquires the lock, even if the lock is lost in the meantime. */
    bool unreleased;
    bool rejects_writes; /* `lost` is in the client's list */
    struct lost_lock lost;
    char *paths[CLAIM_ZNODES_MAX]; /* the contender's znodes, or NULL */
    struct list writes; /* the pending guarded multis (struct claim_write) */
};

/* The callback of a guarded multi, which must not outlive the lock handle. */
struct claim_write {
    struct list link;
    struct corral_claim *claim; /* NULL unless the write is in the list */
    bool canceled;              /* done has received CORRAL_CLOSING */
    corral_done_fn *done;
    void *arg;
};

/* Tracks one of the znodes that represent a contender. */
struct claim_znode {
    struct corral_claim *claim;
    const char *path; /* the entry in claim_shared.paths; NULL if unused */
    /* `watch` reports the deletion of the znode, and `revoke` reads the znode's
     * data after a write. */
    struct recipe_watch *watch, *revoke;
    bool seen;       /* the znode has been read at least once */
    int32_t version; /* the last known data version */
};

struct corral_claim {
    struct recipe recipe;
    enum corral_claim_kind kind;
    enum corral_layout layout;
    int leases;
    char *path;       /* the path that the application specified */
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
    bool requeued; /* the acquire call has lost a position in the queue */
    struct recipe_timer timer;
    /* Runs while an acquire call waits for the client to recover from LOST. */
    struct recipe_timer recovery;
    /* The znode of a lost lock, and the watches that report its deletion. See
     * claim_loss.c. */
    struct recipe_node *lost_node;
    struct recipe_watch *lost_watches[CLAIM_ZNODES_MAX];
    struct retry *lock_wait; /* the pending query of lock_wait.h, or NULL */
    struct recipe_node *queue_node, *lease;
    struct claim_znode own[CLAIM_ZNODES_MAX];
    /* `queue_watch` lists the wait queue, and then watches the predecessor or
     * the leases. `size` reads kazoo's lease limit. */
    struct recipe_watch *queue_watch, *size;
    /* Watches a semaphore's leases while an acquire call with wait_ms 0 is in
     * the wait queue. */
    struct recipe_watch *vacancy;
    /* Watches the predecessor's data to recognize a handover (see
     * long_queue.h). */
    struct recipe_watch *handover;
    bool contended;  /* this acquisition has seen another contender */
    bool long_queue; /* the wait queue was long when it was last examined */
    /* The stat of queue_path when the contender joined a long wait queue. */
    struct corral_stat queue_stat;
    int guesses; /* the number of predecessor names that remain to be tried */
    /* True if a predecessor's znode was unreadable, which rules out the watches
     * that a handover needs. */
    bool handover_denied;
    bool first;    /* no contender that this one must wait for remains */
    int64_t czxid; /* the czxid of the contender's znode, or 0 if unknown */
    /* True if another client has requested revocation. CORRAL_REVOKED is
     * reported once the lock is held. */
    bool revoked;
    bool path_probed; /* see claim_probe_for_semaphore() */
    bool size_missing;
    /* The mzxid of the semaphore's znode when its lease limit last matched, or
     * 0. size_differs is true if the limit did not match at first. */
    int64_t size_mzxid;
    bool size_differs;
    bool size_verified; /* the limit was read again at the front of the queue */
    /* The state of claim_verify_lease_limit(). */
    struct retry *size_read;
    corral_code_fn *size_done;
    long stored_size;
    struct corral_stat size_stat;
    struct retry_writer size_writer; /* stores kazoo's lease limit */
    int removing; /* the number of znode deletions in progress */
    /* A waitable result that is BUSY until all of the lock's znode deletions
     * have completed, or until the client's state is LOST. */
    struct settled removed;
};

/* ---- claim_inputs.c ------------------------------------------------------ */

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

/* ---- claim.c ------------------------------------------------------------- */

/* Returns true if an acquire call is pending. */
bool claim_is_acquiring(const struct corral_claim *claim);

/* Returns true if an acquire call is pending that must not fail with LOST. */
bool claim_waits_through_loss(const struct corral_claim *claim);

/* Joins the wait queue, or first waits for the client to recover from LOST. */
void claim_start_joining(struct corral_claim *claim);

/* Releases the lock, or fails the pending acquire call with code. The caller
 * must not use the claim afterward. */
void claim_abandon(struct corral_claim *claim, int code);

/* Fails a pending acquire call when its wait_ms has elapsed. */
void claim_on_timeout(void *claim);

/* Fails an acquire call because the client's state has remained LOST. */
void claim_on_recovery_timeout(void *claim);

/* ---- claim_api.c --------------------------------------------------------- */

/* Copies the paths of the znodes that exist for as long as the handle holds the
 * lock, and returns the number of paths. Returns 0 if the lock is not held. The
 * paths are relative to the client's chroot, and the caller must free each path
 * with mem_free(). Thread-safe. */
size_t claim_copy_held_paths(const struct corral_claim *claim,
                             char *paths[CLAIM_ZNODES_MAX]);

/* ---- claim_publish.c ----------------------------------------------------- */

/* Marks the lock as free in the state that other threads see. Returns false if
 * the application has already released the lock. */
bool claim_publish_released(struct corral_claim *claim, int loss);

/* Marks the lock as held in the state that other threads see. Returns false if
 * the application has already called release, and that call is still queued. */
bool claim_publish_held(struct corral_claim *claim);

/* These functions start and stop rejecting the client's writes. The first has
 * no effect unless shared.unreleased is set, which the second clears. The
 * caller must hold the recipe's mutex, and may run on any thread. */
void claim_reject_writes_locked(struct corral_claim *claim);
void claim_acknowledge_locked(struct corral_claim *claim);

/* ---- claim_writes.c ------------------------------------------------------ */

/* Calls submit(), and adds the write, which the caller owns, if that succeeds.
 * Returns the result of submit(), or CLOSING if the handle is being destroyed.
 * Thread-safe. */
int claim_add_write(struct corral_claim *claim, struct claim_write *write,
                    int (*submit)(void *arg), void *arg);
/* Removes a write, unless it was never added or has been removed. */
void claim_remove_write(struct claim_write *write);

/* Removes the pending writes, and reports CORRAL_CLOSING to their callbacks. */
void claim_cancel_writes(struct corral_claim *claim);

/* ---- claim_remove.c ------------------------------------------------------ */

/* Returns true if handovers are worthwhile in the contender's wait queue. */
bool claim_uses_handovers(const struct corral_claim *claim);

/* Starts deleting a znode of the contender. Hands the lock over only if the
 * successor may conclude that all earlier contenders have left, which is not
 * the case for a reader or for a contender that is still waiting. */
void claim_delete_node(struct corral_claim *claim, struct recipe_node *node,
                       corral_code_fn *done);

/* Starts deleting the znode *node, if there is one. claim->removed stays BUSY
 * until the deletion completes. */
void claim_remove_node(struct corral_claim *claim, struct recipe_node **node);

/* Completes the pending release calls if the client's state is LOST. The
 * deletions continue in the background. */
void claim_fail_releases_if_lost(struct corral_claim *claim);

/* ---- claim_loss.c -------------------------------------------------------- */

/* Moves the znode of a lock that has just been lost to lost_node. cause is as
 * in recipe_set_lost_error(). */
void claim_keep_lost_node(struct corral_claim *claim, int cause);

/* Rejects the client's writes, unless the loss has been acknowledged. */
void claim_handle_lock_gone(struct corral_claim *claim, int cause);

/* Starts deleting lost_node, if there is one. */
void claim_remove_lost_node(struct corral_claim *claim);

/* Acknowledges any loss, because the handle or the client has ended. */
void claim_forget_loss(struct corral_claim *claim);

/* ---- claim_path.c -------------------------------------------------------- */

/* Returns true if the listing of a lock's wait queue has a child that could
 * belong to a semaphore, at most once for each acquisition. In that case, reads
 * the child and passes the claim and the result to done. */
bool claim_probe_for_semaphore(struct corral_claim *claim,
                               const struct corral_result *listing,
                               corral_done_fn *done);

/* Returns BAD_ARGUMENTS if the result of that read shows a held semaphore. */
int claim_check_probe(const struct corral_result *probe);

/* Returns BAD_ARGUMENTS if the listing of a semaphore's leases shows a lock. */
int claim_check_leases(const struct corral_result *listing);

/* ---- claim_limit.c ------------------------------------------------------- */

/* Examines the first read of the semaphore's znode, and sets size_missing.
 * Returns BAD_ARGUMENTS if other clients hold leases under a different limit.
 */
int claim_check_lease_limit(struct corral_claim *claim,
                            const struct corral_result *result);

/* Examines the stat in `leases`, which the first contender has just read.
 * Returns false if the limit is known to match. Otherwise, reads the limit
 * again, replaces it if the semaphore is an idle container, and then passes the
 * claim and the result to done. */
bool claim_verify_lease_limit(struct corral_claim *claim,
                              const struct corral_result *leases,
                              corral_code_fn *done);

/* Starts storing the number of leases, so that other clients can check it. */
void claim_store_lease_limit(struct corral_claim *claim);

/* ---- claim_names.c ------------------------------------------------------- */

/* Returns true if the contender has a pair of znodes (see claim_queue.h). */
bool claim_is_paired(const struct corral_claim *claim);

/* These functions start creating the contender's znode in the wait queue, or
 * the contender's lease, as recipe_node_create() does. The argument of done is
 * the claim. */
struct recipe_node *claim_create_queue_node(struct corral_claim *claim,
                                            corral_code_fn *done);
struct recipe_node *claim_create_lease_node(struct corral_claim *claim,
                                            corral_code_fn *done);

/* Returns the name that determines the contender's position in the queue. */
const char *claim_first_name(const struct corral_claim *claim);

/* Returns the name that the contender's predecessor would have in a long wait
 * queue if the predecessor used a shared ID. If paired is true, assumes that
 * the predecessor has a pair of znodes. The caller must free the result with
 * mem_free(). */
char *claim_guess_predecessor(const struct corral_claim *claim, bool paired);

#endif
