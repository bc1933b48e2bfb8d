/* Runs the checkers and clients without a simulation. The rig captures their
 * violations, records their actions, and lets a test script the history. */
#ifndef CORRAL_TESTS_UNIT_SIM_RIG_H
#define CORRAL_TESTS_UNIT_SIM_RIG_H

#include "tests/sim/checker_internal.h"
#include "tests/sim/client_internal.h"

#define RIG_EFFECTS_MAX 16
#define RIG_SERVERS 3U

struct sim {
    char finding[1024]; /* the first violation, or "" */
    uint64_t now_us;
    uint64_t last_conn;
    unsigned dialled; /* server */
    struct buf sent;  /* by the client, frames with their lengths */
};

struct rig {
    struct sim sim;
    struct checker *checker;
    struct clients *clients;
    struct replica_effect effects[RIG_EFFECTS_MAX];
    size_t effects_count;
    struct blob *blobs[256];
    size_t blobs_count;
    struct checker_view views[RIG_SERVERS + 1];
    int64_t now_ms;
};

void rig_init(struct rig *rig); /* three voters, just started */
/* Sets the initial membership, in which the first `voters` servers vote. */
void rig_found_ensemble(struct rig *rig, unsigned voters);
void rig_finish(struct rig *rig);
/* Returns true if the first violation has this name. */
bool rig_found(const struct rig *rig, const char *name);

/* These functions add effects to the next step. */
void rig_store(struct rig *rig, enum store_op_type type, zxid_t zxid,
               struct blob *payload);
void rig_store_epochs(struct rig *rig, uint32_t accepted, uint32_t current);
/* Shows the checker one step of a server, with its view and the added effects.
 * If `durable` is set, the disk then completes the store operations. */
void rig_step(struct rig *rig, unsigned server, bool durable);
void rig_send(struct rig *rig, unsigned server, enum peer_link link,
              const struct peer_msg *msg);
/* Makes the server lead an epoch that all three servers have stored. */
void rig_lead(struct rig *rig, unsigned server, uint32_t epoch);
/* Makes `server` propose a transaction, which the first `count` servers also
 * log durably. */
void rig_log(struct rig *rig, unsigned server, zxid_t zxid,
             struct blob *payload, unsigned count);
/* Makes the server deliver all transactions up to `zxid`. */
void rig_deliver(struct rig *rig, unsigned server, zxid_t zxid);
/* Makes server 1 propose a transaction, which all servers log and deliver. */
void rig_commit(struct rig *rig, zxid_t zxid, struct blob *payload);

/* The following functions return transactions, which rig_finish() frees. */
/* Returns a membership record in which servers 1 to `now` vote. If `old` is not
 * 0, the record is joint with servers 1 to `old`. */
struct blob *rig_members(struct rig *rig, unsigned old, unsigned now);
struct blob *rig_session(struct rig *rig, uint64_t id);
struct blob *rig_close(struct rig *rig, uint64_t id, uint64_t origin_request);
struct blob *rig_txn(struct rig *rig, const struct txn *txn);
struct blob *rig_create(struct rig *rig, uint64_t session, int32_t xid,
                        const char *path, const char *data);
struct blob *rig_set(struct rig *rig, uint64_t session, int32_t xid,
                     const char *path, const char *data, int32_t version);
struct blob *rig_delete(struct rig *rig, uint64_t session, int32_t xid,
                        const char *path);

#endif
