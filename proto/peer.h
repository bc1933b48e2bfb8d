/* Messages between servers, as structs and as bytes (protobuf-c, used nowhere
 * else). docs/zab.md describes their senders and meaning.
 *
 * A frame on a peer link is: length of the rest, CRC32C of the rest, length of
 * the head, the head (protobuf), then the payloads' bytes. These numbers are 32
 * bits, big-endian. */
#ifndef CORRAL_PROTO_PEER_H
#define CORRAL_PROTO_PEER_H

#include "base/arena.h"
#include "base/blob.h"
#include "base/buf.h"
#include "base/slice.h"
#include "proto/client.h"
#include "proto/zxid.h"

/* The two ends of a quorum link have different names, as two servers may have a
 * link in each direction for a moment. */
enum peer_link {
    PEER_LINK_ELECTION, /* election: every server is connected to every other */
    PEER_LINK_LEADER,   /* quorum link to our leader, opened by us */
    PEER_LINK_LEARNER,  /* quorum link of a learner, opened by it */
};
#define PEER_LINKS_COUNT 3

/* Limit for head and payloads together. It has room for a request or a record
 * of the largest jute.maxbuffer, 64 MiB. */
#define PEER_FRAME_SIZE_MAX (80U << 20)
#define PEER_FRAME_SIZE_OLD (4U << 20) /* before PEER_VERSION_LONG */
#define PEER_CLUSTER_ID_SIZE 16
#define PEER_EPOCH_ENDS_MAX 4096 /* only the latest ones are sent */
#define PEER_PAYLOADS_MAX 65536
#define PEER_AUTH_MAX 128     /* a connection has up to 64, and its address */
#define PEER_RECLAIM_SIZE 20  /* bytes of an entry of RECLAIM's payload */
#define PEER_RECLAIM_MAX 4096 /* entries */
#define PEER_STATUS_MAX 8192  /* entries */
#define PEER_STATUS_SIZE 8    /* size of an entry of STATUS's payload */
#define PEER_STATUS_OWNED_SIZE 16 /* size of an entry with an attachment */

/* The hello of a link selects its version. 2: STATUS has attachments. 3:
 * sessions may be local to a learner, followers feed observers, and records of
 * members can be read. 4: frames may be longer than PEER_FRAME_SIZE_OLD. 5:
 * the server keeps fences. */
#define PEER_VERSION_MIN 1U
#define PEER_VERSION_OWNED 2U
#define PEER_VERSION_MEMBERS 3U
#define PEER_VERSION_LONG 4U
#define PEER_VERSION_FENCES 5U
#define PEER_VERSION_CHECK_STAT 5U
#define PEER_VERSION_MAX 5U

#define PEER_MSG_MAP(X)                                                   \
    X(PEER_VOTE, 1, "vote")                                               \
    X(PEER_FOLLOWER_INFO, 2, "follower-info")                             \
    X(PEER_NEW_EPOCH, 3, "new-epoch")                                     \
    X(PEER_ACK_EPOCH, 4, "ack-epoch")                                     \
    X(PEER_SYNC_DIFF, 5, "sync-diff")                                     \
    X(PEER_SYNC_TRUNC, 6, "sync-trunc")                                   \
    X(PEER_SYNC_SNAP, 7, "sync-snap")                                     \
    X(PEER_SNAP_CHUNK, 8, "snap-chunk")                                   \
    X(PEER_SNAP_ACK, 9, "snap-ack")                                       \
    X(PEER_NEW_LEADER, 10, "new-leader")                                  \
    X(PEER_ACK_NEW_LEADER, 11, "ack-new-leader")                          \
    X(PEER_UP_TO_DATE, 12, "up-to-date")                                  \
    X(PEER_PROPOSE, 13, "propose")                                        \
    X(PEER_ACK, 14, "ack")                                                \
    X(PEER_COMMIT, 15, "commit")                                          \
    X(PEER_INFORM, 16, "inform")                                          \
    X(PEER_PING, 17, "ping")                                              \
    X(PEER_PONG, 18, "pong")                                              \
    X(PEER_RESIGN, 19, "resign")                                          \
    /* Those below belong to replica/, on the same links and in order. */ \
    X(PEER_REQUEST, 32, "request")                                        \
    X(PEER_OPEN_SESSION, 33, "open-session")                              \
    X(PEER_SYNC_REQUEST, 34, "sync-request")                              \
    X(PEER_REFUSED, 35, "refused")                                        \
    X(PEER_SYNC_REPLY, 36, "sync-reply")                                  \
    X(PEER_REVALIDATE, 37, "revalidate")                                  \
    X(PEER_REVALIDATE_REPLY, 38, "revalidate-reply")                      \
    X(PEER_RECLAIM, 39, "reclaim")                                        \
    X(PEER_SESSION_MOVED, 40, "session-moved")                            \
    X(PEER_STATUS, 41, "status")                                          \
    X(PEER_DIGEST, 42, "digest")

enum peer_msg_type {
#define X(name, value, text) name = (value),
    PEER_MSG_MAP(X)
#undef X
};

/* True if the message belongs to replica/ and not to zab/. */
static inline bool peer_msg_is_replicas(enum peer_msg_type type)
{
    return type >= PEER_REQUEST;
}

/* State of a VOTE's sender. */
enum peer_state {
    PEER_LOOKING = 1,
    PEER_FOLLOWING,   /* follows, or is about to follow, the candidate */
    PEER_LEADING,     /* is elected; epoch is the accepted one */
    PEER_ESTABLISHED, /* leads: a quorum has made its epoch current */
};

