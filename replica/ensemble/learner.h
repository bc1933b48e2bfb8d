/* Declares the state of a learner (a follower or an observer) and the functions
 * that exchange messages between a learner and its leader. A learner forwards
 * its clients' writes and syncs, and hands the leader's replies to the clients
 * in zxid order. */
#ifndef CORRAL_REPLICA_ENSEMBLE_LEARNER_H
#define CORRAL_REPLICA_ENSEMBLE_LEARNER_H

#include "proto/server_id.h"
#include "replica/clients/conns.h"
#include "replica/inspect.h"

#define DIGESTS_MAX 1024

/* A queued reply from the leader. It is handled after the transaction with its
 * zxid is applied and before any later one (from_leader.c). */
struct ordered_reply {
    zxid_t zxid;
    /* A REFUSED, SYNC_REPLY or REVALIDATE_REPLY message. */
    struct peer_msg msg;
};

/* The state of the STATUS messages that learners send to the leader
 * (status.c). */
struct status {
    bool urgent;        /* True if a STATUS must be sent on the next tick. */
    struct buf touched; /* The live sessions to report in the next STATUS. */
    uint32_t number;    /* The number of the next STATUS, starting at 1. */
    uint32_t ticks;     /* Ticks since the last STATUS. */
    /* Ticks since the sessions of paused connections, whose pings are not being
     * read, were last reported as alive. */
    uint32_t unread_ticks;
    bool connected; /* True if the link to the leader is up. */
    /* True if a STATUS must be sent even without live sessions, to tell the
     * leader this server's disk state and whether it accepts delayed
     * commits. */
    bool due;
    /* True if the last STATUS allowed the leader to delay commits. */
    bool lazy;
    /* The last time at which a client had a watch or an observer was
     * attached. */
    int64_t watched_ms;
    /* On the leader, a bitmap by member index of the learners that are low on
     * disk space. Learners may report their disk space before the leader has
     * started serving. */
    uint64_t disks_low;
    uint64_t handovers_logged; /* See struct zab_handover. */
};

/* The result of comparing the data with its own running digest. */
enum self_check {
    SELF_CHECK_NONE,
    SELF_CHECK_DUE, /* The check is waiting to start, or is running. */
    SELF_CHECK_PASSED,
    SELF_CHECK_FAILED,
};

/* Recent digests of the tree and the sessions (digests.c). */
struct digests {
    /* This server's digests, oldest first. */
    struct inspect_digest items[DIGESTS_MAX];
    size_t count;
    /* The leader's digest for a transaction that has not been applied here yet.
     * Its zxid is 0 if there is none. */
    struct inspect_digest leader;
    bool confirmed; /* A quorum has confirmed the leader's digest. */
    zxid_t polled;  /* The zxid of a poll that is not answered yet, or 0. */
    enum self_check check;
};

struct snapshot_check {
    /* Until this time, a chunk belongs to a transfer that has been checked. */
    int64_t transfer_until_ms;
    struct ring delayed; /* The last chunks that wait for the check. */
};

/* A bitmap that is indexed by server ID. */
struct server_set {
    uint8_t bits[SERVER_ID_MAX / 8 + 1];
};

static inline bool server_set_has(const struct server_set *set, uint64_t id)
{
    return (set->bits[id / 8] >> id % 8 & 1) != 0;
}

static inline void server_set_put(struct server_set *set, uint64_t id,
                                  bool member)
{
    set->bits[id / 8] &= (uint8_t) ~(1U << id % 8);
    set->bits[id / 8] |= (uint8_t)((member ? 1U : 0U) << id % 8);
}

/* What every server remembers of a dispute, so that the next leader knows it
 * too. The leader sends these bytes in DIGEST. */
struct dispute_servers {
    /* The voters whose data has differed. Empty if there is no dispute. */
    struct server_set parties;
    /* The parties whose data does not match their own digest. */
    struct server_set corrupt;
    /* The servers that have been sent a snapshot during the dispute. */
    struct server_set copies;
};

struct poll_answer {
    bool answered, unknown;
    uint64_t tree, sessions;
};

