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
 * in the meantime, but deliveries usually wait (read_job.c).
 *
 * The preparation of a large multi makes writes and deliveries wait (multi.c).
 *
 * A frame that must wait is copied to its connection's inbox, and the
 * connection is paused, so waiting frames are limited to the data that the
 * server has already read. Frames can also wait because of fair queuing
 * (turns.h). */
#ifndef CORRAL_REPLICA_INTERNAL_H
#define CORRAL_REPLICA_INTERNAL_H

#include "replica/clients/conns.h"
#include "replica/clients/missed_events.h"
#include "replica/costs.h"
#include "replica/ensemble/leader.h"
#include "replica/ensemble/learner.h"
#include "replica/read/jobs.h"
#include "replica/scheduler.h"
#include "replica/snapshot/disk.h"
#include "replica/stats/counts.h"
#include "replica/tenants/fair_queue.h"
#include "replica/tenants/fences.h"
#include "znode/acl.h"
#include "znode/watch.h"

#define TICK_MS 20
/* Limit for the bytes of requests that wait for a reply; the one that exceeds
 * it is the last. Neither a disk that hangs nor learners may fill the leader's
 * memory. */
#define WAITS_BYTES_MAX ((size_t)32 * 1024 * 1024)
/* Part of a message between servers that is reserved for its header and a
 * connection's auth ids; the rest is for a request or a transaction. */
#define PEER_HEAD_ROOM 524288U

/* ---- replica.c: valid as long as the process runs */
struct server_state {
    int64_t started_ms;
    unsigned inspections; /* unreleased calls of inspect_hold() */
    bool started;
    bool fatal;     /* REPLICA_FATAL was sent: all later inputs are ignored */
    bool work_left; /* only REPLICA_CONTINUE resumes it */
    int64_t commits_due_ms; /* zab sends the COMMITs that it holds; 0: none */
    bool disk_low;
    bool oracle; /* the same value as in zab */
};

struct replica {
    struct replica_config config;
    struct arena *texts; /* strings of config and policy */
    struct auth_policy policy;
    uint64_t self_id;
    bool standalone;

    struct zab *zab;
    struct tree *tree;
    struct prep *prep;
    struct session_table *sessions;
    struct session_table *locals; /* sessions that only this server knows */
    uint64_t local_last;          /* the last id of a local session */
    struct watch_table *watches;

    /* Valid during a step. */
    struct replica_effects *out;
    struct arena *arena; /* reset when a step begins */
    int64_t now_ms, wall_ms;
    struct budget budget;
    struct buf scratch;
    /* Path of the current read, for the log of slow requests. */
    struct slice reading;

    zxid_t zxid_delivered;
    /* No ACL or subtree ACL has changed after zxid_permissions (see
     * ZK_HISTORY_PROBE). fence_changes is the value that fences.table->changes
     * had at that zxid. */
    zxid_t zxid_permissions;
    uint64_t fence_changes;
    struct server_state server;
    struct role role;
    struct service service;
    struct replica_members members;
    struct operators operators;
    struct conns conns;
    struct identities identities;
    struct turns turns;
    struct linear linear;
    struct questions questions;
    struct replica_fences fences;
    struct missed_events missed;

    /* Waiting work. */
    struct scheduler scheduler;
    struct route route;
    struct delivery delivery;
    struct job job;
    struct large_multi multi;

    /* Requests and replies between leader and learner. */
    struct waits waits;
    struct proposals proposals;
    struct learner_queue learners;
    struct ring ordered_replies; /* struct ordered_reply */
    struct status status;
    struct digests digests;
    struct feed *feed;

    struct slow *slow;
    struct load load;
    struct checkpoint checkpoint;
    struct backup *backups;
    struct finds *finds;
    struct restore *restore;
    struct containers *containers;
    struct counts counts;
    struct activity *activity;
};

/* A removed server still answers reads until it closes its clients, a moment
 * later: the client that removed the server may be connected to it, and ask for
 * the remaining members. */
static inline bool reads_after_removal(const struct replica *r)
{
    return r->members.removed && !r->load.active && !r->load.tree_outdated;
}

/* True if no client frame may be processed now: half a txn is applied, an
 * inspection holds the state, or there is no tree or leader yet. */
static inline bool frames_wait(const struct replica *r)
{
    return r->delivery.active || r->server.inspections > 0 ||
           !(r->service.serving || r->service.read_only ||
             reads_after_removal(r));
}

/* True if this server leads others and therefore takes no clients. */
static inline bool leads_only(const struct replica *r)
{
    return r->config.leads_only && !r->standalone;
}

static inline bool inboxes_hold(const struct replica *r)
{
    return !list_empty(&r->conns.inboxes) || !list_empty(&r->conns.writers) ||
           !list_empty(&r->turns.lanes[TURN_READS]) ||
           !list_empty(&r->turns.lanes[TURN_WRITES]);
}

/* True while several identities are active in the ensemble, and take turns. */
static inline bool identities_several(const struct replica *r)
{
    return r->now_ms < r->identities.several_until_ms;
}

/* Decodes a request into the arena of the step, and charges for the work. */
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

/* Limits of work that is done at once, and of one slice of longer work. */
static inline size_t names_at_once(const struct replica *r)
{
    return (size_t)r->config.slice_units * 5 / 2; /* 10,000 */
}
static inline size_t bytes_at_once(const struct replica *r)
{
    return (size_t)r->config.slice_units * BUDGET_BYTES_PER_UNIT; /* 2 MB */
}
/* For lookups by path, records made, watches set. */
static inline size_t nodes_per_slice(const struct replica *r)
{
    return (size_t)r->config.slice_units / 4;
}
static inline size_t unwatched_per_slice(const struct replica *r)
{
    return (size_t)r->config.slice_units / 2;
}

/* ---- effects.c */
struct replica_effect *effect_push(struct replica *r,
                                   enum replica_effect_type type);
void replica_log(struct replica *r, enum replica_log_level level,
                 const char *event, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The caller may set log.damage in the result. */
struct replica_effect *replica_fatal(struct replica *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Quotes, escapes and truncates text for a log line. Valid until the next
 * call. */
const char *quoted(struct replica *r, struct slice text);

static inline enum zk_code read_find(const struct replica *r, struct slice path,
                                     const struct znode **node)
{
    *node = NULL;
    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    /* ZooKeeper accepts both names for the root. */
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

static inline bool fence_admits_read(struct replica *r, struct conn *conn,
                                     struct slice path)
{
    return !fences_exist(r->fences.table) ||
           fence_pass_covers(r->fences.table, conn->fence_pass, path) ||
           fence_check_read(r, conn, path);
}

static inline struct conn *conn_find(const struct replica *r, uint64_t id)
{
    struct map_link *link = map_find_number(&r->conns.by_id, id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct conn, by_id);
}

/* The client is alive: extends its session, here or at the leader. */
static inline void conn_touch(struct replica *r, struct conn *conn)
{
    if (conn->touched_ms != r->now_ms || !r->role.leading) {
        conn_touch_now(r, conn);
    }
}

/* For an ensemble of one member: true if no other server can have its data. An
 * ensemble that can grow by a reconfig has learners before that. */
static inline bool members_are_alone(const struct replica *r, size_t count)
{
    return count == 1 && (!r->config.reconfig || r->config.standalone_enabled);
}

#endif
