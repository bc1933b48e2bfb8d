/* A fake server for the tests of admin/. */
#include "admin_rig.h"

#include <stdio.h>
#include <string.h>

struct admin_fake fake;

/* ---- functions that admin.c calls ---- */

void loop_view(struct loop *loop, struct loop_view *view)
{
    static const struct net_disconnects no_disconnects;

    *view = (struct loop_view){
        .config = &fake.config,
        .membership = &fake.membership,
        .replica = (struct replica *)(void *)loop, /* never dereferenced */
        .client_port = 2181,
        .clients = fake.conns,
        .client_memory = {.held = 6, .held_max = 7, .closed = 8},
        .store = {.data_bytes = 11, .log_bytes = 22},
        .disk_free_bytes = 5,
        .disconnects = &no_disconnects,
    };
    view->wait_reason.code =
        fake.server.serving ? WAIT_CODE_NONE : WAIT_CODE_NO_QUORUM;
}
void loop_client_address(const struct loop *loop, uint64_t conn_id, char *text,
                         size_t size)
{
    (void)loop;
    (void)snprintf(text, size, "/10.0.0.1:%u", (unsigned)conn_id);
}
/* The fake server is not migrating from ZooKeeper. */
bool loop_migrate_view(const struct loop *loop, struct migrate_view *view)
{
    (void)loop;
    (void)view;
    return false;
}
bool loop_has_migrated(const struct loop *loop)
{
    (void)loop;
    return false;
}
uint32_t loop_migration_attempt(const struct loop *loop)
{
    (void)loop;
    return 0;
}
int loop_run_migrate_command(struct loop *loop, struct slice order,
                             char why[LOOP_WHY_SIZE])
{
    (void)loop;
    (void)order;
    (void)why;
    return 0;
}
bool inspect_cluster_id(const struct replica *replica,
                        uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    (void)replica;
    (void)id;
    return false;
}

void inspect_differing_voters(const struct replica *replica, struct buf *out)
{
    (void)replica;
    (void)out;
}
uint64_t inspect_competing_leader(const struct replica *replica)
{
    (void)replica;
    return 0;
}
uint64_t inspect_lock_wait(const struct replica *replica, int64_t *left_ms)
{
    (void)replica;
    *left_ms = 0;
    return 0;
}
struct zab_voter_status inspect_voter_status(const struct replica *replica)
{
    (void)replica;
    return (struct zab_voter_status){0};
}
void inspect_format_servers(const struct replica *replica, uint64_t members,
                            struct buf *out)
{
    (void)replica;
    (void)members;
    (void)out;
}
struct admin_state *loop_admin_state(struct loop *loop)
{
    (void)loop;
    return &fake.admin;
}
int64_t loop_now_ms(const struct loop *loop)
{
    (void)loop;
    return fake.now_ms;
}
void loop_input(struct loop *loop, struct replica_input *input)
{
    (void)loop;
    cr_assert(input->type == REPLICA_RESET_STATS ||
              input->type == REPLICA_RESET_CONN_STATS);
    fake.resets[input->type == REPLICA_RESET_CONN_STATS]++;
}
void inspect_server(const struct replica *replica, struct inspect_server *view)
{
    (void)replica;
    *view = fake.server;
    view->ops = fake.ops;
    view->reads = &fake.reads;
    view->writes = &fake.writes;
    view->commits = &fake.commits;
    view->steps = fake.steps;
}
uint64_t inspect_format_lags(const struct replica *replica, struct buf *out)
{
    (void)replica;
    (void)out;
    return 0;
}

bool inspect_learner(const struct replica *replica, size_t index,
                     struct inspect_learner *learner)
{
    (void)replica;
    *learner = fake.learners[index];
    return fake.server.role == ZAB_LEADING && learner->id != 0;
}
size_t inspect_quotas_count(const struct replica *replica)
{
    (void)replica;
    return fake.quotas_count;
}
bool inspect_path_is_public(const struct replica *replica, struct slice path)
{
    (void)replica;
    (void)path;
    return true;
}

bool inspect_quota_next(const struct replica *replica, const void **cursor,
                        struct inspect_quota *quota)
{
    size_t place = (size_t)(uintptr_t)*cursor;

    (void)replica;
    if (place == fake.quotas_count) {
        return false;
    }
    *quota = fake.quotas[place];
    *cursor = (const void *)(uintptr_t)(place + 1);
    return true;
}
bool loop_clients_are_loopback_only(const struct loop *loop)
{
    (void)loop;
    return false;
}

