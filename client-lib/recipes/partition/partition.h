/* Internal interface of the partition recipe, which distributes the partitions
 * of a job over its live members. As in the public API, struct share is one
 * partition, and struct corral_partition is one member's handle.
 *
 *     PATH/members/ID__lock__N   an ephemeral znode for each member; the
 *                                oldest member has the smallest number
 *     PATH/shares/NAME           an ephemeral znode for each held partition
 *
 * Each member tracks the members and computes its own quota of partitions (see
 * partition_plan.h). If it holds too many, it requests that the application
 * release some. If it holds too few, it acquires free ones. There is no
 * coordinator: partitions are exclusive because only one member can create a
 * partition's znode. That znode initially contains a unique ID, which
 * identifies its creator if the reply is lost. The ID is then replaced with the
 * holder's data.
 *
 * partition.c tracks the members and the quota, and partition_share.c
 * implements the state machine of one partition. Unless stated otherwise,
 * everything here is used only on the client's thread. */
#ifndef CORRAL_RECIPES_PARTITION_H
#define CORRAL_RECIPES_PARTITION_H

#include "base/map.h"
#include "client-lib/recipes/common/child_watch.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/partition/partition_plan.h"

enum share_step {
    SHARE_NONE,     /* not held by this member */
    SHARE_CREATING, /* creating the partition's znode */
    SHARE_CHECKING, /* reading an existing znode to see who created it */
    SHARE_WATCHING, /* the znode was created, and its watch is being set */
    SHARE_HELD,
    SHARE_ASKED,   /* still held, but the application was asked to release it */
    SHARE_REMOVING /* released, and the znode is being deleted */
};

struct share {
    struct map_link link; /* entry in corral_partition.names, keyed by name */
    struct corral_partition *partition;
    char *name, *path;
    enum share_step step;
    char id[RECIPE_ID_SIZE]; /* identifies the current acquisition attempt */
    bool listed; /* held by some member according to the last listing */
    /* The order of acquisition. The newest partition is released first. */
    uint64_t acquire_order;
    struct recipe_watch *watch;
    struct retry_writer writer; /* creates the znode, and then sets its data */
    struct retry *request;      /* verifies the znode after a lost reply */
    int64_t czxid;    /* the czxid of the created znode, or 0 if unknown */
    bool reconnected; /* the client's state has changed during this attempt */
    corral_code_fn *given;
    void *given_arg;
    /* The following fields are protected by the recipe's mutex. */
    int64_t token; /* the fencing token, or 0 if the partition is not held */
    bool asked;
};

struct corral_partition {
    struct recipe recipe;
    char *members_path, *shares_path;
    struct share *shares; /* indexed by partition number */
    struct map names;     /* the partitions, by name */
    size_t count;
    struct corral_result *contents; /* the data and ACL for new znodes */
    corral_share_fn *changed;
    corral_code_fn *ended;
    void *arg;
    bool renewed; /* the member has outlived a session */

    bool failed;                 /* the membership has failed permanently */
    struct recipe_node *node;    /* this member's znode */
    struct child_watch *members; /* watches the list of members */
    struct partition_rank rank;
    bool quota_known; /* the quota has been computed */
    /* The number of partitions that this member should hold, and the number
     * that it holds or is acquiring (SHARE_CREATING to SHARE_HELD). */
    size_t quota, have;
    /* Watches the list of held partitions while this member is below its
     * quota. */
    struct recipe_watch *taken;
    /* the request that creates the parent znode PATH/shares */
    struct retry_writer making;
    bool taken_known;
    uint64_t acquire_count;
};

/* Acquires partitions, or requests their release, to reach the member's quota.
 * This may invoke the application's callback, which may leave the job, so check
 * recipe.ended afterward. */
void partition_rebalance(struct corral_partition *partition);

/* Starts watching which partitions are held, creating their parent znode if
 * necessary. */
void partition_watch_held_shares(struct corral_partition *partition);

/* Fails the membership permanently: removes the member, reports all held
 * partitions as lost, and calls the ended callback with code. */
void partition_fail(struct corral_partition *partition, int code);

/* Starts acquiring a partition by creating its znode. */
void share_acquire(struct share *share);

/* Requests that the application finish its work on a partition and release
 * it. */
void share_request_release(struct share *share);

/* Deletes the znode of a partition that the application has released or never
 * received. Unless sure is true, first verifies that the znode belongs to this
 * session. */
void share_remove(struct share *share, bool sure);

/* Marks the partition as lost, and removes its znode if the znode still exists.
 * cause is the error code that describes the loss (see
 * recipe_set_lost_error()). */
void share_mark_lost(struct share *share, int cause);

/* Completes the partition's pending corral_partition_give() call, if any. */
void share_complete_give(struct share *share, int code);

/* Cancels the acquisition of a partition, if one is in progress. */
void share_cancel_acquire(struct share *share);

/* Like share_cancel_acquire(), but deletes nothing, because the session has
 * expired. */
void share_forget_acquire(struct share *share);

/* Releases a partition when the member's handle is destroyed, without reporting
 * SHARE_LOST. */
void share_shutdown(struct share *share);

#endif
