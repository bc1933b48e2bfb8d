/* Defines struct replica, the state of a server. It consists of smaller
 * structs, each of which belongs to one source file.
 *
 * Each step passes its input to one handler. The effects that zab produces are
 * either routed immediately (store operations and messages) or queued
 * (deliveries, barriers and tree records). The scheduler (scheduler.h) then
 * runs pending work within the budget of the step (base/budget.h).
 *
 * Three kinds of work can span many steps, and at most one of each kind is in
 * progress at a time.
 *
 * A delivery applies a transaction. All client frames except pings wait, so
 * that no client sees a partially applied transaction.
 *
 * A job runs a long read or collects a checkpoint. Other frames are processed
 * in the meantime, but deliveries usually wait (read/job.c).
 *
 * The preparation of a large multi makes writes and deliveries wait
 * (write/multi.c).
 *
 * A frame that must wait is copied to its connection's inbox, and the
 * connection is paused, so waiting frames are limited to the data that the
 * server has already read. wait.h describes how waiting work is resumed. Frames
 * can also wait because of fair queuing (tenants/fair_queue.h). */
#ifndef CORRAL_REPLICA_INTERNAL_H
#define CORRAL_REPLICA_INTERNAL_H

#include "proto/tick.h"
#include "replica/clients/confirm.h"
#include "replica/clients/conns.h"
#include "replica/clients/drain.h"
#include "replica/clients/missed_events.h"
#include "replica/clients/resume.h"
#include "replica/costs.h"
#include "replica/ensemble/leader.h"
#include "replica/ensemble/learner.h"
#include "replica/read/jobs.h"
#include "replica/scheduler.h"
#include "replica/snapshot/disk.h"
#include "replica/stats/counts.h"
#include "replica/tenants/fair_queue.h"
#include "replica/tenants/fences.h"
#include "replica/write/deliver.h"
#include "replica/write/replay_buffer.h"
#include "replica/write/resend.h"
#include "replica/write/space.h"
#include "znode/acl.h"
#include "znode/watch.h"

/* The limit on the total size of the requests that are waiting for a result
 * from the leader. A single request may take the total over this limit. The
 * limit keeps a stalled disk or busy learners from exhausting the leader's
 * memory. A small server uses a lower limit (space.requests_max). */
#define WAITS_BYTES_MAX ((size_t)32 * 1024 * 1024)
/* The limit on the number of znodes that the waiting requests may delete
 * recursively. Without it, a client could queue many seconds of work on the
 * leader before fair queuing becomes active. */
#define WAITS_REMOVALS_MAX ((size_t)16 * ZK_REMOVE_RECURSIVE_MAX)
/* The space in a message between servers that is reserved for the header and
 * the client's credentials. The rest is available for a request or a
 * transaction. */
#define PEER_HEADER_RESERVE 524288U

/* State that lasts for the lifetime of the process (replica.c). */
struct server_state {
    int64_t started_ms;
    unsigned inspections; /* The number of unreleased inspect_freeze_state()
                             calls. */
    bool started;
    /* True once REPLICA_FATAL has been emitted. All later inputs are
     * ignored. */
    bool fatal;
    /* True if work is pending, which only REPLICA_CONTINUE resumes. */
    bool work_left;
    /* The time at which delayed COMMITs must be sent, or 0 if there are
     * none. */
    int64_t commits_due_ms;
    /* True if the disk is low on space, or would be after a staged restore. */
    bool disk_low;
    /* The last REPLICA_DISK_SPACE input. reserve_bytes is 0 before the first
     * one, and if the server keeps no reserve. */
    struct {
        uint64_t free_bytes, reserve_bytes;
        bool reported_low;
    } disk;
    /* True if the quorum oracle (oraclePath) last allowed this server to
     * continue without the other voter. */
    bool oracle;
};

struct replica {
    struct replica_config config;
    struct arena *texts; /* Holds the strings in config and policy. */
    struct auth_policy policy;
    uint64_t self_id;
    bool standalone;

    struct zab *zab;
    struct tree *tree;
    struct prep *prep;
    struct session_table *sessions;
    struct session_table *locals; /* Sessions that only this server knows. */
    uint64_t local_last; /* The counter in the last local session ID. */
    struct watch_table *watches;

    /* The following fields are valid only during a step. */
    struct replica_effects *out;
    struct arena *arena; /* Reset at the start of each step. */
    int64_t now_ms, wall_ms;
    struct budget budget;
    struct buf scratch;
    /* The path of the current read, for log messages about slow or oversized
     * replies. The path points into the request, so the function that sets this
     * field must clear it before returning. */
    struct slice reading;