struct peer_msg {
    enum peer_msg_type type;
    uint32_t epoch;
    zxid_t zxid;
    /* For replica/'s messages between a leader and a follower in version 3: the
     * observer behind the follower that sends or receives it; or 0. */
    uint64_t observer;
    /* The array is valid until the next step of its owner. The message owns
     * each reference. */
    struct blob **payloads;
    /* In PROPOSE and INFORM: zxid is that of the first payload, the others are
     * consecutive. */
    uint32_t payloads_count;
    union {
        struct { /* epoch, zxid: the candidate's current and last */
            uint64_t candidate; /* 0: the sender does not vote */
            uint64_t round;
            enum peer_state state;
            bool recovering; /* the sender's current epoch is 0 */
            bool no_log;     /* the sender's log is empty */
            zxid_t members;  /* last record of members in its log; 0: none */
            uint64_t data;   /* random id of its data; 0: not given */
        } vote;
        struct {         /* epoch: the sender's accepted one; zxid: its last */
            bool voting; /* the sender is a voter and not recovering */
            uint32_t epoch_current;
            uint64_t data; /* random id of its data; 0: none */
            /* The sender waits for a record of members that lists it, and has
             * none. */
            bool joining;
        } follower_info;
        struct {
            uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
            zxid_t members; /* as in a VOTE */
        } new_epoch;
        struct { /* zxid: the sender's last */
            /* The promise counts, as it is a voter's first one in this
             * epoch. */
            bool counted;
            /* Its history can be continued; false: it needs a SNAP. */
            bool whole;
            uint32_t epoch_current;
            zxid_t checkpoint;        /* the log begins after this zxid */
            const zxid_t *epoch_ends; /* last zxid of each epoch in its log,
                                       * rising; borrowed */
            uint32_t epoch_ends_count;
        } ack_epoch;
        struct {
            uint32_t number; /* of the chunk, from 1 */
            bool last;
        } snap; /* SNAP_CHUNK and SNAP_ACK */
        struct {
            uint64_t number; /* of the PING round; 0: a heartbeat */
        } ping;              /* PING and PONG */
        struct {
            uint64_t successor;
        } resign;
        struct { /* payloads[0]: the client's frame, without its length */
            uint64_t session_id;
            /* 0: only the sender knows the session; likewise in
             * SYNC_REQUEST. */
            uint64_t attachment;
            uint64_t origin_request;
            /* Ids of the connection, including the "ip" id of its address;
             * borrowed. */
            const struct zk_auth *auth;
            uint32_t auth_count;
        } request;
        struct {
            uint64_t origin_request; /* becomes the session's attachment */
            int32_t timeout_ms;
            uint8_t password[16];
            /* Version 3: a session that only the sender knew so far; 0: a new
             * one. */
            uint64_t session_id;
        } open_session;
        struct {
            uint64_t session_id, attachment, origin_request;
        } sync_request;
        struct { /* zxid: the place of the reply is after this one */
            uint64_t origin_request;
            int32_t code;
            uint32_t parts_count, part_failed; /* of a refused multi */
        } refused;
        struct { /* zxid: its place */
            uint64_t origin_request;
        } sync_reply;
        struct {
            uint64_t session_id, origin_request; /* as open_session */
            int32_t timeout_ms;
            uint8_t password[16];
        } revalidate;
        struct { /* zxid: its place */
            uint64_t session_id, origin_request;
            int32_t timeout_ms;
            bool ok; /* false: unknown, closing, or the wrong password */
        } revalidate_reply;
        struct {
            uint64_t session_id, attachment;
        } session_moved; /* sent to the server that the session has left */
        /* RECLAIM, payloads[0]: (session id, attachment, time-out in ms) of
         * each connection that continues: 8, 8 and 4 bytes, big-endian. */
        struct { /* payloads[0]: ids of sessions with activity, 8 bytes each;
                  * may be empty */
            bool disk_low;
            bool owned; /* version 2: the connection's attachment, 8 bytes,
                         * follows each id */
            /* A COMMIT for which no client of the sender waits may come a
             * moment later. Older releases never say so. */
            bool lazy;
            /* Hash of the identity that has sent requests since the last
             * STATUS; 0: none, or an older release; 1: several. */
            uint64_t identity;
        } status;
        struct { /* at zxid */
            uint64_t tree, sessions;
            bool turns; /* several identities are active in the ensemble */
        } digest;
    };
};

/* Limit for head and payloads of a frame on a link of this version. */
static inline size_t peer_frame_max(uint32_t version)
{
    return version < PEER_VERSION_LONG ? PEER_FRAME_SIZE_OLD
                                       : PEER_FRAME_SIZE_MAX;
}

/* Size of an entry in the payload of this STATUS. */
static inline size_t peer_status_size(const struct peer_msg *msg)
{
    return msg->status.owned ? PEER_STATUS_OWNED_SIZE : PEER_STATUS_SIZE;
}

/* frame does not include its length. The message borrows from frame and arena,
 * but each payload is a new blob that the caller owns: see peer_msg_finish().
 * ERR_CORRUPT: wrong checksum; ERR_MALFORMED; ERR_TOO_BIG. */
int peer_msg_decode(struct slice frame, struct arena *arena,
                    struct peer_msg *msg);
/* Encodes the frame without the payloads' bytes: length, CRC (which covers the
 * payloads), head. The payloads must be sent after it, in order. */
void peer_msg_encode_head(const struct peer_msg *msg, struct buf *out);
/* Releases the payloads. */
void peer_msg_finish(struct peer_msg *msg);

#endif
