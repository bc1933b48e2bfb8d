/* State and functions of a learner, and the messages between it and its
 * leader. */
#ifndef CORRAL_REPLICA_ENSEMBLE_LEARNER_H
#define CORRAL_REPLICA_ENSEMBLE_LEARNER_H

#include "replica/clients/conns.h"
#include "replica/inspect.h"

#define DIGESTS_MAX 1024

/* ---- from_leader.c: a reply of the leader, which is sent on when everything
 * up to its place is delivered and nothing after it */
struct ordered_reply {
    zxid_t place;
    struct peer_msg msg; /* REFUSED, SYNC_REPLY, REVALIDATE_REPLY */
};

/* ---- status.c */
struct status {
    struct buf touched;    /* sessions for the next STATUS */
    uint32_t number;       /* number of the next STATUS, from 1 */
    uint32_t ticks;        /* since the last STATUS */
    uint32_t unread_ticks; /* since the last search for paused connections */
    uint32_t version;      /* protocol version of our link to the leader */
    /* The leader does not know the state of our disk yet, or whether we are
     * lazy. */
    bool due;
    bool lazy;          /* by our last STATUS */
    int64_t watched_ms; /* a client had a watch, or an observer followed us */
    /* On a leader: learners with little disk space, by member index. They may
     * report before the leader begins its role. */
    uint64_t disks_low;
};

/* ---- digests.c */
struct digests {
    struct inspect_digest items[DIGESTS_MAX]; /* our own, the latest last */
    size_t count;
    struct peer_msg leaders; /* of a txn not delivered here yet; zxid 0: none */
};

/* ---- to_peers.c */
/* A link is up. A server that is down counts by the protocol version that it
 * last spoke, as it will need everything that is written meanwhile. */
void peer_note_version(struct replica *r, uint64_t server_id, uint32_t version);
bool peer_is_older(const struct replica *r, uint64_t server_id,
                   uint32_t version);
bool peers_speak(const struct replica *r,
                 uint32_t version); /* no member is older */
/* Largest payload of a transaction that all members can read. */
uint32_t peer_payload_max(const struct replica *r);
/* False: the leader's release lacks the operation, or a part of the multi. */
bool leader_knows(const struct replica *r,
                  const struct client_request *request);
/* Adds a message of replica/'s own to one server over the quorum link: to our
 * leader when we follow, to a synced learner when we lead. The caller fills it
 * in at once. */
struct peer_msg *peer_send(struct replica *r, uint64_t server_id,
                           enum peer_msg_type type);
/* On a leader: the same to a learner, or to an observer that the learner via
 * feeds. */
struct peer_msg *peer_send_by(struct replica *r, uint64_t server_id,
                              uint64_t via, enum peer_msg_type type);
/* Takes payload. */
void peer_payload(struct replica *r, struct peer_msg *msg,
                  struct blob *payload);
/* Sends a message of zab, merged with the last one where this changes nothing
 * (PROPOSE, INFORM, ACK, COMMIT, with no message between). */
void peer_route(struct replica *r, const struct zab_effect *effect);

/* ---- feed.c: observers that this follower feeds */
void feed_init(struct replica *r);
void feed_finish(struct replica *r);
/* Handles inputs of observers' links. True: the input was for the feed
 * alone. */
bool feed_takes(struct replica *r, const struct replica_input *input);
void feed_tick(struct replica *r);
/* RESULT, PURGED, CHECKPOINT */
void feed_disk(struct replica *r, const struct zab_input *input);
void feed_deliver(struct replica *r, zxid_t zxid, struct blob *payload);
/* This server no longer follows. */
void feed_end(struct replica *r, const char *why);
/* A reply of the leader for one observer, in its place in the order; and a
 * message for all of them. */
void feed_answer(struct replica *r, const struct peer_msg *msg);
void feed_digest(struct replica *r, const struct peer_msg *msg);
zxid_t feed_purge_max(const struct replica *r);
unsigned feed_count(const struct replica *r); /* number of synced observers */

/* ---- status.c: learners report live clients and disk space to their leader */
void status_begin(struct replica *r); /* a role begins: drops earlier reports */
void status_tick(struct replica *r);
/* We are lazy by our last STATUS, and a client has a watch now. */
bool status_outdated(const struct replica *r);
void status_hurry(struct replica *r);
void status_on_message(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg);
/* Our disk is nearly full, or no quorum of disks has space. */
bool status_disk_low(const struct replica *r);

/* ---- to_leader.c */
/* On a leader: proposes the request, or refuses it. */
void leader_take_request(struct replica *r, const struct origin *origin,
                         const struct client_request *request,
                         struct slice frame);
/* True on a leader that can propose, and on a learner that can send to its
 * leader. */
bool to_leader_possible(const struct replica *r);
/* frame is the request as the client sent it. */
void to_leader_request(struct replica *r, const struct origin *origin,
                       const struct client_request *request,
                       struct slice frame);
void to_leader_sync(struct replica *r, const struct origin *origin);

/* ---- digests.c */
void digest_note(struct replica *r); /* after each 128th txn */
/* The leader sends its digest, a learner compares. */
void digest_send(struct replica *r);
void digest_on_message(struct replica *r, const struct peer_msg *msg);

/* ---- from_leader.c */
void from_leader(struct replica *r, const struct peer_msg *msg);
/* True if replies have reached their place; they are sent before the next
 * delivery. */
bool from_leader_due(const struct replica *r);
void from_leader_take(struct replica *r);
/* On a leader: our own clients' barriers up to this number are complete. */
void from_leader_barriers(struct replica *r, uint64_t number);

#endif
