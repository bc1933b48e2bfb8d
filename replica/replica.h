/* A whole server without sockets, files, clocks and threads: zab, tree,
 * sessions and watches. The server runs one; the simulator runs five in one
 * process.
 *
 * It takes inputs and returns ordered effects. The same config, durable state
 * and inputs give the same effects. Long work (see replica_has_work) is done in
 * slices; client frames and deliveries that arrive meanwhile are queued
 * inside. */
#ifndef CORRAL_REPLICA_REPLICA_H
#define CORRAL_REPLICA_REPLICA_H

#include "base/arena.h"
#include "base/slice.h"
#include "proto/history.h"
#include "proto/peer.h"
#include "proto/store_op.h"
#include "zab/zab.h"

struct replica;

struct replica_config {
    struct zab_config zab;
    int32_t tick_ms; /* ZooKeeper's tickTime: granularity of session expiry */
    int32_t session_timeout_ms_min, session_timeout_ms_max;
    uint32_t frame_size_max;  /* ZooKeeper's jute.maxbuffer in bytes */
    uint32_t reply_size_max;  /* bytes */
    uint32_t outstanding_max; /* globalOutstandingLimit */
    uint32_t reads_held_max;  /* per session, while a write is outstanding */
    uint32_t ephemerals_max;  /* per session */
    /* Limits for one parent, 0 for none: number of children, and bytes of the
     * list of their names. */
    uint32_t children_max, children_bytes_max;
    /* With more unsent bytes, a connection's held reads wait for
     * REPLICA_CLIENT_DRAINED. */
    uint32_t output_mark;
    uint64_t backlog_max; /* bytes; see replica_is_backlogged() */
    /* From the kernel: for the ensemble's id and hash seeds. */
    uint8_t entropy[32];
    bool ttl_nodes, hard_quotas, skip_acl, digest_enabled;
    bool limit_queue_marks; /* see znode/queue_mark.h */
    bool local_sessions; /* localSessionsEnabled; ignored by a single server */
    bool local_upgrades; /* localSessionsUpgradingEnabled */
    /* leaderServes=no: a leader of other servers takes no clients. */
    bool leads_only;
    /* Without a leader the server answers reads of clients that accept this. */
    bool read_only;
    /* linearizableReads=all: a read shows every write that was acknowledged
     * before the read was sent. */
    bool linearizable_reads;
    bool zookeeper_passwords; /* sessionPasswords=zookeeper */
    bool sasl;                /* clients may authenticate by SASL */
    bool sasl_failed_stay;    /* allowSaslFailedClients */
    bool sasl_acls;           /* ACLs may contain ids of the sasl scheme */
    bool x509_acls;           /* ACLs may contain ids of the x509 scheme */
    /* x509 ids may come from a SAN, not only from the subject. */
    bool x509_by_san;
    /* enforce.auth.schemes: clients that have authenticated by none of these
     * may do nothing else; or ptr NULL. Copied. */
    struct slice schemes_required;
    struct slice super_digest; /* "super:<base64>" or ptr NULL; copied */
    /* "super:password" of a second super user, or ptr NULL. */
    struct slice operator_password;
    /* A certificate's x509 id or ptr NULL; copied. */
    struct slice x509_super;
    /* Who administers the ensemble besides the super users: a line "SCHEME:ID"
     * for each, with its newline; or ptr NULL. Copied. */
    struct slice administrators;
    struct slice ensemble_name; /* ensembleAuthName or ptr NULL; copied */
    /* The server's name in the audit log; ptr NULL: no audit log. Copied. */
    struct slice audit_user;
    /* Text of /zookeeper/config when this server leads, until the members
     * change; copied. */
    struct slice members_text;
    /* For a single server: the address at which others could reach it, as
     * behind "server.N="; or ptr NULL. Copied. */
    struct slice own_address;
    bool reconfig;            /* reconfigEnabled */
    bool standalone_enabled;  /* reconfig must leave at least two voters */
    bool data_is_new;         /* this release or a later one created the data */
    uint32_t slow_request_ms; /* slower requests are logged; 0: none */
    int64_t container_check_ms, container_never_used_ms;
    uint32_t container_max_per_minute;
    /* Work limit of one step, in units of about a quarter of a microsecond; at
     * least 4; 0: about a millisecond. Tests and the simulator set it low. */
    uint32_t slice_units;
    /* A learner is lazy when none of its clients has had a watch for this time:
     * it may get a COMMIT for which nobody waits later, with the next message.
     * 0: never. */
    uint32_t lazy_after_ms;
    /* How long the leader lets such a COMMIT wait at most; 0: not at all. */
    uint32_t commit_wait_ms;
    /* A checkpoint begins after this many changed records (or sixteen times as
     * many txns), this many changed bytes, or this time in ms. */
    uint32_t checkpoint_records, checkpoint_bytes, checkpoint_ms;
    /* Or after this many bytes of log; 0: no limit. */
    uint64_t checkpoint_log_bytes;
};