    zxid_t zxid_delivered;
    struct epoch_table epochs; /* The recent epochs up to zxid_delivered. */
    /* No ACL or subtree ACL has changed after zxid_permissions (see
     * ZK_HISTORY_PROBE). fence_changes is the value that fences.table->changes
     * had at that zxid. */
    zxid_t zxid_permissions;
    uint64_t fence_changes;
    struct server_state server;
    struct role role;
    struct service service;
    /* The last zxid that the leader's history has from ZooKeeper, or 0 if the
     * leader's NEW_EPOCH did not show it. */
    zxid_t leader_import_end;
    /* The time by which ZooKeeper has stopped serving the imported sessions, or
     * 0 before this server's first role. */
    int64_t import_grace_until_ms;
    struct replica_members members;
    struct operators operators;
    struct conns conns;
    enum drain_phase drain;
    int64_t drain_began_ms;
    bool lock_wait_logged; /* See lock_wait_tick(). */
    struct identities identities;
    struct fair_queue fair_queue;
    struct linear linear;
    struct admin_queries admin_queries;
    struct replica_fences fences;
    struct missed_events missed;
    struct replay_buffer replay;
    struct resume resume;

    /* The scheduler, and the queues of work that is waiting to run. */
    struct scheduler scheduler;
    struct wait_lists waiting;
    struct route route;
    struct delivery delivery;
    struct job job;
    struct large_multi multi;

    /* Requests and replies exchanged between the leader and learners. */
    struct forwarded_requests waits;
    struct space space;
    struct resend resend;
    struct proposals proposals;
    struct learner_queue learners;
    /* Replies from the leader that are not yet due (struct ordered_reply). */
    struct ring ordered_replies;
    struct status status;
    struct confirmations confirmations;
    struct digests digests;
    struct snapshot_check snapshot_check;
    struct dispute dispute;
    struct observer_master *observer_master;

    struct slow *slow;
    struct load load;
    struct checkpoint checkpoint;
    struct cleanup cleanup;
    struct backup *backups;
    int64_t backup_time_ms; /* See inspect_server.backup_time_ms. */
    struct finds *finds;
    struct restore *restore;
    struct staged_restore staged;
    struct containers *containers;
    /* The path of a container that the leader must retain before it accepts
     * another request (znode/prep_retain.c), or empty. */
    struct buf container_to_retain;
    /* If a prefix of that path must be retained next, the length of the prefix.
     * Otherwise 0. */
    size_t container_prefix_len;
    struct counts counts;
    struct activity *activity;
};

/* Returns true if this server has been removed from the ensemble but may still
 * answer reads. It does so briefly before it disconnects its clients, because
 * the client that removed it may be connected here and ask for the remaining
 * members. */
static inline bool may_read_after_removal(const struct replica *r)
{
    return r->members.removed && !r->load.active && !r->load.tree_outdated;
}

/* Returns true if a transaction is partially applied or an inspection is in
 * progress. No request may access the tree in the meantime. */
static inline bool tree_is_busy(const struct replica *r)
{
    return r->delivery.active || r->server.inspections > 0;
}

/* Returns true if all client frames must wait, because the tree is busy or the
 * server is not serving. */
static inline bool frames_must_wait(const struct replica *r)
{
    return tree_is_busy(r) || !(r->service.serving || r->service.read_only ||
                                may_read_after_removal(r));
}

/* Returns what a request must wait for if to_leader_can_send() is false. */
static inline enum wait_kind leader_wait_kind(const struct replica *r)
{
    return r->resend.phase == RESEND_IDLE ? WAIT_CAPACITY : WAIT_SERVING;
}

/* Returns true if the connection has been sent a watch event of a transaction
 * that may have further events. No reply may carry that transaction's zxid yet:
 * if the connection broke, the client would restore its watches from that zxid
 * and never receive the remaining events. */
static inline bool conn_awaits_events(const struct replica *r,
                                      const struct conn *conn)
{
    return r->delivery.active && conn->zxid_sent == r->delivery.zxid;
}

/* Returns true if this server must not accept clients while it is the leader
 * (leaderServes=no). */
static inline bool leader_rejects_clients(const struct replica *r)
{
    return r->config.leads_only && !r->standalone;
}

/* Returns true if the self-check has found corruption in the loaded data. */
static inline bool tree_is_corrupt(const struct replica *r)
{
    return r->digests.check == SELF_CHECK_FAILED;
}

/* Returns why this server does not serve the connection, or NULL if it does.
 * The operator can always connect, in order to inspect and repair the server.
 */
static inline const char *conn_refusal(const struct replica *r,
                                       const struct conn *conn)
{
    if (conn->is_operator) {
        return NULL;
    }
    if (tree_is_corrupt(r)) {
        return "this server's data is corrupt";
    }
    return r->role.leading && leader_rejects_clients(r) && !conn->internal
               ? "the leader does not accept clients (leaderServes=no)"
               : NULL;
}

/* Returns true if the last applied transaction was a part of a restore. */
static inline bool restore_is_staged(const struct replica *r)
{
    return part_queue_count(&r->staged.parts) > 0;
}

/* Returns the czxid of /zookeeper/config, which is the zxid at which the tree
 * was last restored from a backup (see restore.c). */
static inline zxid_t last_restore_zxid(const struct replica *r)
{
    return znode_czxid(tree_find(r->tree, SLICE_LITERAL("/zookeeper/config")));
}

/* Returns true if writing this many bytes would leave the disk low on space. */
static inline bool disk_lacks_space(const struct replica *r, uint64_t bytes)
{
    return r->server.disk.reported_low ||
           (bytes > 0 && r->server.disk.reserve_bytes > 0 &&
            r->server.disk.free_bytes < r->server.disk.reserve_bytes + bytes);
}

