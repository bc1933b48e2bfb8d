/* Compares the views of replica/inspect.h with the reference model. Each check
 * returns NULL, or a description of the difference. */
#include "tests/sim/inspection.h"

#include "base/utf8.h"
#include "proto/record.h"
#include "proto/redaction.h"
#include "replica/inspect.h"
#include "tests/sim/model_access.h"
#include "tests/sim/request_gen.h"
#include "tests/sim/sim_internal.h"

#define TICKS_PER_INSPECTION 100
#define ARENA_SIZE ((size_t)4096)

/* One inspection of one server. */
struct inspection {
    const struct replica *replica;
    struct inspect_server summary;
    struct model_view view; /* of a client that has only an address */
};

static const char *check_records(const struct inspection *inspection)
{
    const struct model_view *view = &inspection->view;
    const void *cursor = NULL;
    struct znode_record record;
    struct buf path = {0};
    uint64_t count = 0;
    bool equal = true;

    while (inspect_record_next(inspection->replica, &cursor, &path, &record)) {
        const struct model_state *state =
            model_at(view->model, record.path, view->zxid);

        equal = equal && state->exists && state->mzxid == record.mzxid &&
                state->sequence == record.sequence;
        count++;
    }
    buf_deinit(&path);
    /* As in ZooKeeper, the number of znodes includes the root twice. */
    return equal && count + 1 == inspection->summary.znodes
               ? NULL
               : "the dump of the znodes differs from the model";
}

static const char *check_ephemerals(const struct inspection *inspection)
{
    const struct model_view *view = &inspection->view;
    uint64_t id = 0, count = 0;

    while (inspect_ephemeral_session_next(inspection->replica, &id)) {
        const void *cursor = NULL;
        struct slice path;

        while (inspect_ephemeral_next(inspection->replica, id, &cursor,
                                      view->arena, &path)) {
            if (model_view_state(view, path)->owner != id) {
                return "an ephemeral znode is listed for another session";
            }
            count++;
        }
    }
    return count == inspection->summary.ephemerals
               ? NULL
               : "the number of ephemeral znodes is wrong";
}

static const char *check_quotas(const struct inspection *inspection)
{
    const void *cursor = NULL;
    struct inspect_quota quota;
    size_t count = 0;

    while (inspect_quota_next(inspection->replica, &cursor, &quota)) {
        const struct model_state *state =
            model_view_state(&inspection->view, quota.path);

        if (quota.count != state->subtree_count ||
            quota.bytes != state->subtree_bytes) {
            return "the usage of a quota differs from the model";
        }
        count++;
    }
    return count == inspect_quotas_count(inspection->replica)
               ? NULL
               : "the number of quotas is wrong";
}

static const char *check_watches(const struct inspection *inspection)
{
    for (int by_path = 0; by_path < 2; by_path++) {
        struct inspect_watch watch = {0};
        const void *cursor = NULL;
        uint64_t count = 0;

        while (
            inspect_watch_next(inspection->replica, by_path, &cursor, &watch)) {
            if (inspect_path_is_public(inspection->replica, watch.path) !=
                model_fences_allow(&inspection->view, watch.path,
                                   ZK_PERM_READ)) {
                return "a path is wrongly considered public or protected";
            }
            count++;
        }
        if (count != inspection->summary.watches_data) {
            return "the number of data watches is wrong";
        }
    }
    return NULL;
}

static const char *check_connections(const struct inspection *inspection)
{
    const struct replica *replica = inspection->replica;
    struct inspect_session session;
    struct inspect_conn conn, found;
    uint64_t cursor = 0, count = 0;

    while (inspect_conn_next(replica, &cursor, &conn)) {
        if (!inspect_conn_find(replica, conn.conn_id, &found) ||
            found.session_id != conn.session_id ||
            inspect_conn_memory(replica, conn.conn_id) >
                inspect_client_memory(replica)) {
            return "the views of a connection are inconsistent";
        }
        count++;
    }
    if (count != inspection->summary.connections) {
        return "the number of connections is wrong";
    }
    for (cursor = count = 0;
         inspect_local_session_next(replica, &cursor, &session); count++) {
        if (!model_session_is_local(session.id)) {
            return "a global session is listed as local";
        }
    }
    return count == inspection->summary.local_sessions
               ? NULL
               : "the number of local sessions is wrong";
}

