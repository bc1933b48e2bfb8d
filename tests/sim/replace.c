/* Replaces the tree as a restore does, but by one with the same contents, so
 * that everything clients have seen stays true. In the model it is a
 * transaction without changes. Only what no client looks at differs: the
 * versions of ACLs. */
#include "base/check.h"
#include "replica/replica_internal.h"
#include "tests/sim/sim_internal.h"

/* Nothing may be in flight that the new tree would lack. */
static bool can_replace(const struct server *server)
{
    const struct replica *r = server->replica;

    return server->up && !server->paused && can_propose_txn(r) &&
           !r->load.active && !r->delivery.active &&
           r->route.queue.count == 0 &&
           r->zxid_delivered != 0 && /* there is one to replace */
           zab_last_logged_zxid(r->zab) == r->zxid_delivered;
}

/* Returns the tree as it will be loaded. */
static struct tree *put_tree(const struct replica *r, struct buf *list)
{
    const struct znode *root = tree_find(r->tree, SLICE_LITERAL("/"));
    struct arena *arena = arena_create(4096);
    struct tree *tree = tree_create(1);

    tree_load_begin(tree);
    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        struct znode_record record = {.path = znode_path(node, arena),
                                      .data = znode_data(node),
                                      .mzxid = znode_mzxid(node),
                                      .pzxid = znode_pzxid(node),
                                      .version = znode_version(node),
                                      .aversion = znode_aversion(node) + 1,
                                      .sequence = znode_sequence(node),
                                      .ephemeral_owner = znode_owner(node)};
        struct zk_stat stat;

        znode_stat(node, &stat);
        record.czxid = stat.czxid;
        record.ctime_ms = stat.ctime;
        record.mtime_ms = stat.mtime;
        record.acl = tree_acl(r->tree, znode_acl_id(node), &record.acl_count);
        record_put_znode(list, &record);
        CHECK(tree_load(tree, &record) == 0);
    }
    tree_load_end(tree);
    arena_destroy(arena);
    return tree;
}

/* Sessions keep the time-outs that they negotiated last. Returns them as they
 * will be loaded. */
static struct session_table *put_sessions(const struct replica *r,
                                          struct buf *list)
{
    struct session_table *sessions = session_table_create(1, 1000);
    const struct session *session = NULL;

    while ((session = session_next(r->sessions, session)) != NULL) {
        struct session_record record = {
            .id = session_id(session),
            .timeout_ms = session_timeout_ms(session),
            .zxid = session_created_at_zxid(session)};

        session_password_copy(session, record.password);
        record_put_session(list, &record);
        CHECK(session_load(sessions, &record) == 0);
    }
    return sessions;
}

void replace_tree(struct sim *sim)
{
    struct server *leader = server_of(sim, sim_leader(sim));
    struct store_op ops[] = {
        {.type = STORE_SNAP_BEGIN, .owner = STORE_FOR_REPLICA},
        {.type = STORE_SNAP_CHUNK, .owner = STORE_FOR_REPLICA}};
    struct session_table *sessions;
    struct marker_record marker;
    const struct replica *r;
    struct buf list = {0};
    struct tree *tree;

    if (sim_leader(sim) == 0 || !can_replace(leader)) {
        return;
    }
    r = leader->replica;
    tree = put_tree(r, &list);
    sessions = put_sessions(r, &list);
    members_record_encode(r, &list);
    marker = (struct marker_record){
        .zxid = zab_next_zxid(r->zab),
        .tree_digest = tree_digest(tree),
        .session_digest = session_digest(sessions),
        .znode_count = tree_count(r->tree) - 1,
        .session_count = session_count(sessions),
    };
    record_put_marker(&list, &marker);
    session_table_destroy(sessions);
    if (sim->histories != NULL) {
        histories_restored(sim->histories, marker.zxid, tree);
    } else {
        tree_destroy(tree);
    }
    ops[0].zxid = marker.zxid;
    ops[1].payload = blob_copy(buf_bytes(&list));
    buf_deinit(&list);
    sim_trace(sim, leader->id, "! gets another tree");
    sim_count(sim, "trees replaced");
    sim->events++;
    disk_submit(sim, leader, ops, 2);
    server_give(sim, leader, &(struct zab_input){.type = ZAB_IN_REPLACE});
}
