/* Read-only views of a replica, for four-letter words, metrics and checkers. */
#include "replica/inspect.h"

#include <inttypes.h>

#include "base/check.h"
#include "proto/server_id.h"
#include "replica/replica_internal.h"

/* Returns the size of the reply that the job is building. */
static size_t job_reply_bytes(const struct job *job)
{
    return job->conn == NULL ? 0
                             : max_size(job->bytes.len, job->multi.reserved);
}

/* Returns the size of the reply for which memory is being prepared. */
static size_t prepared_reply_bytes(const struct reply_memory *memory)
{
    return memory->holder == NULL ? 0 : memory->holder->measured_reply;
}

bool inspect_conn_has_job(const struct replica *replica, uint64_t id)
{
    const struct conn *holder = replica->conns.reply_memory.holder;

    return (replica->job.conn != NULL && conn_id(replica->job.conn) == id) ||
           (holder != NULL && conn_id(holder) == id);
}

uint64_t inspect_conn_identity(const struct replica *replica, uint64_t conn_id)
{
    const struct conn *conn = conn_find(replica, conn_id);

    return conn == NULL ? IDENTITY_NONE : conn->identity->by_hash.key.number;
}

size_t inspect_client_memory(const struct replica *replica)
{
    return replica->conns.held + watch_bytes(replica->watches) +
           job_reply_bytes(&replica->job) +
           prepared_reply_bytes(&replica->conns.reply_memory);
}

size_t inspect_conn_memory(const struct replica *replica, uint64_t conn_id)
{
    const struct conn *conn = conn_find(replica, conn_id);

    if (conn == NULL) {
        return 0;
    }
    return conn->inbox_bytes + conn->auth_bytes +
           watch_conn_bytes(replica->watches, conn_id) +
           (replica->job.conn == conn ? job_reply_bytes(&replica->job) : 0) +
           (replica->conns.reply_memory.holder == conn ? conn->measured_reply
                                                       : 0) +
           (conn->replies == NULL ? 0 : reply_queue_bytes(conn->replies));
}

static void count_learners(const struct replica *replica,
                           struct inspect_server *server)
{
    server->synced_observers = observer_master_synced_count(replica);
    for (size_t i = 0; i < server->members; i++) {
        struct zab_learner_status learner;

        server->voters += zab_member_is_voter(replica->zab, i);
        if (server->role != ZAB_LEADING ||
            !zab_get_learner_status(replica->zab, i, &learner)) {
            continue;
        }
        server->learners += learner.up;
        server->synced_voters += learner.synced && learner.voter;
        server->synced_observers += learner.synced && !learner.voter;
    }
}

static uint64_t count_syncs(const struct ring *barriers)
{
    uint64_t count = 0;

    for (size_t i = 0; i < barriers->count; i++) {
        const struct barrier *barrier = ring_at(barriers, i);

        count += barrier->kind == BARRIER_SYNC;
    }
    return count;
}

int64_t inspect_backup_time_ms(const struct replica *replica)
{
    return replica->backup_time_ms > replica->config.backup_time_ms
               ? replica->backup_time_ms
               : replica->config.backup_time_ms;
}

void inspect_server(const struct replica *replica,
                    struct inspect_server *server)
{
    size_t self = zab_member_index(replica->zab, replica->self_id);

