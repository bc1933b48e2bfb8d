/* The messages between servers, and their encoding with protobuf-c.
 * docs/internals/zab.md describes who sends each message and what it means.
 *
 * A frame consists of the length of the rest of the frame, the CRC-32C of what
 * follows the checksum, the length of the head, the head (a protobuf message),
 * and the payloads. The lengths and the checksum are 32-bit big-endian numbers.
 *
 * Several messages contain an attachment, which is a number that identifies the
 * client connection that a session is currently attached to. */
#ifndef CORRAL_PROTO_PEER_H
#define CORRAL_PROTO_PEER_H

#include "base/arena.h"
#include "base/blob.h"
#include "base/buf.h"
#include "base/slice.h"
#include "proto/client.h"
#include "proto/zxid.h"

/* The kinds of links between servers. The two ends of a quorum link are
 * distinguished because two servers may briefly have a link in each
 * direction. */
enum peer_link {
    PEER_LINK_ELECTION, /* an election link; every pair of servers has one */
    PEER_LINK_LEADER,   /* the quorum link that we opened to our leader */
    PEER_LINK_LEARNER,  /* a quorum link that a learner opened to us */
};
#define PEER_LINKS_COUNT 3

/* The maximum combined size of a frame's head and payloads. It is large enough
 * for a request or a log record at the highest jute.maxbuffer setting, 64
 * MiB. */
#define PEER_FRAME_SIZE_MAX (80U << 20)
/* The same limit for an election link. */
#define PEER_ELECTION_FRAME_SIZE_MAX (4U << 20)
#define PEER_CLUSTER_ID_SIZE 16
/* The maximum number of epochs in an ACK_EPOCH. Only the most recent epochs are
 * sent. */
#define PEER_EPOCH_ENDS_MAX 4096
#define PEER_PAYLOADS_MAX 65536
/* A lower bound for the encoded size of an operation in a multi: its header and
 * the length of its path. */
#define PEER_MULTI_OP_SIZE_MIN 13U
/* The maximum number of auth IDs in a REQUEST. A connection has up to 64, plus
 * one for its address. */
#define PEER_AUTH_MAX 128
#define PEER_RECLAIM_SIZE 20  /* the size of an entry in a RECLAIM payload */
#define PEER_RECLAIM_MAX 4096 /* the maximum number of RECLAIM entries */
#define PEER_STATUS_MAX 8192  /* the maximum number of STATUS entries */
/* The size of an entry in a STATUS or CONFIRM payload: a session ID and the
 * session's attachment. */
#define PEER_STATUS_OWNED_SIZE 16

/* The supported protocol versions. The version of a link is negotiated in its
 * hello. */
#define PEER_VERSION_MIN 8U
#define PEER_VERSION_MAX 8U

