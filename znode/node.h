/* The memory layout of a znode. The header, data and name share one allocation,
 * which never moves:
 *
 *     header | heap position (container and TTL znodes only) | data | name
 *
 * The inline data area is sized for the initial data, up to 1 KB. Data that
 * does not fit is allocated separately, and the inline area then holds a
 * pointer to it. */
#ifndef CORRAL_ZNODE_NODE_H
#define CORRAL_ZNODE_NODE_H

#include "base/hash_table.h"
#include "proto/txn.h"
#include "znode/tree.h"

enum znode_flag {
    ZNODE_NULL = 1,         /* the data is null rather than empty */
    ZNODE_DATA_OUTSIDE = 2, /* the data is allocated separately */
    ZNODE_BUILTIN = 4,      /* one of the four built-in znodes */
    ZNODE_FRESH = 8,        /* not yet written to a checkpoint */
    ZNODE_USAGE = 16,       /* a quota's zookeeper_stats znode */
    ZNODE_LIMITS = 32,      /* a quota's zookeeper_limits znode */
    /* A container or TTL znode, which stores a heap position (see
     * container.h). */
    ZNODE_EXPIRABLE = 64,
    /* The encoded size of the list of children is tracked (see
     * child_list.h). */
    ZNODE_LIST_COUNTED = 128,
    /* The parent of a quota's limits or stats znode, to which the quota's usage
     * counters are attached (see quota.h). */
    ZNODE_ACCOUNT = 256,
    /* Set temporarily by quota_count_all() on the root of a subtree that has
     * already been counted. */
    ZNODE_COUNTED = 512,
    /* The children of this znode define subtree ACLs (see fence.h). */
    ZNODE_FENCES = 1024,
    ZNODE_FENCED = 2048, /* a subtree ACL is or was attached to this path */
    /* The znode was loaded from a record that contains a copy of the ACL, and
     * that record is still current (see acl_table_add_copy()). */
    ZNODE_ACL_COPY = 4096,
    ZNODE_PARITY = 8192, /* inverted by each verification (see verify.h) */
};

struct znode {
    struct hash_link link; /* link.len holds the length of the name */
    struct znode *parent;  /* NULL for the root */
    /* The list of siblings, oldest first. The first sibling's prev points to
     * the last sibling. */
    struct znode *next, *prev;
    /* Ephemeral znodes cannot have children, so they reuse the following two
     * fields as links in their session's list. */
    union {
        struct znode *first_child;
        struct znode *ephemeral_next;
    };
    union {
        uint64_t sequence; /* the number of children ever created */
        struct znode *ephemeral_prev;
    };
    zxid_t czxid, mzxid, pzxid;
    int64_t ctime_ms, mtime_ms;
    /* The ephemeralOwner as stored, which also encodes the container and TTL
     * types. See zk_owner_kind(). */
    uint64_t owner;
    int32_t version, aversion;
    uint32_t children_count;
    uint32_t acl_id;
    uint32_t data_len;
    /* The index in the dirty list plus 1, or 0 if the znode is unchanged since
     * the last checkpoint. */
    uint32_t dirty;
    uint16_t capacity; /* the size of the inline data area */
    uint16_t flags;
    uint8_t tail[];
};

/* Allocates a znode and sets its name, data, owner and flags. All other fields
 * are zero. The caller must free the znode with node_destroy(). */
struct znode *node_create(struct slice name, struct slice data, uint64_t owner);
/* Frees a znode, which must not be linked into any list. */
void node_destroy(struct znode *node);
void node_set_data(struct znode *node, struct slice data);
/* Returns the number of bytes that are allocated for the znode and its data. */
size_t node_memory(const struct znode *node);
void node_link_child(struct znode *parent, struct znode *child);
void node_unlink_child(struct znode *child);
/* Returns true if path is the znode's full path. The root's name is "". */
bool node_has_path(const struct znode *node, struct slice path);
/* Returns true if path is the znode's full path, given that the first len bytes
 * of path are the path of `above`. Only the names below `above` are
 * compared. */
bool node_has_path_from_ancestor(const struct znode *node, struct slice path,
                                 const struct znode *above, size_t len);
size_t node_path_len(const struct znode *node);
void node_write_path(const struct znode *node, uint8_t *to, size_t len);
bool node_is_ephemeral(const struct znode *node);

/* Returns the znode's encoded position in the heaps of container.c, or 0 if it
 * is in neither heap. The znode must have the flag ZNODE_EXPIRABLE. */
static inline uint32_t node_heap_position(const struct znode *node)
{
    uint32_t position;

    memcpy(&position, node->tail, sizeof(position));
    return position;
}

static inline void node_set_heap_position(struct znode *node, uint32_t position)
{
    memcpy(node->tail, &position, sizeof(position));
}

#endif