/* A disagreement about the data, which the leader resolves (dispute.c). */
struct dispute {
    struct dispute_servers servers;
    bool undecided; /* True once a poll has ended without a quorum. */
    /* The remaining fields describe the leader's current poll. */
    zxid_t zxid; /* 0 if there is no poll */
    int64_t began_ms, asked_ms;
    bool concluded;
    bool awaits_check; /* True if the next poll waits for the self-check. */
    struct poll_answer answers[SERVER_ID_MAX + 1];
};

static inline bool dispute_is_open(const struct dispute *dispute)
{
    const struct server_set *parties = &dispute->servers.parties;

    return !slice_is_zero(slice_make(parties->bits, sizeof(parties->bits)));
}

/* ---- to_peers.c */
/* Records a server's protocol version when its link comes up. The version is
 * remembered while the server is down, because the server will later need to
 * read everything that is written in the meantime. */
void peer_record_version(struct replica *r, uint64_t server_id,
                         uint32_t version);
/* Submits a store operation that zab has requested. */
void submit_zab_store_op(struct replica *r, struct store_op *op);
/* Returns true if no member is known to use a protocol older than version. The
 * features of a new protocol version must check this. */
bool peers_support_version(const struct replica *r, uint32_t version);
/* Queues a replica-level (non-zab) message on the quorum link: to the leader on
 * a learner, or to a synchronized learner on the leader. The caller must fill
 * in the returned message before adding another effect. */
struct peer_msg *peer_send(struct replica *r, uint64_t server_id,
                           enum peer_msg_type type);
/* Queues a message like peer_send(), but over the link to the learner `via`,
 * which is either the recipient or the recipient's observer master. Only the
 * leader calls this function. */
struct peer_msg *peer_send_via(struct replica *r, uint64_t server_id,
                               uint64_t via, enum peer_msg_type type);
/* Attaches a payload to a message, and takes ownership of the payload. */
void peer_attach_payload(struct replica *r, struct peer_msg *msg,
                         struct blob *payload);
/* Queues a zab message. Consecutive PROPOSE, INFORM, ACK or COMMIT messages for
 * the same recipients are merged into one. */
void peer_send_zab_message(struct replica *r, const struct zab_effect *effect);

/* ---- observer_master.c */
void observer_master_init(struct replica *r);
void observer_master_deinit(struct replica *r);
/* Handles an input from an observer's link. Returns true if the input was
 * consumed, or false if the caller must process it too. */
bool observer_master_handle_input(struct replica *r,
                                  const struct replica_input *input);
void observer_master_tick(struct replica *r);
/* Disconnects one observer. */
void observer_master_drop(struct replica *r, uint64_t id, const char *why);
/* Passes a ZAB_IN_RESULT, ZAB_IN_PURGED or ZAB_IN_CHECKPOINT input to the
 * observer master. */
void observer_master_on_disk_event(struct replica *r,
                                   const struct zab_input *input);
void observer_master_forward_txn(struct replica *r, zxid_t zxid,
                                 struct blob *payload);
/* Stops acting as an observer master and disconnects the observers. `why` is
 * the reason for the log. */
void observer_master_stop(struct replica *r, const char *why);
/* Forwards a reply from the leader to the observer that it is addressed to.
 * observer_master_forward_digest() forwards the leader's digest to all
 * synchronized observers. */
void observer_master_forward_reply(struct replica *r,
                                   const struct peer_msg *msg);
void observer_master_forward_digest(struct replica *r,
                                    const struct peer_msg *msg);
/* Returns NULL unless this server is acting as an observer master. */
const struct zab *observer_master_zab(const struct replica *r);
zxid_t observer_master_purge_limit(const struct replica *r);
/* Returns the number of synchronized observers that this follower serves. */
unsigned observer_master_synced_count(const struct replica *r);

/* ---- status.c: learners report live clients and disk space to their leader */
/* Resets the reporting state when the server's role changes. */
void status_reset(struct replica *r);
void status_tick(struct replica *r);
/* Returns true if a new STATUS must be sent, because the last one allowed the
 * leader to delay commits but a client has since set a watch or an observer has
 * attached. */
bool status_must_be_resent(const struct replica *r);
void status_send_now(struct replica *r);
void status_on_message(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg);
/* Returns true if this server's disk is nearly full, or if the servers that
 * have free space do not form a quorum. */