bool loop_peer_info(const struct loop *loop, size_t index,
                    struct net_peer_info *info)
{
    (void)loop;
    if (index >= sizeof(fake.peers) / sizeof(fake.peers[0])) {
        return false;
    }
    *info = fake.peers[index];
    return info->id != 0;
}
bool inspect_conn_next(const struct replica *replica, uint64_t *cursor,
                       struct inspect_conn *conn)
{
    (void)replica;
    if (*cursor == fake.conns) {
        return false;
    }
    ++*cursor;
    *conn = (struct inspect_conn){.conn_id = *cursor, .last_op = "NA"};
    if (*cursor % 2 == 0) {
        conn->session_id = *cursor;
    }
    return true;
}
bool inspect_local_session_next(const struct replica *replica, uint64_t *cursor,
                                struct inspect_session *session)
{
    (void)replica;
    if (*cursor == fake.server.local_sessions) {
        return false;
    }
    *session =
        (struct inspect_session){.id = ++*cursor + 0xa0, .deadline_ms = 5000};
    return true;
}
bool inspect_session_next(const struct replica *replica, uint64_t *cursor,
                          struct inspect_session *session)
{
    (void)replica;
    if (*cursor == fake.sessions) {
        return false;
    }
    ++*cursor;
    /* The deadlines are unsorted and fall into seven buckets. */
    *session = (struct inspect_session){
        .id = *cursor, .deadline_ms = 1000 * (int64_t)(*cursor * 5 % 7 + 1)};
    return true;
}
bool inspect_ephemeral_session_next(const struct replica *replica, uint64_t *id)
{
    (void)replica;
    return ++*id <= fake.sessions;
}
bool inspect_ephemeral_next(const struct replica *replica, uint64_t session_id,
                            const void **cursor, struct arena *arena,
                            struct slice *path)
{
    (void)replica;
    (void)session_id;
    if (*cursor != NULL) {
        *cursor = NULL;
        return false;
    }
    *cursor = &fake;
    *path = arena_copy(arena, SLICE_LITERAL("/e"));
    return true;
}
/* Returns the watches of three paths, each with the same number of watches. */
bool inspect_watch_next(const struct replica *replica, bool by_path,
                        const void **cursor, struct inspect_watch *watch)
{
    static const char names[] = "/x/y/z";
    size_t place = (size_t)(uintptr_t)*cursor;

    (void)replica;
    if (place == fake.watches) {
        return false;
    }
    watch->path = slice_make(
        names + (by_path ? place * 3 / fake.watches : place % 3) * 2, 2);
    watch->session_id = by_path ? place : place / 3;
    watch->conn_id = watch->session_id + 1;
    *cursor = (const void *)(uintptr_t)(place + 1);
    return true;
}
void inspect_point(const struct replica *replica, struct inspect_point *point)
{
    (void)replica;
    *point = (struct inspect_point){0};
}

struct inspect_dispute inspect_dispute(const struct replica *r)
{
    (void)r;
    return (struct inspect_dispute){0};
}

size_t inspect_digests(const struct replica *replica,
                       const struct inspect_digest **digests)
{
    (void)replica;
    *digests = &fake.digest;
    return fake.digest.zxid != 0 ? 1 : 0;
}
void inspect_freeze_state(struct replica *replica)
{
    (void)replica;
    fake.holds++;
    fake.holds_most =
        fake.holds > fake.holds_most ? fake.holds : fake.holds_most;
}
void inspect_unfreeze_state(struct replica *replica)
{
    (void)replica;
    fake.holds--;
}
enum zk_code inspect_may_administer(const struct replica *replica,
                                    const struct inspect_credentials *who)
{
    (void)replica;
    return slice_equal(who->scheme, SLICE_LITERAL("ip")) ? fake.may_administer
                                                         : ZK_AUTH_FAILED;
}
void loop_close_client(struct loop *loop, uint64_t conn_id, const char *why)
{
    (void)loop;
    (void)conn_id;
    (void)why;
    fake.closed++;
}

/* ---- the rig ---- */

struct loop *admin_rig_loop(void)
{
    return (struct loop *)(void *)&fake;
}

void admin_rig_set_up(void)
{
    memset(&fake, 0, sizeof(fake));
    fake.server.serving = true;
    fake.server.role = ZAB_LEADING;
    fake.server.phase = ZAB_PHASE_LEADING;
    fake.config.tick_ms = 1000;
    fake.config.data_dir = "/d";
    fake.config.log_dir = "/l";
    fake.now_ms = 1;
}

char *admin_rig_run(struct admin_job *job, int *slices)
{
    struct buf out = {0};

    *slices = 1;
    while (!admin_step(job, &out)) {
        fake.now_ms++;
        ++*slices;
    }
    admin_end(job);
    cr_expect_eq(fake.holds, 0);
    buf_append(&out, slice_make("", 1));
    return (char *)out.data;
}
