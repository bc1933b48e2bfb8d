/* A fixture with one real replica and simulated peers. The peers reply to ZAB
 * messages automatically, and send messages to replica/ when the test tells
 * them to. Either the replica or one of the peers is the leader.
 *
 * Servers are numbered from 1, with the voters before the observers. Drive the
 * embedded rig as usual (rig_ask(), rig_settle(), ...), but use peers_pass() to
 * advance time. Settling also delivers the peers' replies, unless the test has
 * called peers_by_hand(). A struct peers must not be moved in memory. */
#ifndef CORRAL_TESTS_UNIT_REPLICA_PEERS_H
#define CORRAL_TESTS_UNIT_REPLICA_PEERS_H

#include "base/list.h"
#include "tests/unit/replica/rig.h"

#define PEER_TYPES 64

/* A simulated server. */
struct peer {
    uint32_t accepted, current;
    zxid_t logged;
    uint64_t data; /* data ID, or 0 if the server reports none */
    /* The zxid of the server's last membership record, and the hash of the
     * voters in the server's zoo.cfg. */
    zxid_t members;
    uint64_t configured_voters;
    bool joining; /* needs a membership record before it can serve */
    bool up;      /* the replica has not dropped the quorum link */
    bool synced;  /* has sent or received UP_TO_DATE */
    bool mute;    /* receives messages but does not reply */
    bool has_health, disk_low; /* as in the server's VOTE */
};

struct peers {
    struct rig rig;
    unsigned count;
    /* Indexed by server ID. The replica's own entry is unused. */
    struct peer peer[RIG_MEMBERS_MAX + 1];
    uint64_t self;
    uint64_t leader;     /* the leading peer, or 0 if the replica leads */
    bool leaderless;     /* no server leads, and no peer votes */
    uint32_t epoch;      /* epoch of the leading peer */
    uint32_t epoch_seen; /* highest epoch in any message */
    struct list mail;    /* inputs not yet delivered to the replica */
    struct buf lines;    /* messages since the last peers_expect() */
    struct buf order;    /* messages since the last peers_expect_order() */
    /* If set, a leading peer sends this snapshot, as of peers_last(), instead
     * of a DIFF. */
    struct blob *snapshot;

    /* The last message of each type, and its last payload. */
    struct peer_msg last[PEER_TYPES];
    struct blob *payloads[PEER_TYPES];
    /* The ID and the session of the replica's last request to the leader. */
    uint64_t asked, session_id;
    uint64_t round; /* of the last PING */
    uint8_t password[16];
};

void peers_init(struct peers *peers, unsigned self, unsigned voters,
                unsigned observers);
void peers_finish(struct peers *peers);

/* Starts the replica, and waits until it leads and all peers are synced. */
void peers_lead(struct peers *peers);
/* Restarts the replica with rig.config, without asserting that it serves. */
void peers_restart(struct peers *peers);
/* Starts the replica, and waits until it serves as a learner of `leader`. */
void peers_follow(struct peers *peers, uint64_t leader);
/* peers_lose_leader() breaks the link to the leader, or the links to all
 * learners, so that the replica stops serving. The ensemble then has no leader
 * until peers_gain_leader() elects `leader`, which may be the previous leader,
 * in a later epoch. The replica then serves under that leader. */
void peers_lose_leader(struct peers *peers);
void peers_gain_leader(struct peers *peers, uint64_t leader);
void peers_be_led(struct peers *peers); /* elects the replica */
/* Calls peers_lose_leader() and then peers_gain_leader(). */
void peers_change_leader(struct peers *peers, uint64_t leader);
/* Advances time, settling after each tick. */
void peers_pass(struct peers *peers, int64_t ms);
/* Makes the peers reply only during peers_settle(), peers_next() and
 * peers_pass(), so that a test controls what happens before a reply. */
void peers_by_hand(struct peers *peers);
void peers_settle(struct peers *peers);
/* Delivers one reply. Returns false if none is pending. */
bool peers_next(struct peers *peers);
/* Makes all peers stop or resume replying. Muted peers still receive
 * messages. */
void peers_mute(struct peers *peers, bool muted);
/* Breaks the peer's quorum link, which may make the replica start an
 * election. */
void peers_cut(struct peers *peers, uint64_t id);
/* Makes all voters reply to the last PING round, which muted voters ignored. */
void peers_answer_round(struct peers *peers);
void peers_vote(struct peers *peers); /* makes all peers resend their votes */
/* Reconnects a disconnected learner, which is synced once the rig has
 * settled. */
void peers_join(struct peers *peers, uint64_t id);

/* Delivers a message on the peer's quorum link, without settling. Takes
 * ownership of the payload references. An epoch of 0 means the peer's epoch. */
void peers_say(struct peers *peers, uint64_t from, struct peer_msg *msg);
/* Deliver the leader's reply to a request. The replica must answer its client
 * once it has applied the zxid `place`. */
void peers_refuse(struct peers *peers, uint64_t request, int32_t code,
                  zxid_t place);
void peers_sync_reply(struct peers *peers, uint64_t request, zxid_t place);
/* Opens a session for a learner's client, with `request` as the attachment.
 * Settles and returns the session ID. */
uint64_t peers_session(struct peers *peers, uint64_t from, uint64_t request);
/* Forwards a request from a learner's client, whose address is 10.0.0.1. */
void peers_request(struct peers *peers, uint64_t from, uint64_t session_id,
                   uint64_t attachment, uint64_t origin_request,
                   struct client_request request);
/* Makes the leading peer propose and commit the transaction. Settles and
 * returns the zxid. */
zxid_t peers_deliver(struct peers *peers, const struct txn *txn);
/* Return the transaction for the replica's last request: either a
 * CREATE_SESSION whose session ID ends in the byte `session`, or a plain create
 * of `path`. */
struct txn peers_opened(const struct peers *peers, uint8_t session);
struct txn peers_create(const struct peers *peers, const char *path);
/* Connects a client to a replica that is a learner, and discards the recorded
 * messages. The session ID is 0x1000000000000NN, where NN is `session`, and the
 * attachment is peers->asked. */
struct test_client *peers_connect(struct peers *peers, uint8_t session);
zxid_t peers_propose(struct peers *peers, const struct txn *txn);
/* Proposes the transaction with a membership record, unless members is NULL. */
zxid_t peers_propose_members(struct peers *peers, const struct members *members,
                             const struct txn *txn);
void peers_commit(struct peers *peers, zxid_t zxid);
/* Returns the last zxid that the leader has proposed, which is also useful in
 * messages for peers_say(). */
zxid_t peers_last(const struct peers *peers);

/* Checks the messages that replica/ has sent since the last call. Each line
 * contains the receiver and the output of peer_msg_format() without the epoch.
 * Request IDs and attachments are reduced to their low 32 bits, and RECLAIM and
 * STATUS lines include their entries. */
void peers_expect(struct peers *peers, const char *lines);
/* Works like peers_expect(), but includes PROPOSE, COMMIT and ACK, and uses one
 * line for all receivers, such as "12 propose z2 x1" or "1 refused z2 -101".
 * The numbers at the end are the zxid's counter and either the number of
 * transactions or the error code. */
void peers_expect_order(struct peers *peers, const char *lines);
void peers_forget(struct peers *peers);
/* For peers.c: records a SEND_PEER once, and the receivers of replica/'s
 * messages. */
void peers_note(struct peers *peers, const struct replica_effect *effect);
void peers_write_down(struct peers *peers, uint64_t id,
                      const struct peer_msg *msg);

#endif