static const char *check_administrators(const struct inspection *inspection)
{
    static const char *const users[][2] = {{GEN_ALICE, GEN_ALICE_ID},
                                           {GEN_BOB, GEN_BOB_ID},
                                           {GEN_SUPER, GEN_SUPER_ID}};
    struct zk_auth ids[2] = {inspection->view.ids[0]};
    struct inspect_credentials who = {.scheme = SLICE_LITERAL("ip"),
                                      .address = ids[0].id};
    struct model_view view = inspection->view;

    if (inspect_may_administer(inspection->replica, &who) != ZK_NO_AUTH) {
        return "an address makes a client an administrator";
    }
    who.scheme = SLICE_LITERAL("x509");
    if (inspect_may_administer(inspection->replica, &who) != ZK_AUTH_FAILED) {
        return "a missing certificate is accepted";
    }
    /* The second ID of this certificate is the superuser's. */
    who.certificate =
        SLICE_LITERAL("CN=a" UTF8_INVALID_BYTE FEATURES_X509_SUPER);
    if (inspect_may_administer(inspection->replica, &who) != ZK_OK) {
        return "the superuser's certificate is rejected";
    }
    who.scheme = SLICE_LITERAL("digest");
    view.ids = ids;
    view.ids_count = 2;
    for (size_t i = 0; i < 3; i++) {
        who.auth = slice_from_text(users[i][0]);
        ids[1] =
            (struct zk_auth){who.scheme, slice_from_text(users[i][1]), i == 2};
        if (inspect_may_administer(inspection->replica, &who) !=
            (model_is_administrator(&view) ? ZK_OK : ZK_NO_AUTH)) {
            return "the administrators differ from the model";
        }
    }
    return NULL;
}

static const char *check_redactions(const struct inspection *inspection)
{
    const struct model_view *view = &inspection->view;
    const struct model_state *parent =
        model_view_state(view, SLICE_LITERAL(REDACTIONS_PATH));
    struct redaction_list list =
        inspect_redactions(inspection->replica, view->arena);

    return list.count == parent->children_count &&
                   list.next == parent->sequence &&
                   (inspect_redactions_version(inspection->replica) != 0) ==
                       parent->exists
               ? NULL
               : "the redactions differ from the model";
}

static const char *check_ensemble(const struct inspection *inspection)
{
    const struct replica *replica = inspection->replica;
    const struct inspect_server *summary = &inspection->summary;
    struct inspect_member members[INSPECT_MEMBERS_MAX];
    const struct inspect_digest *digests;
    size_t count = inspect_digests(replica, &digests);
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];
    struct inspect_learner learner;
    struct wait_reason reason;
    struct slice text;
    zxid_t changed;
    unsigned up = 0;

    for (size_t i = 0; i < summary->members; i++) {
        up += inspect_learner(replica, i, &learner) && learner.up;
    }
    if (summary->role == ZAB_LEADING && up != summary->learners) {
        return "the number of learners is wrong";
    }
    if (inspect_members(replica, inspection->view.arena, members) >
            summary->members ||
        (count > 0 && digests[count - 1].zxid > summary->zxid)) {
        return "the members or the digests are inconsistent";
    }
    if (inspect_last_members_change(replica, &changed, &text) &&
        model_hash(text) != model_view_state(&inspection->view,
                                             SLICE_LITERAL("/zookeeper/config"))
                                ->data) {
        return "the last membership change differs from the model";
    }
    if (summary->leader_id != 0 && inspect_voters_are_missing(replica)) {
        return "a server that knows its leader waits for voters";
    }
    inspect_not_serving_reason(replica, &reason);
    return reason.code == WAIT_CODE_NONE &&
                   inspect_cluster_id(replica, cluster_id)
               ? NULL
               : "a server that is serving is waiting or has no cluster ID";
}

