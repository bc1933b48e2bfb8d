/* One replica of an ensemble, and the others made of messages: they answer what
 * zab asks of them by themselves, and send to replica/ what the test has them
 * send. Either the replica leads and they follow it, or one of them leads it.
 *
 * Servers are numbered from 1: voters first, then observers. The rig inside is
 * driven as ever (rig_ask(), rig_settle(), ...): the others' answers are part
 * of settling, unless a test calls peers_by_hand(); but time passes by
 * peers_pass(). Do not move it. */
#ifndef CORRAL_TESTS_UNIT_REPLICA_PEERS_H
#define CORRAL_TESTS_UNIT_REPLICA_PEERS_H

#include "base/list.h"
#include "tests/unit/replica/rig.h"

#define PEER_TYPES 64

/* Another server. */
struct peer {
    uint32_t accepted, current;
    zxid_t logged;
    uint64_t data; /* the id of its data; 0: it says none */
    /* The zxid of the server's last membership record, and the hash of the
     * voters in the server's zoo.cfg. */
    zxid_t members;
    uint64_t configured_voters;
    bool joining; /* it needs a record of members to serve */
    bool up;      /* its quorum link: the replica has not dropped it */
    bool synced;  /* UP_TO_DATE was sent, by it or to it */
    bool mute;    /* it hears and does not answer */
    bool has_health, disk_low; /* as in the server's VOTE */
};

struct peers {
    struct rig rig;
    unsigned count;
    struct peer peer[RIG_MEMBERS_MAX + 1]; /* from 1; ours is not used */
    uint64_t self;
    uint64_t leader;     /* of the others; 0: the replica */
    bool leaderless;     /* nobody leads, nobody votes */
    uint32_t epoch;      /* of the leader among the others */
    uint32_t version;    /* of links; 0: the first */
    uint32_t epoch_seen; /* highest in a message */
    struct list mail;    /* what is on its way to the replica */
    struct buf lines;    /* what replica/ said since the last peers_expect() */
    struct buf order;    /* the same of peers_expect_order() */
    /* A leader sends it in place of a DIFF, as of peers_last(). */
    struct blob *snapshot;

    /* The last message of each type, and its last payload. */
    struct peer_msg last[PEER_TYPES];
    struct blob *payloads[PEER_TYPES];
    /* The last question's number and what it is asked with. */
    uint64_t asked, session_id;
    uint64_t round; /* of the last PING */
    uint8_t password[16];
};

void peers_init(struct peers *peers, unsigned self, unsigned voters,
                unsigned observers);
void peers_finish(struct peers *peers);

/* Boots; the others elect the replica and follow it, synced. */
void peers_lead(struct peers *peers);
/* Restarts the replica with rig.config, without asserting that it serves. */
void peers_restart(struct peers *peers);
/* Boots; the replica follows this one, synced, and serves. */
void peers_follow(struct peers *peers, uint64_t leader);
/* The link to the leader, or those to all learners, break, and the replica
 * serves no more; nobody leads until the next: this one, which may be the same
 * again, in a later epoch. The replica then serves under it. */
void peers_lose_leader(struct peers *peers);
void peers_gain_leader(struct peers *peers, uint64_t leader);
void peers_be_led(struct peers *peers); /* by the replica */
void peers_change_leader(struct peers *peers, uint64_t leader); /* both */
void peers_pass(struct peers *peers, int64_t ms); /* ticks, settled */
/* From now on the others answer only in the next two and peers_pass(): a test
 * chooses what comes before an answer. */
void peers_by_hand(struct peers *peers);
void peers_settle(struct peers *peers);
bool peers_next(struct peers *peers); /* one answer; false: none is due */
/* All others hear, and answer nothing; or do again. */
void peers_mute(struct peers *peers, bool muted);
/* Its quorum link breaks; the replica may look for a leader then. */
void peers_cut(struct peers *peers, uint64_t id);
/* All voters answer the last round that was begun: some were mute then. */
void peers_answer_round(struct peers *peers);
void peers_vote(struct peers *peers); /* all send their votes once more */
/* A learner that was cut comes back, and is synced when all is settled. */
void peers_join(struct peers *peers, uint64_t id);

/* A message on its quorum link, not settled. Takes the payloads' references;
 * epoch 0: its own. */
void peers_say(struct peers *peers, uint64_t from, struct peer_msg *msg);
/* The leader's answers to a request, to be given at place. */
void peers_refuse(struct peers *peers, uint64_t request, int32_t code,
                  zxid_t place);
void peers_sync_reply(struct peers *peers, uint64_t request, zxid_t place);
/* A learner's client opens a session; its attachment is request. Settled; gives
 * the session's id. */
uint64_t peers_session(struct peers *peers, uint64_t from, uint64_t request);
/* That client asks, from 10.0.0.1. */
void peers_request(struct peers *peers, uint64_t from, uint64_t session_id,
                   uint64_t attachment, uint64_t origin_request,
                   struct client_request request);
/* The leader among the others proposes and commits this; settled. Its zxid. */
zxid_t peers_deliver(struct peers *peers, const struct txn *txn);
/* The same of what the replica asked last: its CREATE_SESSION (the session's id
 * says so: 0xNN then), or a plain create of path. */
struct txn peers_opened(const struct peers *peers, uint8_t session);
struct txn peers_create(const struct peers *peers, const char *path);
/* A client of a replica that follows, with a session 0x1000000000000NN, whose
 * attachment is peers->asked; lines are forgotten. */
struct test_client *peers_connect(struct peers *peers, uint8_t session);
zxid_t peers_propose(struct peers *peers, const struct txn *txn);
void peers_commit(struct peers *peers, zxid_t zxid);
/* Also for peers_say(): a place behind all that the leader has proposed. */
zxid_t peers_last(const struct peers *peers);

/* Compares the messages that replica/ has sent since the last call, one line
 * for each: receiver, and peer_msg_format()'s text without the epoch; of
 * request ids and attachments only the low 32 bits; of RECLAIM and STATUS also
 * their entries. */
void peers_expect(struct peers *peers, const char *lines);
/* The same of PROPOSE, COMMIT and ACK, too, and one line for all receivers:
 * "12 propose z2 x1", "1 refused z2 -101" (the zxid's counter; how many txns,
 * or the code). */
void peers_expect_order(struct peers *peers, const char *lines);
void peers_forget(struct peers *peers);
/* For peers.c: records a SEND_PEER once, and the receivers of replica/'s
 * messages. */
void peers_note(struct peers *peers, const struct replica_effect *effect);
void peers_write_down(struct peers *peers, uint64_t id,
                      const struct peer_msg *msg);

#endif