bool status_disk_low(const struct replica *r);

/* ---- to_leader.c */
/* Proposes or rejects a write request. Only the leader calls this function. */
void leader_handle_request(struct replica *r, const struct origin *origin,
                           const struct client_request *request,
                           struct slice frame);
/* Returns true if this server is the leader and accepts requests, or has a
 * working link to the leader. */
bool to_leader_is_ready(const struct replica *r);
/* Returns true if the leader is ready and the pending requests are within their
 * limits. */
bool to_leader_has_capacity(const struct replica *r);
/* Returns true if a new request can be submitted now. In addition to capacity,
 * this requires that no retained request is waiting to be resent, because the
 * new request would overtake it. */
bool to_leader_can_send(const struct replica *r);
/* Submits a write to the leader. frame is the request as the client sent it.
 * The caller keeps its reference to the frame. */
void to_leader_send_write(struct replica *r, const struct origin *origin,
                          const struct client_request *request,
                          struct blob *frame);
void to_leader_send_sync(struct replica *r, const struct origin *origin);

/* ---- own_digests.c and digests.c */
/* Records the current digests. Called after every 128th transaction. */
void digest_record_current(struct replica *r);
/* Makes sure that the last digest is that of the last transaction. Returns
 * false if the data is being changed, or was loaded at a periodic zxid. */
bool digest_record_latest(struct replica *r);
/* Returns true if every server records its digests at this zxid. */
bool digest_is_periodic(const struct replica *r, zxid_t zxid);
/* On the leader, sends the latest digest to the learners. On a learner,
 * compares the digests with the leader's. */
void digest_send_or_compare(struct replica *r);
void digest_on_message(struct replica *r, const struct peer_msg *msg);
/* Makes a follower report a failed self-check, which opens a dispute. */
void digest_tick(struct replica *r);
/* Starts the self-check. A failed check stays valid until the tree is loaded
 * again. */
void digest_check_request(struct replica *r);
bool digest_check_due(const struct replica *r);
void digest_check_continue(struct replica *r);

/* ---- snapshot_check.c */
void snapshot_check_init(struct replica *r);
void snapshot_check_deinit(struct replica *r);
/* Passes a chunk of a learner's snapshot to zab, now or after the check. */
void snapshot_check_on_chunk(struct replica *r,
                             const struct store_result *read);
/* Passes on the delayed chunks that need not wait any longer. */
void snapshot_check_release(struct replica *r);

/* ---- dispute.c */
/* Queues the leader's DIGEST for a learner, and returns the message. */
struct peer_msg *dispute_send_digest(struct replica *r, uint64_t server_id,
                                     const struct inspect_digest *digest);
/* Updates a learner's knowledge of the dispute from the leader's DIGEST. */
void dispute_on_leader_digest(struct replica *r, const struct peer_msg *msg);
/* Handles a learner's DIGEST on the leader. */
void dispute_on_report(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg);
void dispute_tick(struct replica *r);

/* ---- from_leader.c */
void from_leader_handle_message(struct replica *r, const struct peer_msg *msg);
/* Returns true if the oldest queued reply from the leader is due. It must be
 * handled before the next transaction is applied. */
bool from_leader_reply_due(const struct replica *r);
void from_leader_process_reply(struct replica *r);
/* Replies to the leader's own clients whose barriers, up to and including
 * `number`, have completed. Returns false if the budget was exhausted before
 * the last reply. */
bool from_leader_complete_barriers(struct replica *r, uint64_t number);

/* ---- lost_txns.c */
/* Returns the epoch table including the committed transactions that are still
 * waiting to be applied, of which there can be many after a restart. */
struct epoch_table committed_epochs(struct replica *r);
/* Returns true if the epoch table in a NEW_EPOCH excludes this server's last
 * committed transaction. */
bool lost_txns_in_new_epoch(struct replica *r, const struct peer_msg *msg);
/* Remembers from a NEW_EPOCH where the leader's data from ZooKeeper ends. */
void lost_txns_note_import_end(struct replica *r, const struct peer_msg *msg);
/* Logs which transactions a fresh import loses to the snapshot that is about to
 * replace it. */
void lost_txns_log_replaced_import(struct replica *r);

#endif
