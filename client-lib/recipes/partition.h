/* Shares of a job, spread over the members that are alive.
 *
 *     PATH/members/ID__lock__N   a member, ephemeral: the oldest has the
 *                                smallest number
 *     PATH/shares/NAME           a share that is held, ephemeral
 *
 * Each member lists the members and computes its number of shares
 * (partition_plan.h). If it has more, it asks its user to give some up; if it
 * has fewer, it takes free ones. No member decides for another, and only one
 * can create a share's node. Its data is first the id of the attempt, which
 * identifies it if the answer is lost, then the holder's data.
 *
 * partition.c has the members and their numbers of shares, partition_share.c
 * the life of one share. All but what is marked is the client's thread's. */
#ifndef CORRAL_RECIPES_PARTITION_H
#define CORRAL_RECIPES_PARTITION_H

#include "base/map.h"
#include "client-lib/recipes/retry.h"

enum share_step {
    SHARE_NONE,     /* not ours */
    SHARE_MAKING,   /* its node is being created */
    SHARE_CHECKING, /* the node exists: reads whether it is ours */
    SHARE_WATCHING, /* it is ours: sets the watch */
    SHARE_HELD,
    SHARE_ASKED,   /* held, until the user gives it up */
    SHARE_REMOVING /* given up: its node is being deleted */
};

struct share {
    struct map_link link; /* its key is name */
    struct corral_partition *partition;
    char *name, *path;
    enum share_step step;
    char id[RECIPE_ID_SIZE]; /* of the attempt to take it */
    int tries;               /* to create its node */
    bool listed;             /* it was held when the shares were listed */
    uint64_t turn; /* order of taking: the newest share is given up first */
    struct recipe_watch *watch;
    struct retry *request; /* of the step, or the set of the holder's data */
    int64_t czxid;         /* of the node that we made; 0: not known */
    corral_code_fn *given;
    void *given_arg;
    /* Under the lock. */
    int64_t token; /* 0: not held */
    bool asked;
};

struct corral_partition {
    struct recipe recipe;
    char *members_path, *shares_path;
    struct share *shares; /* in the user's order */
    struct map names;     /* of the shares */
    size_t count;
    struct corral_result *contents; /* of our nodes */
    corral_share_fn *changed;
    corral_code_fn *ended;
    void *arg;

    bool failed;                  /* ended was called */
    struct recipe_node *node;     /* the member's */
    struct recipe_watch *members; /* the members */
    size_t before;                /* members that joined before us */
    bool placed;                  /* quota is known */
    size_t quota, have;           /* shares from MAKING to HELD */
    struct recipe_watch *taken; /* lists the held shares, while we want more */
    struct retry *making;       /* creates the parent of the shares */
    bool taken_known;
    uint64_t turns;
};

/* Asks for shares back, or takes some. The user may be called, and may leave in
 * that: look at recipe.ended. */
void partition_balance(struct corral_partition *partition);
/* Reads which shares are held. Their parent may be missing: creates it. */
void partition_read_taken(struct corral_partition *partition);
/* Ends the partition. */
void partition_fail(struct corral_partition *partition, int code);

/* In partition_share.c. */
void share_take(struct share *share);
/* To the user: finish with it. */
void share_ask(struct share *share);
/* The user has finished with the share, or never had it. sure: see
 * owned_remove(). */
void share_remove(struct share *share, bool sure);
/* Marks the partition as lost, and removes its znode if the znode still exists.
 * cause has the same meaning as in recipe_lost(). */
void share_lose(struct share *share, int cause);
/* Gives up the attempt to take a share. */
void share_drop(struct share *share);
/* The partition has ended: the user is not called. */
void share_end(struct share *share);

#endif
