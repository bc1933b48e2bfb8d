/* The storage of the reference model, for model.c, model_apply.c and
 * model_tree.c. */
#ifndef CORRAL_TESTS_SIM_MODEL_INTERNAL_H
#define CORRAL_TESTS_SIM_MODEL_INTERNAL_H

#include "base/buf.h"
#include "base/list.h"
#include "base/map.h"
#include "tests/sim/model.h"
#include "tests/sim/model_quota.h"

struct model_node {
    struct model_path base;
    struct map_link link;
    struct model_node *parent;
    /* The existing children, and the deleted children with the most recent
     * deletion first. */
    struct list children, deleted;
    struct list in_parent, in_expirable;
    struct model_state *states; /* oldest first, and at most one per zxid */
    size_t count, capacity;
    size_t ephemeral_index; /* in the owner's list of ephemeral znodes */
    /* The number in the last sequential name below this znode, plus 1. */
    uint64_t sequence_seen;
};

struct model_owner {
    struct map_link link;
    struct model_session session;
    size_t ephemerals_capacity;
};

struct model {
    struct arena *arena; /* owns everything that has a fixed size */
    struct map nodes, owners, acls;
    struct model_node *root, *fences;
    struct list expirable; /* the existing container and TTL znodes */
    const struct model_acl *open_acl;
    struct model_txn *txns;
    size_t txns_count, txns_capacity, open_count;
    zxid_t zxid, acl_changed;
    /* The events of the transaction that is being applied. */
    struct model_event *events;
    size_t events_count, events_capacity;
    struct {
        void (*call)(void *context, zxid_t zxid, const struct txn *txn);
        void *context;
    } listeners[2];
    size_t listeners_count;
    struct model_quotas quotas;
    struct buf scratch;
    char wrong[400];
};

/* All changes take effect at model->zxid. */

struct model_node *model_find_node(const struct model *model,
                                   struct slice path);
struct model_owner *model_find_owner(const struct model *model, uint64_t id);
/* Returns the latest state. node may be NULL. */
const struct model_state *model_latest(const struct model_node *node);
/* Returns the latest state for modification. */
struct model_state *model_change(struct model *model, struct model_node *node);
/* Creates a znode with an empty value and an open ACL. The parent must exist.
 * This function and model_delete_node() do not set the parent's pzxid. */
struct model_node *model_create_node(struct model *model, struct slice path,
                                     uint64_t owner);
void model_delete_node(struct model *model, struct model_node *node);
void model_set_value(struct model *model, struct model_node *node,
                     struct slice value);
const struct model_acl *model_intern_acl(struct model *model,
                                         const struct zk_acl *entries,
                                         size_t count);
/* Records the transaction with its events, and calls the listeners. */
void model_end_txn(struct model *model, const struct txn *txn);
/* Formats a message into model->wrong, and returns it. */
const char *model_wrong(struct model *model, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