/* Returns true if the leader has memory for another proposal of any size. */
static inline bool proposals_fit_in_memory(const struct replica *r)
{
    return zab_undelivered_bytes(r->zab) + r->route.queued_bytes <
           r->config.writes_memory_max;
}

/* Returns true if fair queuing is active because several identities are using
 * the ensemble. */
static inline bool fair_queue_active(const struct replica *r)
{
    return r->now_ms < r->identities.requests.until_ms;
}

/* Decodes a request into r->arena, and deducts the cost from the step's work
 * budget. */
static inline int request_decode(struct replica *r, struct slice frame,
                                 struct client_request *request)
{
    int err = client_request_decode(frame, r->arena, request);

    budget_charge_bytes(&r->budget, frame.len);
    if (err != 0) {
        budget_charge_path(&r->budget, frame.len);
    } else if (request->op == ZK_OP_MULTI || request->op == ZK_OP_MULTI_READ) {
        budget_charge(&r->budget, request->multi.count / 2);
    }
    return err;
}

static inline size_t multi_read_request_max(const struct replica *r)
{
    return max_size(
        r->config.multi_read.request_max,
        max_size(r->config.reply_size_max, r->config.frame_size_max));
}

/* Returns the size limit of the reply to a multiRead. The HTTP API keeps the
 * ordinary limit, because its responses have a separate memory budget. */
static inline size_t multi_read_reply_max(const struct replica *r,
                                          const struct conn *conn)
{
    const struct multi_read_limits *limits = &r->config.multi_read;
    size_t max =
        conn->keeper_mode ? limits->keeper_reply_max : limits->reply_max;

    return max_size(conn->internal ? 0 : max, r->config.reply_size_max);
}

/* Returns the maximum number of child names that a read may list in one step.
 * The following functions give similar limits for other kinds of work. */
static inline size_t max_names_per_step(const struct replica *r)
{
    return (size_t)r->config.slice_units * 5 / 2; /* 10,000 by default */
}
static inline size_t max_bytes_per_step(const struct replica *r)
{
    /* 2 MB by default */
    return (size_t)r->config.slice_units * BUDGET_BYTES_PER_UNIT;
}
/* Returns the number of path lookups, encoded records or added watches that fit
 * into one step. */
static inline size_t max_znodes_per_step(const struct replica *r)
{
    return (size_t)r->config.slice_units / 4;
}
static inline size_t max_watch_removals_per_step(const struct replica *r)
{
    return (size_t)r->config.slice_units / 2;
}

/* ---- effects.c */
struct replica_effect *effect_push(struct replica *r,
                                   enum replica_effect_type type);
void replica_log(struct replica *r, enum replica_log_level level,
                 const char *event, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Emits REPLICA_FATAL and makes the replica ignore all further inputs. The
 * caller may set log.damage in the returned effect. */
struct replica_effect *replica_fatal(struct replica *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Quotes, escapes and truncates text for a log line. The result is valid until
 * r->scratch is used again. */
const char *quote_for_log(struct replica *r, struct slice text);

/* Looks up a znode without checking permissions. Sets *node to NULL on
 * failure. */
static inline enum zk_code read_lookup_znode(const struct replica *r,
                                             struct slice path,
                                             const struct znode **node)
{
    *node = NULL;
    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    /* ZooKeeper treats an empty path as the root. */
    *node = tree_find(r->tree, path.len == 0 ? SLICE_LITERAL("/") : path);
    return *node == NULL ? ZK_NO_NODE : ZK_OK;
}

static inline bool read_allowed(const struct replica *r,
                                const struct conn *conn, uint32_t acl_id,
                                enum zk_perm perm)
{
    return r->config.skip_acl ||
           tree_acl_allows(r->tree, acl_id, perm, conn->auth.items,
                           conn->auth.count);
}

/* Returns true if the subtree ACLs allow the client to read the path. A denied
 * read is recorded in the statistics. */
static inline bool fence_authorize_read(struct replica *r, struct conn *conn,
                                        struct slice path)
{
    return !fences_exist(r->fences.table) ||
           fence_read_cache_covers(r->fences.table, conn->fence_pass, path) ||
           fence_check_read(r, conn, path);
}

static inline struct conn *conn_find(const struct replica *r, uint64_t id)
{
    struct map_link *link = map_find_number(&r->conns.by_id, id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct conn, by_id);
}

/* Extends the connection's session because the client is alive. A learner does
 * so by reporting the session to the leader. */
static inline void conn_touch(struct replica *r, struct conn *conn)
{
    if (conn->touched_ms != r->now_ms || !r->role.leading) {
        conn_extend_session(r, conn);
    }
}

/* Returns true if an ensemble of count members is standalone, so that no other
 * server can have a copy of its data. A single server that can grow by reconfig
 * is not standalone, because learners join it before the change. */
static inline bool members_are_standalone(const struct replica *r, size_t count)
{
    return count == 1 && (!r->config.reconfig || r->config.standalone_enabled);
}

#endif
