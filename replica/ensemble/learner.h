/* Declares the state of a learner (a follower or an observer) and the functions
 * that exchange messages between a learner and its leader. A learner forwards
 * its clients' writes and syncs, and hands the leader's replies to the clients
 * in zxid order. */
#ifndef CORRAL_REPLICA_ENSEMBLE_LEARNER_H
#define CORRAL_REPLICA_ENSEMBLE_LEARNER_H

#include "replica/clients/conns.h"
#include "replica/inspect.h"

#define DIGESTS_MAX 1024

/* A queued reply from the leader. It is handled after the transaction with its
 * zxid is applied and before any later one (from_leader.c). */
struct ordered_reply {
    zxid_t place;
    /* A REFUSED, SYNC_REPLY or REVALIDATE_REPLY message. */
    struct peer_msg msg;
};

/* The state of the STATUS messages that learners send to the leader
 * (status.c). */
struct status {
    struct buf touched; /* The live sessions to report in the next STATUS. */
    uint32_t number;    /* The number of the next STATUS, starting at 1. */
    uint32_t ticks;     /* Ticks since the last STATUS. */
    /* Ticks since paused connections were last reported as alive. */
    uint32_t unread_ticks;
    uint32_t version; /* The protocol version of the link to the leader. */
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
     * disk space. They may report this before the leader starts its role. */
    uint64_t disks_low;
};

/* Recent digests of the tree and the sessions (digests.c). */
struct digests {
    /* This server's digests, oldest first. */
    struct inspect_digest items[DIGESTS_MAX];
    size_t count;
    /* The leader's digest for a transaction that has not been applied here yet.
     * Its zxid is 0 if there is none. */
    struct peer_msg leaders;
};

/* ---- to_peers.c */
/* Records a server's protocol version when its link comes up. The version is
 * remembered while the server is down, because the server will later need to
 * read everything that is written in the meantime. */
void peer_note_version(struct replica *r, uint64_t server_id, uint32_t version);
bool peer_is_older(const struct replica *r, uint64_t server_id,
                   uint32_t version);
/* Returns true if no member is known to use a protocol older than version. */
bool peers_speak(const struct replica *r, uint32_t version);
/* Returns the largest transaction payload that all members can receive. */
uint32_t peer_payload_max(const struct replica *r);
/* Returns false if the leader's release does not support the request, or one of
 * its operations in the case of a multi. */
bool leader_knows(const struct replica *r,
                  const struct client_request *request);
/* Queues a replica-level (non-zab) message on the quorum link: to the leader on
 * a learner, or to a synchronized learner on the leader. The caller must fill
 * in the returned message before adding another effect. */
struct peer_msg *peer_send(struct replica *r, uint64_t server_id,
                           enum peer_msg_type type);
/* Queues a message like peer_send(), but over the link to the learner `via`,
 * which is either the recipient or the recipient's observer master. Only the
 * leader calls this function. */
struct peer_msg *peer_send_by(struct replica *r, uint64_t server_id,
                              uint64_t via, enum peer_msg_type type);
/* Attaches a payload to a message, and takes ownership of the payload. */
void peer_payload(struct replica *r, struct peer_msg *msg,
                  struct blob *payload);
/* Queues a zab message. Consecutive PROPOSE, INFORM, ACK or COMMIT messages for
 * the same recipients are merged into one. */
void peer_route(struct replica *r, const struct zab_effect *effect);

/* ---- observer_master.c */
void feed_init(struct replica *r);
void feed_finish(struct replica *r);
/* Handles an input from an observer's link. Returns true if the input was
 * consumed, or false if the caller must process it too. */
bool feed_takes(struct replica *r, const struct replica_input *input);
void feed_tick(struct replica *r);
/* Passes a ZAB_IN_RESULT, ZAB_IN_PURGED or ZAB_IN_CHECKPOINT input to the
 * observer master. */
void feed_disk(struct replica *r, const struct zab_input *input);
void feed_deliver(struct replica *r, zxid_t zxid, struct blob *payload);
/* Stops acting as an observer master and disconnects the observers. `why` is
 * the reason for the log. */
void feed_end(struct replica *r, const char *why);
/* Forwards a reply from the leader to the observer that it is addressed to.
 * feed_digest() forwards the leader's digest to all synchronized observers. */
void feed_answer(struct replica *r, const struct peer_msg *msg);
void feed_digest(struct replica *r, const struct peer_msg *msg);
zxid_t feed_purge_max(const struct replica *r);
/* Returns the number of synchronized observers that this follower serves. */
unsigned feed_count(const struct replica *r);

/* ---- status.c: learners report live clients and disk space to their leader */
/* Resets the reporting state when the server's role changes. */
void status_begin(struct replica *r);
void status_tick(struct replica *r);
/* Returns true if the last STATUS allowed delayed commits, but a client now has
 * a watch or an observer has attached. */
bool status_outdated(const struct replica *r);
void status_hurry(struct replica *r);
void status_on_message(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg);
/* Returns true if this server's disk is nearly full, or if the servers that
 * have free space do not form a quorum. */
bool status_disk_low(const struct replica *r);

/* ---- to_leader.c */
/* Proposes or rejects a write request. Only the leader calls this function. */
void leader_take_request(struct replica *r, const struct origin *origin,
                         const struct client_request *request,
                         struct slice frame);
/* Returns true if a request can be submitted now, either because this server is
 * the leader and accepts requests or because its link to the leader has
 * capacity. */
bool to_leader_possible(const struct replica *r);
/* Submits a write to the leader. frame is the request as the client sent it. */
void to_leader_request(struct replica *r, const struct origin *origin,
                       const struct client_request *request,
                       struct slice frame);
void to_leader_sync(struct replica *r, const struct origin *origin);

/* ---- digests.c */
/* Records the current digests. Called after every 128th transaction. */
void digest_note(struct replica *r);
/* On the leader, sends the latest digest to the learners. On a learner,
 * compares the digests with the leader's. */
void digest_send(struct replica *r);
void digest_on_message(struct replica *r, const struct peer_msg *msg);

/* ---- from_leader.c */
void from_leader(struct replica *r, const struct peer_msg *msg);
/* Returns true if the oldest queued reply from the leader is due. It must be
 * handled before the next transaction is applied. */
bool from_leader_due(const struct replica *r);
void from_leader_take(struct replica *r);
/* Replies to the leader's own clients whose barriers, up to and including
 * `number`, have completed. */
void from_leader_barriers(struct replica *r, uint64_t number);

#endif