enum replica_input_type {
    REPLICA_TICK,          /* every 20 ms; ticks_late */
    REPLICA_CONTINUE,      /* replica_has_work() was true: continue */
    REPLICA_CLIENT_OPENED, /* conn_id, opened */
    REPLICA_CLIENT_FRAME,  /* conn_id, frame without its length */
    /* conn_id: closed by the peer or by the server itself; not sent after
     * REPLICA_CLOSE_CLIENT. */
    REPLICA_CLIENT_CLOSED,
    REPLICA_PEER_UP, /* version */
    REPLICA_PEER_MESSAGE,
    REPLICA_PEER_DOWN,
    REPLICA_STORE_RESULT,
    /* At least output_mark bytes were sent to the client since the last such
     * input, and fewer are unsent. */
    REPLICA_CLIENT_DRAINED,
    REPLICA_DISK_SPACE,    /* bytes free, low */
    REPLICA_RESIGN,        /* SIGTERM: hand over leadership */
    REPLICA_RESET_STATS,   /* of the server, not of its connections */
    REPLICA_AUTHENTICATED, /* conn_id: result of REPLICA_AUTHENTICATE */
    /* Input of this client may be unread for reasons of the server: its session
     * stays alive. */
    REPLICA_CLIENT_UNREAD,
    /* Other servers have found that this learner's data differ from its
     * leader's: it fetches a copy. */
    REPLICA_DIVERGED,
    REPLICA_RESET_CONN_STATS, /* of all connections */
    REPLICA_HISTORY_ANSWER,   /* conn_id; frame: the reply with its length */
    REPLICA_HISTORY_NEWS,     /* conn_id; frame: the path that it follows */
};

/* Replaces the type in a request's header when the rest was not read, as it is
 * over frame_size_max. The request is answered in order, with ZK_BAD_ARGUMENTS
 * and the limit. */
#define REPLICA_TOO_BIG (INT32_MIN + 1)
/* The same for a multi, whose error reply has a different form. */
#define REPLICA_MULTI_TOO_BIG (INT32_MIN + 2)

/* Result of a client's SASL token. */
enum replica_sasl_outcome {
    REPLICA_SASL_GOES_ON, /* the client has to send another token */
    REPLICA_SASL_DONE,    /* the client has proved to be id */
    REPLICA_SASL_FAILED,
};

struct replica_input {
    enum replica_input_type type;
    int64_t now_ms;            /* monotonic */
    int64_t wall_ms;           /* for ctime and mtime */
    uint64_t conn_id, peer_id; /* conn ids are never reused, 0 is none */
    enum peer_link link;
    bool to_feeder; /* PEER_UP of a learner: it uses observerMasterPort */
    /* PEER_UP of a learner: the host by which it knows this server, or ptr
     * NULL; borrowed. */
    struct slice called;
    /* PEER_UP: of that server's own operator, or ptr NULL; borrowed. */
    struct slice operator_digest;
    bool oracle; /* TICK: one of two voters may continue without the other */
    union {
        struct slice frame; /* borrowed for the step */
        uint32_t ticks_late;
        /* PEER_UP of a quorum link: the peer's protocol version, see
         * PEER_VERSION_MAX; 0: the first. */
        uint32_t version;
        struct {
            struct slice address; /* text without port; borrowed */
            uint16_t port;
            struct slice tls_id; /* or ptr NULL */
            /* From the kernel: password for a new session. */
            uint8_t random[16];
            bool internal; /* from the server's own HTTP API */
        } opened;
        struct {
            uint64_t free_bytes;
            /* The part of diskReserve that is in force. */
            uint64_t reserve_bytes;
            bool low;
        } disk;
        struct {
            enum replica_sasl_outcome outcome;
            struct slice token; /* for the client, or ptr NULL; borrowed */
            struct slice id;    /* DONE; borrowed */
            bool super;         /* DONE: a super user */
        } authenticated;
        const struct peer_msg *message;    /* borrowed */
        const struct store_result *result; /* borrowed; its payload too */
    };
};