#define PEER_MSG_MAP(X)                                              \
    X(PEER_VOTE, 1, "vote")                                          \
    X(PEER_FOLLOWER_INFO, 2, "follower-info")                        \
    X(PEER_NEW_EPOCH, 3, "new-epoch")                                \
    X(PEER_ACK_EPOCH, 4, "ack-epoch")                                \
    X(PEER_SYNC_DIFF, 5, "sync-diff")                                \
    X(PEER_SYNC_TRUNC, 6, "sync-trunc")                              \
    X(PEER_SYNC_SNAP, 7, "sync-snap")                                \
    X(PEER_SNAP_CHUNK, 8, "snap-chunk")                              \
    X(PEER_SNAP_ACK, 9, "snap-ack")                                  \
    X(PEER_NEW_LEADER, 10, "new-leader")                             \
    X(PEER_ACK_NEW_LEADER, 11, "ack-new-leader")                     \
    X(PEER_UP_TO_DATE, 12, "up-to-date")                             \
    X(PEER_PROPOSE, 13, "propose")                                   \
    X(PEER_ACK, 14, "ack")                                           \
    X(PEER_COMMIT, 15, "commit")                                     \
    X(PEER_INFORM, 16, "inform")                                     \
    X(PEER_PING, 17, "ping")                                         \
    X(PEER_PONG, 18, "pong")                                         \
    X(PEER_RESIGN, 19, "resign")                                     \
    /* The types below are for replica/ and share the same links. */ \
    X(PEER_REQUEST, 32, "request")                                   \
    X(PEER_OPEN_SESSION, 33, "open-session")                         \
    X(PEER_SYNC_REQUEST, 34, "sync-request")                         \
    X(PEER_REFUSED, 35, "refused")                                   \
    X(PEER_SYNC_REPLY, 36, "sync-reply")                             \
    X(PEER_REVALIDATE, 37, "revalidate")                             \
    X(PEER_REVALIDATE_REPLY, 38, "revalidate-reply")                 \
    X(PEER_RECLAIM, 39, "reclaim")                                   \
    X(PEER_SESSION_MOVED, 40, "session-moved")                       \
    X(PEER_STATUS, 41, "status")                                     \
    X(PEER_DIGEST, 42, "digest")                                     \
    X(PEER_CONFIRM, 43, "confirm")                                   \
    X(PEER_CONFIRM_REPLY, 44, "confirm-reply")

enum peer_msg_type {
#define X(name, value, text) name = (value),
    PEER_MSG_MAP(X)
#undef X
};

/* Returns true if the message is handled by replica/ rather than by zab/. Both
 * kinds of messages are delivered in the order in which they were sent. */
static inline bool peer_msg_is_for_replica(enum peer_msg_type type)
{
    return type >= PEER_REQUEST;
}

/* The election state of the sender of a VOTE. */
enum peer_state {
    PEER_LOOKING = 1,
    PEER_FOLLOWING, /* follows or is about to follow the candidate */
    /* Has been elected. The message carries the sender's accepted epoch. */
    PEER_LEADING,
    /* Is leading, and a quorum has adopted its epoch as the current epoch. */
    PEER_ESTABLISHED,
};

