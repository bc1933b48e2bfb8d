/* What really happened: the whole tree after each committed transaction, and
 * who may read what of it. It shares no code with history/. */
#ifndef CORRAL_TESTS_SIM_PAST_H
#define CORRAL_TESTS_SIM_PAST_H

#include "base/map.h"
#include "proto/history.h"
#include "proto/txn.h"
#include "proto/zxid.h"

struct tree;

/* One state of a node. */
struct was {
    struct slice path, data;
    const struct zk_acl *acl;
    size_t acl_count;
    struct zk_stat stat;
    uint64_t owner, sequence;
};

struct happening {
    enum zk_history_kind kind;
    struct slice path;
    struct slice data;          /* of CREATED and SET */
    const struct was *with_acl; /* of ACL_SET; only the ACL is set */
};

/* A transaction, and the tree after it. */
struct moment {
    zxid_t zxid;
    int64_t time_ms;
    bool is_txn; /* false: the empty tree, or a restored one */
    bool is_multi;
    bool raises_counter; /* A raised counter is not among the changes. */
    uint64_t session_id;
    struct slice who; /* ptr NULL: nobody */
    zxid_t who_zxid;  /* the transaction that said it */
    const struct happening *changes;
    size_t changes_count;
    const struct was **nodes; /* parents first, names by their bytes */
    size_t nodes_count;
};

struct identity_of {
    const char *name;
    struct zk_auth auth[2];
    bool administers;
};

struct past {
    struct arena *arena, *scratch;
    struct tree *tree;
    struct moment *moments; /* the first one is the empty tree */
    size_t count, capacity;
    struct map sessions;
};

void past_init(struct past *past);
void past_finish(struct past *past);
void past_apply(struct past *past, zxid_t zxid, const struct txn *txn);
/* Takes the tree. */
void past_replace(struct past *past, zxid_t zxid, struct tree *tree);

/* The last moment up to this zxid. Valid until the next is added. */
const struct moment *past_at(const struct past *past, zxid_t zxid);
const struct was *past_find(const struct moment *moment, struct slice path);
/* Would a get have been answered? */
bool past_may_get(const struct moment *moment, struct slice path,
                  const struct identity_of *identity);
/* Would gets and lists have led from top to the node? */
bool past_may_walk(const struct moment *moment, struct slice top,
                   struct slice path, const struct identity_of *identity);
/* The history's rule for a node of an earlier moment, when it is asked now. */
enum past_right {
    PAST_HIDDEN,
    PAST_EITHER, /* other nodes have had its path since, with other ACLs */
    PAST_SHOWN
};
enum past_right past_right(const struct moment *then, const struct moment *now,
                           struct slice top, struct slice path,
                           const struct identity_of *identity);

/* Returns true for the usage of a quota, which no transaction records. */
bool past_is_computed(struct slice path);

#endif