enum replica_effect_type {
    REPLICA_SEND_CLIENT,
    REPLICA_CLOSE_CLIENT, /* after all output was sent; static text why */
    REPLICA_PAUSE_CLIENT, /* stop reading this connection */
    REPLICA_RESUME_CLIENT,
    REPLICA_SEND_PEER,
    /* Opens PEER_LINK_LEADER to peers, after closing an older one; peers 0:
     * only closes. server/ maintains the quorum links itself. */
    REPLICA_CONNECT_PEER,
    REPLICA_DROP_PEER, /* closes one link; why */
    REPLICA_MEMBERS,   /* the members have changed: see inspect_member() */
    REPLICA_STORE,
    /* on: the listeners have to be open from now on; on may become false
     * again. */
    REPLICA_SERVING,
    REPLICA_LOG, /* a line for the log: level, event and text */
    /* A line for the audit log: frame has it, escaped, without time and
     * newline. */
    REPLICA_AUDIT,
    REPLICA_FATAL, /* ends the process: the text is the reason */
    /* A SASL token, which REPLICA_AUTHENTICATED answers once; ptr NULL: the
     * connection has closed, and its exchange ends. */
    REPLICA_AUTHENTICATE,
    REPLICA_ASK_HISTORY, /* REPLICA_HISTORY_ANSWER answers it once */
};

enum replica_log_level {
    REPLICA_ERROR,
    REPLICA_WARN,
    REPLICA_INFO,
    REPLICA_DEBUG
};

struct replica_effect {
    enum replica_effect_type type;
    enum peer_link link;
    uint64_t conn_id;
    uint64_t peers; /* one bit per member index */
    bool feeds;     /* SEND_PEER: to observers that this follower feeds */
    union {
        /* SEND_CLIENT: a whole packet with its length; valid until clear(). */
        struct slice frame;
        struct slice token;                      /* AUTHENTICATE: likewise */
        const struct history_question *question; /* likewise */
        struct peer_msg message;
        struct store_op store; /* owns a reference to its payload */
        const char *why;       /* CLOSE_CLIENT, CONNECT_PEER (or NULL),
                                * DROP_PEER: static text for the log */
        bool serving;
        struct {
            enum replica_log_level level;
            const char *event; /* static */
            /* "key=value ...", escaped; valid until clear(). */
            struct slice text;
            /* FATAL: the disk has returned data that cannot have been stored,
             * with correct checksums. */
            bool damage;
        } log; /* LOG and FATAL */
    };
};

/* Effects of any number of steps, in order, and the bytes they point to. A
 * frame for many connections is stored once. A message of zab may be merged
 * with the last one of an earlier step. */
struct replica_effects {
    struct replica_effect *items;
    size_t count, capacity;
    struct arena *bytes;
    /* 1 + index of the message that the next one may be merged with; 0:
     * none. */
    size_t merge_at;
    size_t merge_bytes; /* of its payloads */
};
void replica_effects_init(struct replica_effects *effects);
/* Empties the list, and releases references that were not taken over. */
void replica_effects_clear(struct replica_effects *effects);
void replica_effects_finish(struct replica_effects *effects);

/* Copies what config and durable point to. */
struct replica *replica_create(const struct replica_config *config,
                               const struct durable_state *durable);
/* Creates a member of another ensemble from the tree and the sessions of
 * before, which was a learner without clients. All store ops of before must be
 * complete; afterwards it can only be destroyed. */
struct replica *
replica_create_migrated(const struct replica_config *config,
                        struct replica *before,
                        const uint8_t cluster_id[PEER_CLUSTER_ID_SIZE]);
/* True if another replica can succeed this one: its tree has everything that is
 * logged, and no work is pending. */
bool replica_is_complete(const struct replica *replica);
void replica_destroy(struct replica *replica); /* replica may be NULL */
void replica_step(struct replica *replica, const struct replica_input *input,
                  struct replica_effects *effects); /* effects are appended */
/* The last transaction of the tree; 0 from the step that asks the store for
 * another tree until that is loaded. */
zxid_t replica_applied(const struct replica *replica);
/* True: step CONTINUE is due soon. */
bool replica_has_work(const struct replica *replica);
/* Returns true if the size of the committed transactions that are waiting to be
 * applied exceeds backlog_max. */
bool replica_is_backlogged(const struct replica *replica);
/* True: STORE_RESULT of appends may wait for the next other input. */
bool replica_appends_may_wait(const struct replica *replica);
/* True: all that it does is to send the leader this ACK, with its zxid. */
bool replica_only_acks_appends(const struct replica *replica,
                               struct peer_msg *ack);
/* CONTINUE is due at this monotonic time, unless another input comes first; 0:
 * it is not. */
int64_t replica_due_ms(const struct replica *replica);

/* Prefetches what the next frames will read into the cache, without any change
 * of state. */
#define REPLICA_PREFETCH_MAX 16
struct replica_prefetched {
    uint64_t conn_id;
    struct slice frame;
};
void replica_prefetch(const struct replica *replica,
                      const struct replica_prefetched *frames, size_t count);

/* The lowest protocol version between servers that can read the records in use
 * here. A server that speaks only lower ones is of an older release. */
uint32_t replica_version_least(const struct replica *replica);

/* server/ reads the state through replica/inspect.h, and includes no other
 * header of the pure folders. */

#endif
