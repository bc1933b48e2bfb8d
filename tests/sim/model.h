/* The reference model of the tree and the sessions. It applies the committed
 * transactions with code that shares nothing with znode/ and session/, and it
 * keeps every past state, so that a reply can be compared with the state at the
 * reply's zxid.
 *
 * model_access.h, model_read.h and model_write.h predict replies from these
 * states. */
#ifndef CORRAL_TESTS_SIM_MODEL_H
#define CORRAL_TESTS_SIM_MODEL_H

#include <stdbool.h>

#include "proto/fence.h"
#include "proto/txn.h"
#include "proto/zxid.h"

/* The model keeps only the length and the hash of a larger value. */
#define MODEL_VALUE_MAX 4096U
/* The age at which a container that never had a child is deleted. */
#define MODEL_UNUSED_CONTAINER_MS 5000
#define MODEL_QUOTA_ROOT "/zookeeper/quota"

struct model;
struct tree;

struct model_acl {
    const struct zk_acl *entries;
    size_t count;
};

/* The state of a path from a zxid on. */
struct model_state {
    zxid_t zxid; /* the last change to the znode or, except for "/", below it */
    zxid_t czxid, mzxid, pzxid;
    int64_t ctime, mtime;
    int32_t version, aversion;
    uint64_t sequence; /* the number of the next sequential child */
    uint64_t owner;    /* the ephemeralOwner field as stored */
    const struct model_acl *acl;
    uint64_t data;        /* the model_hash() of the value */
    const uint8_t *value; /* NULL if the value is null or too large */
    uint32_t data_len;
    bool exists;
    uint64_t children; /* the sum of the model_hash() of the children's names */
    uint32_t children_count, names_len;
    /* The totals of the subtree, including this znode. They are 0 for "/". */
    int64_t subtree_count, subtree_bytes;
};

/* A path that exists or has existed. It is valid as long as the model. */
struct model_path {
    struct slice path, name;
    uint64_t name_hash;
    /* If the znode defines a subtree ACL, the protected path and the kind of
     * the subtree ACL. Otherwise `fenced` is absent. */
    struct slice fenced;
    enum fence_kind fence_kind;
};

/* A change that watches report, and the ACL that decides who may see it. */
struct model_event {
    enum zk_event_type type;
    const struct model_path *node;
    const struct model_acl *acl;
};

/* A committed transaction and its watch events. */
struct model_txn {
    zxid_t zxid;
    const struct model_event *events;
    size_t events_count;
    bool unordered;     /* the server may send the events in any order */
    zxid_t acl_changed; /* the last change to an ACL so far, or 0 */
};

struct model_ephemeral {
    const struct model_path *node;
    zxid_t created, deleted; /* deleted is UINT64_MAX while the znode exists */
};

struct model_session {
    uint64_t id;
    zxid_t opened, closed; /* closed is 0 while the session is open */
    bool asked;            /* the session was closed by its client's request */
    /* All ephemeral znodes that the session has ever created. */
    struct model_ephemeral *ephemerals;
    size_t ephemerals_count;
};

/* Returns true if the session is local, or was local before an upgrade. */
static inline bool model_session_is_local(uint64_t id)
{
    return (id >> 55 & 1) != 0;
}

/* ---- model.c: queries. A returned state is valid until the next change. */

struct model *model_create(void);
void model_destroy(struct model *model); /* model may be NULL */

uint64_t model_hash(struct slice bytes); /* 0 for absent and empty slices */
zxid_t model_zxid(const struct model *model); /* of the last transaction */

/* Returns NULL if the path has never existed. */
const struct model_path *model_find(const struct model *model,
                                    struct slice path);
/* Returns the state that the transactions up to zxid have written. node may be
 * NULL. */
const struct model_state *model_state(const struct model_path *node,
                                      zxid_t zxid);
/* Return the state as clients see it, which differs from model_state() for the
 * znodes in which the servers report the usage of a quota. */
const struct model_state *model_visible_state(const struct model *model,
                                              const struct model_path *node,
                                              zxid_t zxid);
const struct model_state *model_at(const struct model *model, struct slice path,
                                   zxid_t zxid);
struct zk_stat model_stat(const struct model_state *state);
/* Iterates over the children that existed at zxid, starting with a child of
 * NULL. Returns NULL at the end. parent may be NULL. */
const struct model_path *model_next_child(const struct model_path *parent,
                                          const struct model_path *child,
                                          zxid_t zxid);
/* Returns the parent of the znodes that define subtree ACLs, or NULL if it has
 * never existed. */
const struct model_path *model_fences(const struct model *model);

/* Returns the number of transactions up to and including zxid, which is also
 * the index of the next transaction. */
size_t model_txns_upto(const struct model *model, zxid_t zxid);
/* Returns NULL if there is no transaction at this index yet. */
const struct model_txn *model_txn(const struct model *model, size_t index);

/* Returns NULL if no session has ever had this ID. */
const struct model_session *model_session(const struct model *model,
                                          uint64_t id);
size_t model_sessions_open(const struct model *model);

/* Returns the ACL without the temporary entries at its end, which mark a znode
 * as unfinished. The first entry of an ACL is never temporary. */
struct model_acl model_final_acl(struct model_acl acl);
/* Returns true if the leader must delete this container or TTL znode when its
 * clock shows wall_ms. */
bool model_has_expired(const struct model_state *state, int64_t wall_ms);
/* Returns an existing znode that has expired, or NULL. */
const struct model_path *model_find_expired(const struct model *model,
                                            int64_t wall_ms);

/* Adds a function that is called after every transaction. The model accepts two
 * such functions. */
void model_listen(struct model *model,
                  void (*listener)(void *context, zxid_t zxid,
                                   const struct txn *txn),
                  void *context);

/* ---- model_apply.c */

/* Applies a transaction. Returns NULL, or a description of what is wrong with
 * the transaction that is valid until the next call. */
const char *model_apply(struct model *model, zxid_t zxid,
                        const struct txn *txn);

/* ---- model_tree.c */

/* Compare a server's tree with the state at zxid, or with the latest state.
 * They return NULL, or a description of the first difference. */
const char *model_compare_at(struct model *model, const struct tree *tree,
                             zxid_t zxid);
const char *model_compare(struct model *model, const struct tree *tree);
/* Applies a restore: replaces all znodes by those of the tree, which must have
 * no ephemeral znodes, and closes all sessions. The listeners receive an empty
 * multi. */
void model_restore(struct model *model, zxid_t zxid, const struct tree *tree);

#endif
