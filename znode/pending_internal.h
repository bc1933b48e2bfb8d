/* The records behind pending.h, for pending*.c only. */
#ifndef CORRAL_ZNODE_PENDING_INTERNAL_H
#define CORRAL_ZNODE_PENDING_INTERNAL_H

#include "znode/pending.h"

struct pending_acl {
    size_t refs, count;
    size_t stored_bytes;   /* see acl_stored_bytes() */
    struct zk_acl items[]; /* followed by their bytes */
};

/* A session that has ephemerals among the entries, or is closing. */
struct pending_owner {
    struct map_link link; /* its key is the session id */
    struct list entries;  /* its existing ephemerals */
    size_t changes;       /* changes in the queue that refer to it */
    /* Difference to the number of ephemerals in the tree. */
    int64_t count_change;
    /* The rest is used while the session is closing. */
    struct list closing; /* in pending.closing; an empty list: not closing */
    zxid_t zxid;
    uint64_t in_tree;
    /* Parents of ephemerals that got an entry after the close was proposed: the
     * close takes one child from each. */
    struct pending_entry **parents;
    size_t parents_count, parents_capacity;
};

struct pending_entry {
    struct map_link link;
    struct list queue;           /* an empty list: created in this savepoint */
    struct list owned;           /* in owner's list */
    struct pending_owner *owner; /* set for an existing ephemeral, else NULL */
    zxid_t zxid;
    uint64_t savepoint;    /* the last savepoint that saved it for an undo */
    uint64_t rewritten_in; /* the last savepoint that counted its ACL */
    int64_t children_change;
    bool exists;
    /* A queued change, or the close, subtracts the tree's node at this path
     * from its parent's number of children. */
    bool detached;
    struct pending_view view;
    uint8_t path[];
};

struct pending_change {
    zxid_t zxid;
    struct pending_entry *parent;
    struct pending_owner *owner; /* NULL: not an ephemeral */
    int64_t change;              /* +1, -1, or several of one txn */
};

struct pending_undo {
    struct pending_entry *entry;
    bool made; /* created in this savepoint, and removed by its undo */
    bool exists, detached;
    struct pending_view view; /* holds a reference to its acl */
    /* The close that added this parent to its list. */
    struct pending_owner *closing_owner;
};

static inline struct pending_owner *
pending_owner_find(const struct pending *pending, uint64_t session_id)
{
    struct map_link *link = map_find_number(&pending->owners, session_id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct pending_owner, link);
}

static inline bool pending_owner_closes(const struct pending_owner *owner)
{
    return !list_empty(&owner->closing);
}

struct pending_owner *pending_owner_get(struct pending *pending,
                                        uint64_t session_id);
/* Frees the owner if no entry or change refers to it. */
void pending_owner_release(struct pending *pending,
                           struct pending_owner *owner);

/* Moves the entry to its owner's list, according to exists and view. */
void pending_set_owner(struct pending *pending, struct pending_entry *entry);
void pending_acl_unref(struct pending_acl *acl); /* acl may be NULL */

#endif
