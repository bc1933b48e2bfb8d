/* Packets between ZooKeeper's servers, as a learner exchanges them with its
 * leader. They follow one another without a length: type, zxid, data, and a
 * list of ids that only requests of clients have. A snapshot's bytes come
 * between two packets (snapshot.h). */
#ifndef CORRAL_PROTO_APACHE_QUORUM_H
#define CORRAL_PROTO_APACHE_QUORUM_H

#include "base/buf.h"
#include "base/slice.h"
#include "proto/zxid.h"

/* Those that an observer gets or sends. */
enum quorum_type {
    QUORUM_PROPOSAL = 2,
    QUORUM_ACK = 3,
    QUORUM_COMMIT = 4,
    QUORUM_PING = 5,
    QUORUM_REVALIDATE = 6,
    QUORUM_SYNC = 7,
    QUORUM_INFORM = 8,
    QUORUM_COMMIT_AND_ACTIVATE = 9,
    QUORUM_NEW_LEADER = 10,
    QUORUM_UP_TO_DATE = 12,
    QUORUM_DIFF = 13,
    QUORUM_TRUNC = 14,
    QUORUM_SNAP = 15,
    QUORUM_OBSERVER_INFO = 16,
    QUORUM_LEADER_INFO = 17,
    QUORUM_ACK_EPOCH = 18,
    QUORUM_INFORM_AND_ACTIVATE = 19,
};

struct quorum_packet {
    int32_t type; /* enum quorum_type, or another */
    zxid_t zxid;
    struct slice data; /* borrowed; ptr NULL: none */
};

/* Takes the first packet off *bytes. ERR_NOT_FOUND: it is not whole yet, and
 * *bytes is unchanged; ERR_MALFORMED; ERR_TOO_BIG: data of more than
 * data_max. */
int quorum_packet_decode(struct slice *bytes, size_t data_max,
                         struct quorum_packet *packet);
/* Appends. */
void quorum_packet_encode(const struct quorum_packet *packet, struct buf *out);

/* SASL comes before the first packet: a status and a token in each direction,
 * in turn. */
enum quorum_auth {
    QUORUM_AUTH_FAILED = -1,
    QUORUM_AUTH_GOES_ON = 0,
    QUORUM_AUTH_DONE = 1,
};
void quorum_auth_encode(enum quorum_auth status, struct slice token,
                        struct buf *out);
/* As quorum_packet_decode(). */
int quorum_auth_decode(struct slice *bytes, int32_t *status,
                       struct slice *token);

/* Appends the data of OBSERVER_INFO, as of a server that knows no
 * configuration. */
void quorum_learner_info(uint64_t server_id, struct buf *out);

#endif
