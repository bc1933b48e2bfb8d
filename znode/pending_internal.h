/* Internal data structures of pending.h. Only pending*.c may include this
 * file. */
#ifndef CORRAL_ZNODE_PENDING_INTERNAL_H
#define CORRAL_ZNODE_PENDING_INTERNAL_H

#include "znode/pending.h"

struct pending_acl {
    size_t refs, count;
    size_t stored_bytes;   /* the result of acl_stored_bytes() for the items */
    struct zk_acl items[]; /* followed in memory by the schemes and IDs */
};

/* A session that owns an ephemeral znode with a pending entry, or that is
 * closing. */
struct pending_owner {
    struct map_link link; /* keyed by session ID */
    struct list entries;  /* the entries of the session's ephemeral znodes */
    /* the number of elements of pending.changes that refer to this session */
    size_t changes;
    /* The pending change in the session's number of ephemeral znodes, relative
     * to the tree. */
    int64_t count_change;
    /* The remaining fields are used only while the session is closing. */
    /* The link in pending.closing. It is unlinked unless the session is
     * closing. */
    struct list closing;
    zxid_t zxid;
    uint64_t in_tree;
    /* The parents of the session's ephemeral znodes that got a pending entry
     * after the session close was proposed. Each parent's number of children is
     * reduced by one until the close is committed. */
    struct pending_entry **parents;
    size_t parents_count, parents_capacity;
};

struct pending_entry {
    struct map_link link;
    /* The link in pending.queue. It is unlinked if the current savepoint
     * created the entry. */
    struct list queue;
    struct list owned; /* the link in owner->entries */
    /* The entries of all children whose creation is in flight. The list may
     * also contain children that have been committed or deleted since. */
    struct list created;
    /* The link in the parent's `created` list. If the parent's entry is freed
     * first, the siblings remain linked only to one another. */
    struct list sibling;
    /* The owning session if the znode exists and is ephemeral, otherwise
     * NULL. */
    struct pending_owner *owner;
    zxid_t zxid;
    /* The last savepoint that saved this entry in the undo log. */
    uint64_t savepoint;
    /* The last savepoint that added this entry's ACL to rewritten_acl_bytes. */
    uint64_t rewritten_in;
    /* The pending changes in the number of children and in the total length of
     * their names, relative to the tree. */
    int64_t children_change, names_change;
    bool exists;
    /* True if the znode at this path in the committed tree has already been
     * subtracted from its parent's number of children, by a pending deletion or
     * session close. */
    bool detached;
    struct pending_view view;
    uint8_t path[];
};

struct pending_change {
    zxid_t zxid;
    struct pending_entry *parent;
    struct pending_owner *owner; /* NULL unless the child is ephemeral */
    /* The number of children added (or removed, if negative) by one
     * transaction. */
    int64_t change;
    int64_t names_change; /* the total length of their names, likewise */
};

struct pending_undo {
    struct pending_entry *entry;
    /* True if the current savepoint created the entry, so that an undo removes
     * it. */
    bool made;
    bool exists, detached;
    /* the saved state; holds a reference to its ACL */
    struct pending_view view;
    /* If not NULL, this record undoes the addition of entry to
     * closing_owner->parents. */
    struct pending_owner *closing_owner;
};

static inline struct pending_entry *
pending_entry_find(const struct pending *pending, struct slice path)
{
    struct map_link *link = map_find_bytes(&pending->entries, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct pending_entry, link);
}

static inline struct pending_owner *
pending_owner_find(const struct pending *pending, uint64_t session_id)
{
    struct map_link *link = map_find_number(&pending->owners, session_id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct pending_owner, link);
}

static inline bool pending_owner_is_closing(const struct pending_owner *owner)
{
    return !list_empty(&owner->closing);
}

struct pending_owner *pending_owner_get(struct pending *pending,
                                        uint64_t session_id);
/* Frees the owner unless it is closing or an entry or a queued delta refers to
 * it. */
void pending_owner_free_if_unused(struct pending *pending,
                                  struct pending_owner *owner);

/* Updates entry->owner from entry->exists and entry->view, and moves the entry
 * to that owner's list. */
void pending_set_owner(struct pending *pending, struct pending_entry *entry);
/* Releases a reference to acl, which may be NULL. */
void pending_acl_unref(struct pending_acl *acl);

#endif