/* Returns true if the server's tree is a committed state, and sets *zxid. */
static bool has_committed_tree(struct sim *sim, const struct server *server,
                               zxid_t *zxid)
{
    struct inspect_server summary;
    struct inspect_point point;

    inspect_server(server->replica, &summary);
    inspect_point(server->replica, &point);
    *zxid = point.zxid;
    return summary.serving && !sim_tree_is_corrupt(sim, server->id) &&
           point.whole && point.zxid != 0 &&
           point.zxid == replica_durable_zxid(server->replica) &&
           point.zxid <= model_zxid(checker_model(sim->checker));
}

static void inspect(struct sim *sim, const struct server *server)
{
    static const char *(*const checks[])(const struct inspection *) = {
        check_records,    check_ephemerals,     check_quotas,
        check_watches,    check_administrators, check_connections,
        check_redactions, check_ensemble};
    const struct zk_auth address = {SLICE_LITERAL("ip"),
                                    SLICE_LITERAL("192.0.2.1"), false};
    struct model *model = checker_model(sim->checker);
    struct inspection inspection = {.replica = server->replica,
                                    .view = {.model = model,
                                             .features = &sim->options.features,
                                             .ids = &address,
                                             .ids_count = 1}};
    const char *wrong;

    if (!has_committed_tree(sim, server, &inspection.view.zxid)) {
        return;
    }
    sim_count(sim, "servers inspected");
    inspect_server(server->replica, &inspection.summary);
    inspection.view.arena = arena_create(ARENA_SIZE);
    wrong = model_compare_at(model, inspect_tree(server->replica),
                             inspection.view.zxid);
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]) && wrong == NULL;
         i++) {
        wrong = checks[i](&inspection);
    }
    if (wrong != NULL) {
        sim_fail(sim, "Inspection: server %u at 0x%llx: %s", server->id,
                 (unsigned long long)inspection.view.zxid, wrong);
    }
    arena_destroy(inspection.view.arena);
}

static void freeze(struct replica *replica, void *context)
{
    (void)context;
    inspect_freeze_state(replica);
}

static void unfreeze(struct replica *replica, void *context)
{
    (void)context;
    inspect_unfreeze_state(replica);
}

/* Finishes a dump that began in an earlier tick. */
static void finish_dump(struct sim *sim, struct inspections *inspections)
{
    struct server *server = server_of(sim, inspections->frozen);

    if (server->incarnation != inspections->incarnation || server->fatal) {
        inspections->frozen = 0;
    } else if (!server->paused) {
        inspections->frozen = 0;
        inspect(sim, server);
        server_call(sim, server, unfreeze, NULL);
    }
}

void inspections_tick(struct sim *sim)
{
    struct inspections *inspections = &sim->inspections;
    struct prng *prng = &inspections->prng;
    struct server *server;
    uint64_t choice;

    if (inspections->frozen != 0) {
        finish_dump(sim, inspections);
        return;
    }
    if (sim->options.clients_idle || sim->calm ||
        prng_below(prng, TICKS_PER_INSPECTION) != 0) {
        return;
    }
    server = server_of(sim, 1 + (unsigned)prng_below(prng, sim->servers_count));
    choice = prng_below(prng, 16);
    if (!server->up || server->paused || server->fatal) {
        return;
    }
    if (choice < 2) {
        server_input(sim, server,
                     &(struct replica_input){
                         .type = choice == 0 ? REPLICA_RESET_STATS
                                             : REPLICA_RESET_CONN_STATS});
    } else if (choice < 6) {
        inspections->frozen = server->id;
        inspections->incarnation = server->incarnation;
        server_call(sim, server, freeze, NULL);
    } else {
        inspect(sim, server);
    }
}

void inspections_check_line(struct sim *sim, struct slice line)
{
    for (size_t i = 0; i < line.len; i++) {
        if (line.ptr[i] < ' ' && line.ptr[i] != '\t') {
            sim_fail(sim, "Log: a line contains a control character: %.*s",
                     (int)i, line.ptr);
            return;
        }
    }
}

struct slice inspections_find_expired(struct sim *sim)
{
    const struct model_path *expired = model_find_expired(
        checker_model(sim->checker),
        server_wall_ms(sim, server_of(sim, sim_leader(sim))));

    return expired == NULL ? (struct slice){0} : expired->path;
}