    *server = (struct inspect_server){
        .role = zab_role(replica->zab),
        .leader_id = zab_leader_id(replica->zab),
        .phase = zab_get_phase(replica->zab),
        .members = (unsigned)zab_slots_count(replica->zab),
        .leader_uptime_ms =
            replica->role.leading
                ? replica->now_ms - replica->role.leading_since_ms
                : 0,
        .election = replica->counts.times.election,
        .sync = replica->counts.times.sync,
        .unavailable = replica->counts.times.unavailable,
        .zab = *zab_counts(replica->zab),
        .serving = replica->service.serving,
        .read_only = replica->service.read_only,
        .corrupt = tree_is_corrupt(replica),
        .draining = replica->drain != DRAIN_NONE,
        .standalone = replica->standalone,
        .sole_quorum = zab_is_quorum(replica->zab, UINT64_C(1) << self),
        .disk_low = replica->server.disk_low,
        .disk_slow = zab_disk_is_slow(replica->zab),
        .disk_hangs = zab_disk_hangs(replica->zab),
        .disk_behind = zab_disk_is_behind(replica->zab),
        .unstored_bytes = zab_ahead_bytes(replica->zab),
        .client_advice = advice_get(replica),
        .disk_sync_latency_ms = zab_sync_latency_ms(replica->zab),
        .tree_memory = tree_memory(replica->tree),
        .tree_memory_max = space_local_limit(replica),
        .limits_open = tree_quotas_count(replica->tree) > 0 &&
                       prep_anyone_may_set_quotas(
                           replica->tree, replica->config.administrators),
        .root_open = replica->config.restricts_root &&
                     replica->service.serving && access_root_is_open(replica),
        .backup_time_ms = inspect_backup_time_ms(replica),
        .fences = replica->fences.table->enforced,
        .epoch = zab_epoch(replica->zab),
        .epoch_accepted = zab_epoch_accepted(replica->zab),
        .zxid = replica->zxid_delivered,
        .zxid_logged = zab_last_logged_zxid(replica->zab),
        .zxid_committed = zab_committed(replica->zab),
        .checkpoint_zxid = replica->checkpoint.zxid,
        .checkpoint_wall_ms = replica->checkpoint.wall_ms,
        .uptime_ms = replica->server.started
                         ? replica->now_ms - replica->server.started_ms
                         : 0,
        .received = replica->counts.received,
        .sent = replica->counts.sent,
        .connections = map_count(&replica->conns.by_id),
        .outstanding = replica->conns.outstanding,
        .waiting = replica->conns.waiting,
        .latency_ms_min = replica->counts.latency.min,
        .latency_ms_max = replica->counts.latency.max,
        .requests = replica->counts.latency.count,
        .znodes = tree_count(replica->tree),
        .ephemerals = tree_ephemerals_count(replica->tree),
        .data_size = tree_data_size(replica->tree),
        .long_lists = tree_long_list_count(replica->tree),
        .sessions = session_count(replica->sessions),
        .local_sessions = session_count(replica->locals),
        .watches = watch_count(replica->watches),
        .watches_data = watch_count_data_watches(replica->watches),
        .watch_paths = watch_count_data_watch_paths(replica->watches),
        .watch_conns = watch_count_data_watch_conns(replica->watches),
        .tree_digest = tree_digest(replica->tree),
        .session_digest = session_digest(replica->sessions),
        .auth_failed = replica->counts.auth_failed,
        .sessions_expired = replica->counts.sessions_expired,
        .checkpoints = replica->counts.checkpoints,
        .connections_refused = replica->counts.connections_refused,
        .traffic = replica->counts.traffic,
        .checkpoint_ms = replica->counts.checkpoint_ms,
        .ops = replica->counts.ops,
        .reads = &replica->counts.answers[ZK_OP_READ],
        .writes = &replica->counts.answers[ZK_OP_WRITE],
        .commits = &replica->counts.commits,
        .steps = replica->counts.steps,
    };
    count_learners(replica, server);
    server->pending_syncs = count_syncs(&replica->proposals.barriers) +
                            count_syncs(&replica->learners.barriers);
    if (replica->counts.latency.count > 0) {
        server->latency_ms_avg = (double)replica->counts.latency.sum /
                                 (double)replica->counts.latency.count;
    }
}

bool inspect_learner(const struct replica *replica, size_t index,
                     struct inspect_learner *learner)
{
    struct zab_learner_status view;

    if (!zab_get_learner_status(replica->zab, index, &view)) {
        return false;
    }
    *learner = (struct inspect_learner){
        .id = view.id,
        .voter = view.voter,
        .up = view.up,
        .synced = view.synced,
        .stage = view.stage,
        .sent = view.sent,
        .acked = view.acked,
        .heard_ms = view.ticks_silent * TICK_MS,
        .lag_ms = view.ticks_lag * TICK_MS,
    };
    return true;
}

