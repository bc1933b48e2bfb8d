/* The expected tree and sessions. Committed txns are applied one after the
 * other by code that shares nothing with znode/ and session/. Each path has a
 * short history, so that a reply can be compared with the state as of its
 * zxid. */
#ifndef CORRAL_TESTS_SIM_MODEL_H
#define CORRAL_TESTS_SIM_MODEL_H

#include <stdbool.h>

#include "proto/txn.h"
#include "proto/zxid.h"

struct model;
struct tree;

/* State of a path from a zxid on. */
struct model_state {
    zxid_t zxid;
    bool exists;
    int32_t version;
    uint64_t data; /* model_hash() */
    zxid_t czxid, mzxid, pzxid;
    uint64_t owner;    /* session of an ephemeral */
    uint64_t children; /* sum of model_hash() of the children's names */
    uint32_t children_count;
};

struct model_session {
    uint64_t id;
    zxid_t opened, closed; /* closed 0: open */
    bool asked;            /* closed by a request, not by its time-out */
};

/* By its id the session is local, or was before an upgrade. */
static inline bool model_session_is_local(uint64_t id)
{
    return (id >> 55 & 1) != 0;
}

struct model *model_create(void);
void model_destroy(struct model *model); /* model may be NULL */

/* Returns NULL, or what is wrong with the txn, valid until the next call. */
const char *model_apply(struct model *model, zxid_t zxid,
                        const struct txn *txn);
/* Adds a function that is called after every txn; two at most. */
void model_listen(struct model *model,
                  void (*listener)(void *context, zxid_t zxid,
                                   const struct txn *txn),
                  void *context);

zxid_t model_zxid(const struct model *model); /* of the last txn */
/* NULL: the state is no longer known. Valid until the next apply. */
const struct model_state *model_at(const struct model *model, struct slice path,
                                   zxid_t zxid);
/* The path's next state after zxid; NULL: none. */
const struct model_state *model_next(const struct model *model,
                                     struct slice path, zxid_t zxid);
/* The first change in (after, upto] that a watch of this kind reports; 0: none,
 * or no longer known. */
enum model_watch { MODEL_WATCH_DATA, MODEL_WATCH_CHILD };
zxid_t model_fires(const struct model *model, struct slice path,
                   enum model_watch kind, zxid_t after, zxid_t upto);
/* True if the txn at zxid changed path in this way, or if that is no longer
 * known. */
bool model_changed(const struct model *model, struct slice path,
                   enum zk_event_type type, zxid_t zxid);
/* NULL: no session ever had this id. */
const struct model_session *model_session(const struct model *model,
                                          uint64_t id);
size_t model_sessions_open(const struct model *model);

uint64_t model_hash(struct slice bytes); /* 0 for absent and empty */
/* Compares the whole tree as of model_zxid(). Returns NULL, or the first
 * difference. */
const char *model_compare(struct model *model, const struct tree *tree);

#endif
