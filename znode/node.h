/* One znode: header, data and name in one block of memory, which never moves.
 *
 * header | place in a heap (container and TTL nodes) | room for data | name
 *
 * The room fits the data at creation (up to 1 KB). Data that do not fit are
 * allocated apart, and the room holds a pointer to them. */
#ifndef CORRAL_ZNODE_NODE_H
#define CORRAL_ZNODE_NODE_H

#include "base/hash_table.h"
#include "base/pool.h"
#include "proto/txn.h"
#include "znode/tree.h"

enum znode_flag {
    ZNODE_NULL = 1,         /* data is null, not empty */
    ZNODE_DATA_OUTSIDE = 2, /* data are allocated separately */
    ZNODE_BUILTIN = 4,      /* one of the four built-in nodes */
    ZNODE_FRESH = 8,        /* no record on disk yet */
    ZNODE_USAGE = 16,       /* zookeeper_stats of a quota */
    ZNODE_LIMITS = 32,      /* zookeeper_limits of a quota */
    ZNODE_COLLECT = 64,     /* container or TTL node, with a place in a heap */
    /* child_list.h tracks the length of its list of children. */
    ZNODE_LIST_COUNTED = 128,
    ZNODE_ACCOUNT = 256, /* the place of a quota's account: quota.h */
    /* While accounts are counted: an account in this subtree was counted. */
    ZNODE_COUNTED = 512,
    ZNODE_FENCES = 1024, /* its children are fences: fence.h */
    ZNODE_FENCED = 2048, /* a fence is, or was, at its path */
};

struct znode {
    struct hash_link link; /* len: of the name */
    struct znode *parent;  /* NULL: the root */
    /* Siblings, oldest first; the first one's prev is the last one. */
    struct znode *next, *prev;
    /* Ephemerals have no children, so they use these for their session's list.
     */
    union {
        struct znode *first_child;
        struct znode *ephemeral_next;
    };
    union {
        uint64_t sequence; /* number of creates below this node */
        struct znode *ephemeral_prev;
    };
    zxid_t czxid, mzxid, pzxid;
    int64_t ctime_ms, mtime_ms;
    uint64_t owner; /* stored form: zk_owner_kind() */
    int32_t version, aversion;
    uint32_t children_count;
    uint32_t acl_id;
    uint32_t data_len;
    uint32_t dirty;    /* place in the list of changes + 1; 0: unchanged */
    uint16_t capacity; /* room for data */
    uint16_t flags;
    uint8_t tail[];
};

/* Returns a new node with name, data, owner and flags; the rest is zero. */
struct znode *node_create(struct pool *pool, struct slice name,
                          struct slice data, uint64_t owner);
/* The node must not be in any list. */
void node_destroy(struct pool *pool, struct znode *node);
void node_set_data(struct znode *node, struct slice data);
void node_link_child(struct znode *parent, struct znode *child);
void node_unlink_child(struct znode *child);
/* True if the names from the root to node spell path. The root's name is "". */
bool node_has_path(const struct znode *node, struct slice path);
/* The same if the first len bytes of path are known to be the path of above. */
bool node_continues(const struct znode *node, struct slice path,
                    const struct znode *above, size_t len);
size_t node_path_len(const struct znode *node);
void node_write_path(const struct znode *node, uint8_t *to, size_t len);
bool node_is_ephemeral(const struct znode *node);

/* Place in container.c's heaps + 1; 0: none. For ZNODE_COLLECT only. */
static inline uint32_t node_place(const struct znode *node)
{
    uint32_t place;

    memcpy(&place, node->tail, sizeof(place));
    return place;
}

static inline void node_set_place(struct znode *node, uint32_t place)
{
    memcpy(node->tail, &place, sizeof(place));
}

#endif