uint64_t inspect_format_lags(const struct replica *replica, struct buf *out)
{
    const struct zab *master = observer_master_zab(replica);
    const struct zab *zab = master != NULL ? master : replica->zab;
    struct zab_learner_status learner;

    for (size_t i = 0; i < zab_slots_count(zab); i++) {
        if (zab_get_learner_status(zab, i, &learner) && learner.up) {
            buf_printf(out, "%s%llu=%llu", out->len > 0 ? ", " : "",
                       (unsigned long long)server_number(learner.id),
                       (unsigned long long)learner.ticks_lag * TICK_MS);
        }
    }
    return zab_lag_limit_ticks(zab) * TICK_MS;
}

struct zab_voter_status inspect_voter_status(const struct replica *replica)
{
    return zab_get_voter_status(replica->zab);
}

void inspect_format_servers(const struct replica *replica, uint64_t members,
                            struct buf *out)
{
    for (uint64_t left = members; left != 0; left &= left - 1) {
        uint64_t id =
            zab_member_id(replica->zab, (size_t)__builtin_ctzll(left));

        buf_printf(out, "%s%" PRIu64, left == members ? "" : ", ",
                   server_number(id));
    }
}

uint64_t inspect_lock_wait(const struct replica *replica, int64_t *left_ms)
{
    const struct session *session = session_find_placeholder(replica->sessions);
    int64_t deadline_ms;

    if (session == NULL || !replica->service.serving) {
        return 0;
    }
    deadline_ms = session_deadline_ms(session);
    *left_ms = deadline_ms == 0                ? session_timeout_ms(session)
               : deadline_ms > replica->now_ms ? deadline_ms - replica->now_ms
                                               : 0;
    return session_id(session);
}

void inspect_not_serving_reason(const struct replica *replica,
                                struct wait_reason *reason)
{
    if (replica->service.serving) {
        *reason = (struct wait_reason){0};
    } else {
        zab_get_wait_reason(replica->zab, reason);
    }
}

bool inspect_voters_are_missing(const struct replica *replica)
{
    return zab_may_be_missing_voters(replica->zab);
}

uint64_t inspect_election_count(const struct replica *replica)
{
    return zab_counts(replica->zab)->looks;
}

uint64_t inspect_competing_leader(const struct replica *replica)
{
    return zab_competing_leader(replica->zab);
}

zxid_t inspect_members_record(const struct replica *replica,
                              struct arena *arena, struct members *record)
{
    struct store_members last = zab_members(replica->zab);

    *record = (struct members){0};
    if (last.payload != NULL) {
        int err = members_decode(blob_bytes(last.payload), arena, record);

        CHECK(err == 0); /* zab has already decoded this record. */
    }
    return last.zxid;
}

size_t inspect_members(const struct replica *replica, struct arena *arena,
                       struct inspect_member items[INSPECT_MEMBERS_MAX])
{
    struct members members;
    zxid_t zxid = inspect_members_record(replica, arena, &members);
    size_t count = 0;

    for (size_t i = 0; i < zab_slots_count(replica->zab); i++) {
        uint64_t id = zab_member_id(replica->zab, i);
        const struct member *now = members_find(&members.now, id);
        const struct member *any =
            now != NULL ? now : members_find(&members.old, id);

        if (id == 0) {
            continue;
        }
        items[count++] = (struct inspect_member){
            .index = i,
            .id = id,
            .named = zab_member_is_listed(replica->zab, i),
            .now = zxid == 0 || now != NULL,
            .is_static = members.is_static,
            .address = any != NULL ? any->address : (struct slice){NULL, 0},
        };
    }
    return count;
}

/* Returns true if zoo.cfg lists only this server, but the server has been
 * waiting for other voters since startup. Other differences between zoo.cfg and
 * a dynamic record are normal. */
static bool waits_although_configured_alone(const struct replica *replica)
{
    struct inspect_server server;

    inspect_server(replica, &server);
    return !server.serving && !server.sole_quorum &&
           server.zxid_logged == replica->config.configured_alone_at;
}

