/* A claim from the inside: see recipes.h. Between claim.c, which moves it, and
 * claim_api.c, where callers come from any thread. */
#ifndef CORRAL_RECIPES_CLAIM_H
#define CORRAL_RECIPES_CLAIM_H

#include "client-lib/recipes/settled.h"

/* The data that asks a node's owner to release; the same as Curator's. */
#define CLAIM_REVOKE "__REVOKE__"

/* See the table in claim.c. */
enum claim_state {
    CLAIM_IDLE,
    CLAIM_JOINING,
    CLAIM_LOOKING,
    CLAIM_COUNTING,
    CLAIM_LEASING,
    CLAIM_SETTLING,
    CLAIM_HELD
};

/* An acquire or a release. */
struct claim_ask {
    struct corral_claim *claim;
    uint64_t ticket; /* of the acquire that it belongs to */
    int wait_ms;
    corral_code_fn *done;
    void *arg;
};

/* What callers see: it changes in their calls, before the claim's own state.
 * Under recipe_lock. */
struct claim_shared {
    enum { CLAIM_FREE, CLAIM_ASKED, CLAIM_TAKEN } phase;
    uint64_t ticket; /* of the last acquire */
    int64_t token;   /* 0: not held */
    /* The cause of the last loss, for recipe_lost(), or OK if the lock was not
     * lost. */
    int loss;
    char *node; /* its name, or NULL */
};

struct corral_claim {
    struct recipe recipe;
    enum corral_claim_kind kind;
    enum corral_layout layout;
    int leases;
    char *line; /* where the line's nodes are */
    char *pool; /* where a semaphore's leases are; NULL: no semaphore */
    struct corral_result *contents; /* of our nodes */
    /* True if the caller supplied no data, in which case contents holds a
     * description of the owner. */
    bool default_data;
    corral_code_fn *changed;
    void *changed_arg;
    struct claim_shared shared;

    /* The rest is the client's thread's. */
    enum claim_state state;
    struct claim_ask ask;
    struct recipe_timer timer;
    struct recipe_node *place, *lease;
    /* Of our own node, of the line and then the node before us or the leases,
     * of the data of our node, of kazoo's number of leases. */
    struct recipe_watch *own, *line_watch, *revoke, *size;
    /* Watches the leases while a single attempt waits for its turn. */
    struct recipe_watch *vacancy;
    int64_t czxid;        /* of our node; 0: not known yet */
    int32_t version_seen; /* of our node's data */
    bool revoked;         /* report CORRAL_REVOKED once the claim is held */
    bool size_missing;
    int removing;           /* nodes of earlier tries and holds */
    struct settled removed; /* BUSY: not all of them are deleted */
};

/* Run by recipe_call_locked(); arg is a struct claim_ask, which they free. */
void claim_acquire_call(void *arg);
void claim_release_call(void *arg);
/* The session has timed out while the claim of this ticket was held. */
void claim_lost_call(void *arg);

extern const struct recipe_type claim_type;
void claim_timeout(void *claim);

#endif