struct peer_msg {
    enum peer_msg_type type;
    uint32_t epoch;
    zxid_t zxid;
    /* The ID of the observer for which a follower relays this message to or
     * from the leader, or 0. It is used only for the messages of replica/. */
    uint64_t observer;
    /* The message owns a reference to each payload. The array itself is valid
     * only until the next step of the component that produced it. */
    struct blob **payloads;
    /* The number of payloads. In PROPOSE and INFORM, the payloads are
     * transactions with consecutive zxids, starting at the message's zxid. */
    uint32_t payloads_count;
    union {
        /* VOTE. epoch and zxid are the candidate's current epoch and last
         * zxid. */
        struct {
            uint64_t candidate; /* 0 if the sender does not vote */
            uint64_t round;
            enum peer_state state;
            bool recovering; /* the sender's current epoch is 0 */
            bool no_log;     /* the sender's log is empty */
            /* The zxid of the last membership record in the log, or 0 if there
             * is none. */
            zxid_t members;
            /* The random ID of the sender's data directory contents, or 0 if it
             * is not included. */
            uint64_t data;
            /* The zxid of the last membership record that the sender knows to
             * be committed, or 0. */
            zxid_t members_committed;
            /* The sender started with data, and has not synchronized since. */
            bool restarted;
            /* Voters that kept running and together hold every committed
             * transaction, or 0. Bit N stands for the voter with N voters of a
             * lower ID. */
            uint64_t ends_wait;
            /* The voters that the sender can reach or that hold its commits, or
             * 0. The bits have the same meaning as in ends_wait. */
            uint64_t witnesses;
            /* True if the sender is a leader that applies an unlimited restart
             * wait to every voter. */
            bool enforces_wait;
            /* The health of the sender's disk. has_health is false until the
             * sender has assessed its disk. */
            bool has_health, disk_slow, disk_low;
            /* True if commits wait to be applied by the sender. */
            bool backlogged;
            /* True if the sender's disk has not responded for seconds. */
            bool disk_hangs;
            /* The estimated latency of a sync, or the sender's lag if that is
             * greater. */
            uint32_t sync_ms;
            /* The last zxid that the sender has applied, if the sender is
             * backlogged or ahead of its disk. Otherwise 0. */
            zxid_t applied;
        } vote;
        /* FOLLOWER_INFO. epoch and zxid are the sender's accepted epoch and
         * last zxid. */
        struct {
            bool voting; /* the sender is a voter and is not recovering */
            uint32_t epoch_current;
            /* The random ID of the sender's data directory contents, or 0 if it
             * has none. */
            uint64_t data;
            /* True if the sender has no membership record yet and is waiting
             * for a record that adds it to the ensemble. */
            bool joining;
            /* The zxid of the sender's last membership record, or 0. */
            zxid_t members;
            /* members_hash_voters() of the sender's zoo.cfg, or 0 if that file
             * does not define the voters. */
            uint64_t configured_voters;
            bool restarted; /* as in VOTE */
        } follower_info;
        struct {
            uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
            /* The zxid of the last membership record in the leader's log, or 0
             * if there is none. */
            zxid_t members;
            /* The sender's epoch table (proto/epoch_table.h), which replica/
             * adds. The bytes are borrowed. */
            struct slice epochs;
            /* True if the sender will not synchronize the receiver, because the
             * receiver is not a member. */
            bool excluded;
        } new_epoch;
        struct { /* ACK_EPOCH. zxid is the sender's last zxid. */
            /* True if this acknowledgment counts toward the quorum, because it
             * is a voter's first promise for this epoch. */
            bool counted;
            /* True if the sender's history can be extended, and false if the
             * sender needs a snapshot. */
            bool whole;
            uint32_t epoch_current;
            zxid_t checkpoint; /* the sender's log begins after this zxid */
            /* The last zxid of each epoch in the sender's log, in ascending
             * order. The array is borrowed. */
            const zxid_t *epoch_ends;
            uint32_t epoch_ends_count;
        } ack_epoch;
        struct {
            uint32_t number; /* the chunk's number, starting at 1 */
            bool last;
        } snap; /* used by SNAP_CHUNK and SNAP_ACK */
        struct {
            uint64_t number; /* the PING round, or 0 for a heartbeat */
        } ping;              /* used by PING and PONG */
        struct {
            uint64_t successor;
        } resign;
        /* REQUEST. payloads[0] is the client's frame without its length
         * prefix. */
        struct {
            uint64_t session_id;
            /* The ID of the session's current client connection, or 0 if the
             * session is local to the sender. SYNC_REQUEST uses the same
             * convention. */
            uint64_t attachment;
            uint64_t origin_request;
            /* The auth IDs of the client's connection, including the "ip" ID
             * for its address. The array is borrowed. */
            const struct zk_auth *auth;
            uint32_t auth_count;
        } request;
        struct {
            /* Identifies this request. The value then also serves as the
             * session's attachment (the ID of its current client
             * connection). */
            uint64_t origin_request;
            int32_t timeout_ms;
            uint8_t password[16];
            /* The ID of a local session to upgrade to a global session, or 0 to
             * create a new session. */
            uint64_t session_id;
        } open_session;
        struct {
            uint64_t session_id, attachment, origin_request;
        } sync_request;
        /* The body of REFUSED, which rejects a request. The receiver replies to
         * its client only after applying the message's zxid. */
        struct {
            uint64_t origin_request;
            int32_t code;
            /* For a rejected multi, the number of operations and the index of
             * the operation that failed. */
            uint32_t parts_count, part_failed;
            /* True if the code is ZK_QUOTA_EXCEEDED because disk space or
             * memory is low. */
            bool no_space;
        } refused;
        /* The body of SYNC_REPLY. The receiver replies to its client only after
         * applying the message's zxid. */
        struct {
            uint64_t origin_request;
        } sync_reply;
        struct {
            /* As in OPEN_SESSION, origin_request identifies the request and
             * becomes the ID of the session's current client connection. */
            uint64_t session_id, origin_request;
            int32_t timeout_ms;
            uint8_t password[16];
            /* Unless it is 0, the leader refuses the request if a connection
             * with another ID owns the session. */
            uint64_t last_attachment;
        } revalidate;
        /* The body of REVALIDATE_REPLY. The receiver replies to its client only
         * after applying the message's zxid. */
        struct {
            uint64_t session_id, origin_request;
            int32_t timeout_ms;
            /* False if the session is unknown or closing, or if the password is
             * wrong. */
            bool ok;
        } revalidate_reply;
        struct {
            uint64_t session_id, attachment;
        } session_moved; /* sent to the session's previous server */
        /* RECLAIM has no body. Its payload lists the client connections that
         * remain open, each as a session ID (8 bytes), an attachment (8 bytes)
         * and a timeout in ms (4 bytes), all big-endian. */
        /* STATUS. The optional payload lists the recently active sessions, each
         * as an ID and an attachment of 8 bytes. */
        struct {
            bool disk_low;
            /* Must be true if there is a payload. */
            bool owned;
            /* True if the leader may briefly delay a COMMIT that none of the
             * sender's clients is waiting for. */
            bool lazy;
            /* For fair queuing, a hash of the client identity that has sent
             * requests since the last STATUS. The value is 1 if there were
             * several identities, and 0 if there were none. */
            uint64_t identity;
            /* Works like identity, but covers only writes and frequent reads.
             * The value is UINT64_MAX if there were none, and 0 if it would
             * equal identity. */
            uint64_t writer;
            /* The sender's treeMemoryMax. */
            uint64_t tree_memory_max;
            /* The sender's memory for its tree and a backup together. */
            uint64_t restore_memory_max;
        } status;
        /* DIGEST. Carries the digests of the tree and the sessions as of the
         * message's zxid. */
        struct {
            uint64_t tree, sessions;
            /* True if several client identities are active in the ensemble,
             * which enables fair queuing. */
            bool turns;
            /* True if at most one identity writes or reads frequently. */
            bool sole_writer;
            /* The leader asks for the learner's digest at this zxid, or the
             * learner answers such a request. */
            bool poll;
            /* From the leader: a learner with another digest must
             * resynchronize. */
            bool confirmed;
            /* From the leader: no quorum has agreed, so every voter must verify
             * its digest against its data. */
            bool undecided;
            /* From a learner: it has no digest at this zxid, or its data does
             * not match its own digest. */
            bool unknown, corrupt;
            /* From the leader: the servers in a dispute, encoded as a struct
             * dispute_servers. */
            struct slice servers;
        } digest;
        /* CONFIRM and CONFIRM_REPLY. The payload of CONFIRM lists sessions as
         * in a STATUS. The payload of the reply has one byte for each session,
         * which is 1 if the leader has extended the session.
         */
        struct {
            uint64_t number; /* matches the reply with the request */
        } confirm;
    };
};

/* Decodes a message from a frame without its length prefix. The message points
 * into the frame and the arena, except for the payloads, which are new blobs
 * that the caller must release with peer_msg_release_payloads().
 *
 * Returns ERR_CORRUPT if the checksum is wrong, ERR_TOO_BIG if a limit is
 * exceeded, and ERR_MALFORMED if the frame is otherwise invalid. */
int peer_msg_decode(struct slice frame, struct arena *arena,
                    struct peer_msg *msg);
/* Appends everything that precedes the payloads in the message's frame: the
 * length, the CRC (which also covers the payloads) and the head. The caller
 * must send the payloads afterward, in order. */
void peer_msg_encode_head(const struct peer_msg *msg, struct buf *out);
/* Releases the message's references to its payloads. */
void peer_msg_release_payloads(struct peer_msg *msg);

#endif