void inspect_differing_voters(const struct replica *replica, struct buf *out)
{
    struct blob *record = zab_members(replica->zab).payload;
    const char *separator = "";
    struct members members;
    struct arena *arena;

    if (record == NULL || replica->config.zab.joins) {
        return;
    }
    arena = arena_create(1024);
    CHECK(members_decode(blob_bytes(record), arena, &members) == 0);
    if (members_payload_is_static(blob_bytes(record))
            ? members_hash_voters(&members.now) !=
                  replica->members.configured_voters
            : waits_although_configured_alone(replica)) {
        for (size_t i = 0; i < members.now.count; i++) {
            if (members.now.items[i].weight > 0) {
                buf_printf(out, "%s%" PRIu64, separator,
                           server_number(members.now.items[i].id));
                separator = ", ";
            }
        }
    }
    arena_destroy(arena);
}

bool inspect_last_members_change(const struct replica *replica, zxid_t *zxid,
                                 struct slice *text)
{
    const struct znode *node =
        tree_find(replica->tree, SLICE_LITERAL("/zookeeper/config"));

    if (replica->members.record.payload == NULL || replica->members.joint ||
        node == NULL) {
        return false;
    }
    *zxid = replica->members.record.zxid;
    *text = znode_data(node);
    return true;
}

bool inspect_has_members_record(const struct replica *replica)
{
    return zab_members(replica->zab).payload != NULL;
}

bool inspect_cluster_id(const struct replica *replica,
                        uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    return zab_cluster_id(replica->zab, id);
}

bool inspect_is_fresh_import(const struct replica *replica)
{
    return zab_is_fresh_import(replica->zab);
}

static void fill_conn_view(const struct conn *conn, struct inspect_conn *view)
{
    const struct conn_counts *counts = &conn->counts;

    *view = (struct inspect_conn){
        .conn_id = conn_id(conn),
        .session_id = conn->state == CONN_OPEN || conn->state == CONN_READ_ONLY
                          ? conn->session_id
                          : 0,
        .read_only = conn->state == CONN_READ_ONLY,
        .queued = conn->outstanding,
        .received = counts->received,
        .sent = counts->sent,
        .last_op = counts->last_op,
        .established_wall_ms = counts->established_wall_ms,
        .timeout_ms = conn->session == NULL ? conn->read_only_ms
                                            : session_timeout_ms(conn->session),
        .last_cxid = counts->last_cxid,
        .last_zxid = counts->last_zxid,
        .last_response_ms = counts->last_response_ms,
        .latency_ms_last = counts->latency_last,
        .latency_ms_min = counts->latency_min,
        .latency_ms_max = counts->latency_max,
    };
    if (counts->latency_count > 0) {
        view->latency_ms_avg =
            (double)counts->latency_sum / (double)counts->latency_count;
    }
}

bool inspect_conn_find(const struct replica *replica, uint64_t conn_id,
                       struct inspect_conn *conn)
{
    const struct conn *found = conn_find(replica, conn_id);

    if (found == NULL) {
        return false;
    }
    fill_conn_view(found, conn);
    return true;
}

/* Gets the next connection. If the connection at the cursor has closed, the
 * iteration continues with the next higher ID, because IDs increase in order of
 * arrival. */
bool inspect_conn_next(const struct replica *replica, uint64_t *cursor,
                       struct inspect_conn *conn)
{
    const struct conn *at = conn_find(replica, *cursor);
    bool closed = at == NULL;

    do {
        at = conn_next(replica, at);
    } while (closed && at != NULL && conn_id(at) <= *cursor);
    if (at == NULL) {
        return false;
    }
    *cursor = conn_id(at);
    fill_conn_view(at, conn);
    return true;
}

static bool next_session(const struct session_table *table, uint64_t *cursor,
                         struct inspect_session *session)
{
    const struct session *at = NULL;

    if (*cursor != 0) {
        at = session_find(table, *cursor);
        if (at == NULL) {
            /* The session has ended, which cannot happen during
             * inspect_freeze_state(). */
            return false;
        }
    }
    at = session_next(table, at);
    if (at == NULL) {
        return false;
    }
    *cursor = session_id(at);
    *session = (struct inspect_session){
        .id = session_id(at),
        .timeout_ms = session_timeout_ms(at),
        .deadline_ms = session_deadline_ms(at),
        .conn_id = session_conn(at),
    };
    return true;
}

bool inspect_session_next(const struct replica *replica, uint64_t *cursor,
                          struct inspect_session *session)
{
    return next_session(replica->sessions, cursor, session);
}

