/* A read-only view of the process for admin/. The structures are plain data
 * that the owning modules fill in. Call these functions on the event loop
 * thread. */
#ifndef CORRAL_SERVER_VIEW_H
#define CORRAL_SERVER_VIEW_H

#include "proto/peer.h"
#include "server/disk/archive.h" /* archive_get_counts() */
#include "server/history/status.h"
#include "server/loop/memory_monitor.h"
#include "server/process/waiting.h"
#include "store/store.h"

struct loop;
struct config;
struct membership;
struct replica;

/* The memory held for clients and its limit, in bytes, and the number of
 * connections closed for exceeding the limit. */
struct net_memory {
    uint64_t held, held_max, closed;
    uint64_t kernel;      /* the part of `held` that is in send buffers */
    uint64_t connections; /* the fixed memory of the opened connections */
};

/* What the client sockets have counted since startup. */
struct net_counts {
    uint64_t tls_pending; /* the TLS handshakes that are in progress now */
    uint64_t rejected;    /* the connections that exceeded a limit */
    uint64_t tls_failed, handshake_timeouts, oversized_requests;
};

/* The number of client connections that were closed for each reason. */
struct net_disconnects {
    struct net_disconnect {
        const char *reason;
        uint64_t count;
    } * rows;
    size_t count, capacity;
};

/* A configuration mistake for which a handshake was refused. */
enum peer_mismatch {
    PEER_MISMATCH_NONE,
    PEER_MISMATCH_SECRET,  /* the shared secret is wrong or missing */
    PEER_MISMATCH_PORTS,   /* the quorum and election ports are swapped */
    PEER_MISMATCH_VERSION, /* there is no common protocol version */
};

/* The status of the links to one other server. */
struct net_peer_info {
    uint64_t id;
    bool up[PEER_LINKS_COUNT];
    /* protocol version of the quorum link, else of the election link, else 0 */
    uint32_t version;
    char address[64]; /* last connected address, or "" if never connected */
    /* The source address of the server's quorum link if it replicates from this
     * server without being a member, and otherwise "". */
    char non_member_address[64];
    uint16_t client_port, tls_port;    /* as the server last announced, or 0 */
    uint64_t unsent[PEER_LINKS_COUNT]; /* bytes queued on each link */
    uint64_t bytes_in, bytes_out, connects, refused;
    enum peer_mismatch mismatch; /* the cause of a recent refusal */
};

/* The progress of a migration from ZooKeeper (migrateFrom). */
struct migrate_view {
    const char *stage; /* a static string such as "looking" or "copying" */
    /* this server has all of ZooKeeper's committed transactions */
    bool follows;
    uint64_t leader_id; /* the id of ZooKeeper's leader, or 0 if unknown */
    char address[300];  /* the leader's address, or the last address tried */
    char why[192];      /* why no leader is known, or "" */
    uint64_t received;  /* transactions received since startup */
    /* zxid at which the tree was last compared with ZooKeeper's, or 0 */
    zxid_t zxid_checked;
    bool differs; /* the comparison with ZooKeeper's tree found a mismatch */
    /* Clients could not read some znode, which `why` then describes. */
    bool too_large;
    /* ZooKeeper's configuration, or an empty slice if it is unknown. It is
     * valid until the end of the wake-up. */
    struct slice config;
};

struct loop_view {
    const struct config *config;
    const struct membership *membership;
    struct replica *replica; /* only for the functions in replica/inspect.h */
    uint16_t client_port;
    size_t clients;    /* number of client connections */
    bool clients_full; /* the client ports refuse new connections */
    struct net_memory client_memory;
    struct net_counts client_counts;
    struct memory_monitor memory;
    const struct net_disconnects *disconnects;
    struct store_stats store;
    struct history_status history;
    uint64_t disk_free_bytes;
    size_t disk_queued;   /* disk operations that have not completed */
    uint64_t disk_slow;   /* log batches that were reported as slow */
    int64_t disk_sync_ms; /* recent average time to write and sync the log */
    uint64_t looks;       /* leader elections in the last ten minutes */
    /* The number of these elections that ended in the same epoch (rejoins) and
     * in a new epoch (leader_changes). */
    uint64_t rejoins, leader_changes;
    /* number of event loop steps that were logged for using over 20 ms of CPU
     * time */
    uint64_t slow_steps;
    uint64_t audit_lost; /* audit records that could not be written */
    uint64_t fatal_errors, digest_mismatches; /* including earlier runs */
    /* How long the server has been without a leader while some voter is
     * unreachable. */
    int64_t voters_missing_ms;
    bool fresh_import;              /* see zab_is_fresh_import() */
    bool lockout_failed;            /* see server/maintenance/takeover.h */
    bool identifying_voters;        /* see net_peer_is_identifying_voters() */
    struct wait_reason wait_reason; /* why the server is not serving */
    bool quorum_secret_shared;      /* see net_peer_secret_is_shared() */
    bool uses_tls;
    /* With TLS, the days until the first certificate expires, or -1 if one has
     * expired. */
    int certificate_days;
    /* True if the links between servers require TLS, and this server's
     * certificate for those links or one of its CAs has expired. */
    bool quorum_certificate_expired;
    /* Whether any CRL, or a CRL for the links between servers, has expired. */
    bool crl_expired, quorum_crl_expired;
    /* The checksum and size of the shortest revocation list that a listener
     * uses. The lists differ only until every listener has loaded the file. */
    uint32_t revoked_keys_checksum;
    size_t revoked_keys;
    /* Why a listener has rejected its new certificate files, or NULL. */
    const char *certificates_rejected;
    bool revoked_keys_unlisted; /* The reason is an outdated revocation list. */
};
void loop_view(struct loop *loop, struct loop_view *view);
/* Returns the monotonic time of the current wake-up. */
int64_t loop_now_ms(const struct loop *loop);
/* Writes the client's address in the form "/127.0.0.1:1234", or "" if the
 * connection is closed. */
void loop_client_address(const struct loop *loop, uint64_t conn_id, char *text,
                         size_t size);
/* Returns true if the client ports listen only on loopback addresses, although
 * a connected member runs on another machine. */
bool loop_clients_are_loopback_only(const struct loop *loop);
/* Fills in the migration's progress. Returns false if this server is not
 * following a ZooKeeper ensemble. */
bool loop_migrate_view(const struct loop *loop, struct migrate_view *view);
/* Returns true if this server's data was migrated from a ZooKeeper ensemble. */
bool loop_has_migrated(const struct loop *loop);
/* Returns the number of the current migration attempt (see
 * server/migrate/cluster.h). */
uint32_t loop_migration_attempt(const struct loop *loop);
/* Fills in the status of the links to a member. Returns false if there is no
 * such member or the server is standalone. */
bool loop_peer_info(const struct loop *loop, size_t member_index,
                    struct net_peer_info *info);

#endif
