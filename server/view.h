/* What admin/ sees of the process: plain data, filled in by its owners. The
 * loop's thread. */
#ifndef CORRAL_SERVER_VIEW_H
#define CORRAL_SERVER_VIEW_H

#include "proto/peer.h"
#include "server/archive.h" /* archive_count() */
#include "server/history/status.h"
#include "server/process/waiting.h"
#include "store/store.h"

struct loop;
struct config;
struct replica;

/* What clients make the server hold, in bytes, and how many were closed because
 * it was too much. */
struct net_memory {
    uint64_t held, held_max, closed;
};

/* The links to another server. */
struct net_peer_info {
    uint64_t id;
    bool up[PEER_LINKS_COUNT];
    uint32_t version; /* of the quorum link, else of the election link; or 0 */
    char address[64]; /* as last connected, "" when never */
    uint64_t unsent[PEER_LINKS_COUNT]; /* bytes */
    uint64_t bytes_in, bytes_out, connects, refused;
};

/* Where a server is that moves in from ZooKeeper (migrateFrom). */
struct migrate_view {
    const char *stage;   /* static text: "looking", "copying", ... */
    bool follows;        /* it has all that ZooKeeper's leader committed */
    uint64_t leader_id;  /* of ZooKeeper's servers; 0: none is known */
    char address[300];   /* of that one, or of the one last tried */
    char why[192];       /* there is no leader; or "" */
    uint64_t received;   /* transactions since the start */
    zxid_t zxid_checked; /* our tree was compared with ZooKeeper's; 0: never */
    bool differs;        /* and was not the same */
};

struct loop_view {
    const struct config *config;
    struct replica *replica; /* for replica/inspect.h */
    uint16_t client_port;
    size_t clients; /* connections */
    struct net_memory client_memory;
    struct store_stats store;
    struct history_status history;
    uint64_t disk_free_bytes;
    size_t disk_queued;   /* operations without a result */
    uint64_t disk_slow;   /* times that it was logged as slow */
    int64_t disk_sync_ms; /* what the log's writes take of late */
    uint64_t looks;       /* for a leader, in the last ten minutes */
    /* The number of these elections that ended in the same epoch (rejoins) and
     * in a new epoch (leader_changes). */
    uint64_t rejoins, leader_changes;
    uint64_t slow_steps; /* of over 20 ms of CPU time; each was logged */
    uint64_t audit_lost; /* lines that the audit log lacks */
    /* How long there has been no leader, and no link to some voter. */
    int64_t voters_missing_ms;
    char waiting[WAITING_SIZE]; /* why it does not serve; "": it does */
    bool uses_tls;
    int certificate_days; /* with TLS: until our first one ends; -1: it has */
};
void loop_view(struct loop *loop, struct loop_view *view);
int64_t loop_now_ms(const struct loop *loop); /* of this wake-up, monotonic */
/* "/127.0.0.1:1234", "" when the connection is gone. */
void loop_client_address(const struct loop *loop, uint64_t conn_id, char *text,
                         size_t size);
/* False: this server does not follow ZooKeeper's ensemble. */
bool loop_migrate_view(const struct loop *loop, struct migrate_view *view);
/* Have its data come from such an ensemble? */
bool loop_has_migrated(const struct loop *loop);
/* In which attempt to move in: server/migrate/cluster.h. */
uint32_t loop_move_attempt(const struct loop *loop);
/* False: there is no such member, or no ensemble. */
bool loop_peer_info(const struct loop *loop, size_t member_index,
                    struct net_peer_info *info);

#endif