bool inspect_local_session_next(const struct replica *replica, uint64_t *cursor,
                                struct inspect_session *session)
{
    return next_session(replica->locals, cursor, session);
}

bool inspect_ephemeral_session_next(const struct replica *replica,
                                    uint64_t *session_id)
{
    *session_id = tree_ephemeral_session_next(replica->tree, *session_id);
    return *session_id != 0;
}

bool inspect_ephemeral_next(const struct replica *replica, uint64_t session_id,
                            const void **cursor, struct arena *arena,
                            struct slice *path)
{
    const struct znode *node =
        tree_ephemeral_next(replica->tree, session_id, *cursor);

    *cursor = node;
    if (node == NULL) {
        return false;
    }
    *path = znode_path(node, arena);
    return true;
}

bool inspect_watch_next(const struct replica *replica, bool by_path,
                        const void **cursor, struct inspect_watch *watch)
{
    struct watch_view view;
    bool more = by_path ? watch_next_by_path(replica->watches, cursor, &view)
                        : watch_next_by_conn(replica->watches, cursor, &view);

    if (!more) {
        return false;
    }
    watch->path = view.path;
    if (watch->conn_id != view.conn_id || watch->session_id == 0) {
        const struct conn *conn = conn_find(replica, view.conn_id);

        watch->conn_id = view.conn_id;
        watch->session_id = conn == NULL ? 0 : conn->session_id;
    }
    return true;
}

size_t inspect_quotas_count(const struct replica *replica)
{
    return tree_quotas_count(replica->tree);
}

bool inspect_quota_next(const struct replica *replica, const void **cursor,
                        struct inspect_quota *quota)
{
    struct tree_quota view;

    if (!tree_quota_next(replica->tree, cursor, &view)) {
        return false;
    }
    *quota = (struct inspect_quota){.path = view.path,
                                    .count_limit = view.count_limit,
                                    .bytes_limit = view.bytes_limit,
                                    .count = view.count,
                                    .bytes = view.bytes};
    return true;
}

size_t inspect_digests(const struct replica *replica,
                       const struct inspect_digest **digests)
{
    *digests = replica->digests.items;
    return replica->digests.count;
}

void inspect_freeze_state(struct replica *replica)
{
    replica->server.inspections++;
}

void inspect_unfreeze_state(struct replica *replica)
{
    CHECK(replica->server.inspections > 0);
    replica->server.inspections--;
    if (replica->server.inspections == 0) {
        /* Schedule the work that arrived during the inspection. */
        replica->server.work_left = true;
    }
}

const struct tree *inspect_tree(const struct replica *replica)
{
    return replica->tree;
}

uint64_t inspect_tree_memory(const struct replica *replica)
{
    return tree_memory(replica->tree);
}

bool inspect_is_catching_up(const struct replica *replica)
{
    return replica->load.active || !replica->service.serving;
}

const struct zab *inspect_zab(const struct replica *replica)
{
    return replica->zab;
}

void inspect_point(const struct replica *replica, struct inspect_point *point)
{
    *point = (struct inspect_point){
        .zxid = replica->zxid_delivered,
        .whole = !replica->load.active && !replica->delivery.active,
        .under_way = replica->delivery.active ? replica->delivery.zxid : 0,
        .loads = replica->load.count,
        .tree_digest = tree_digest(replica->tree),
        .session_digest = session_digest(replica->sessions),
    };
}

bool inspect_session_owner(const struct replica *replica, uint64_t id,
                           uint64_t *server_id, uint64_t *attachment)
{
    const struct session *session = session_find(replica->sessions, id);

    if (session == NULL) {
        return false;
    }
    *server_id = session_owner(session);
    *attachment = session_owner_conn_token(session);
    return true;
}

bool inspect_record_next(const struct replica *replica, const void **cursor,
                         struct buf *path, struct znode_record *record)
{
    const struct znode *root = tree_find(replica->tree, SLICE_LITERAL("/"));
    const struct znode *node =
        *cursor == NULL ? root : znode_walk_next(root, *cursor);

    *cursor = node;
    if (node != NULL) {
        tree_fill_znode_record(replica->tree, node, path, record);
    }
    return node != NULL;
}
