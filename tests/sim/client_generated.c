/* Sends the requests of request_gen.h, and requests the further pages of their
 * results. */
#include "base/check.h"
#include "proto/history.h"
#include "tests/sim/client_internal.h"
#include "tests/sim/request_fields.h"
#include "tests/support/client.h"

/* A client that watches this many paths removes watches, which keeps the number
 * of events moderate. */
#define WATCHED_PATHS_MANY 16U
#define WATCHED_PATHS_MAX 28U

static bool stat_in_model(void *context, struct slice path,
                          struct zk_stat *stat)
{
    const struct clients *clients = context;
    const struct model_state *state =
        model_at(clients->model, path, UINT64_MAX);

    *stat = model_stat(state);
    return state->exists;
}

static struct slice child_in_model(void *context, struct slice path,
                                   size_t index)
{
    const struct clients *clients = context;
    const struct model_path *parent = model_find(clients->model, path);
    const struct model_path *child = model_next_child(parent, NULL, UINT64_MAX);

    for (; index > 0; index--) {
        child = model_next_child(parent, child, UINT64_MAX);
    }
    return child->path;
}

void generated_init(struct clients *clients, struct client *client)
{
    static const char *const credentials[] = {GEN_SUPER, GEN_ALICE, NULL,
                                              GEN_BOB, NULL};

    client->gen =
        (struct request_gen){.source = {.prng = &client->prng},
                             .tree = {stat_in_model, child_in_model, clients},
                             .fences = clients->features.fences,
                             .author = client->index};
    if (clients->features.generated_percent > 0) {
        client->credentials = credentials[prng_below(&client->prng, 5)];
        client->reads_flags = client_draw(client, 4);
    }
}

/* Returns true if the connection is or could become an administrator. */
static bool may_be_privileged(const struct client *client)
{
    for (size_t i = 0; i < client->ids.sent; i++) {
        const struct zk_auth *id = &client->ids.items[i];

        if (id->super || slice_equal_text(id->id, GEN_ALICE_ID) ||
            slice_equal_text(id->id, GEN_BOB_ID)) {
            return true;
        }
    }
    return false;
}

/* Returns the operations that the client must not generate now. Only the
 * simulated operator may change the ensemble, and client.c decides when a
 * session is closed. */
static uint64_t omitted_now(const struct clients *clients,
                            const struct client *client)
{
    uint64_t omitted = clients->features.omitted | GEN_BIT(CLOSE_SESSION);

    if (may_be_privileged(client) || clients->features.skip_acl) {
        omitted |= GEN_ENSEMBLE_OPS;
    }
    if (client->watches.count >= WATCHED_PATHS_MAX) {
        omitted |= GEN_BIT(ADD_WATCH) | GEN_BIT(SET_WATCHES) |
                   GEN_BIT(SET_WATCHES2) |
                   (client->keeper.active ? GEN_BIT(MULTI_READ) : 0);
    }
    return omitted;
}

static struct slice draw_watched_path(struct client *client)
{
    size_t index = prng_below(&client->prng, client->watches.count);

    return arena_copy(client->gen.arena, client->watches.items[index].path);
}

/* Replaces the operations of a multi by checks. Their number is the limit of
 * release 0.3.0, or one more. */
static void make_oversized(struct client *client, struct client_request *multi)
{
    size_t count = LARGE_MULTI_OPS + (client_draw(client, 4) ? 0U : 1U);
    struct client_request *ops =
        ARENA_NEW(client->gen.arena, struct client_request, count);

    for (size_t i = 0; i < count; i++) {
        ops[i] = (struct client_request){
            .op = ZK_OP_CHECK, .path_version = {SLICE_LITERAL("/"), -1}};
    }
    if (client_draw(client, 2)) {
        ops[count - 1].path_version.version = INT32_MAX;
    }
    multi->multi.ops = ops;
    multi->multi.count = count;
}

/* Replaces the operations of a multi by a checkFullStat of /l, whose stat also
 * depends on the sessions that are being closed. */
static void make_stat_check(struct client *client, struct client_request *multi)
{
    struct client_request *op =
        ARENA_NEW(client->gen.arena, struct client_request, 1);
    struct zk_check_full_stat_request *check = &op->check_full_stat;

    *op = (struct client_request){
        .op = ZK_OP_CHECK_FULL_STAT,
        .check_full_stat = {.path = SLICE_LITERAL("/l"), .version = -1}};
    (void)gen_stat(&client->gen, check->path, &check->stat);
    gen_vary_stat(&client->gen, &check->stat);
    multi->multi.ops = op;
    multi->multi.count = 1;
}

/* Adapts a request to what only the client knows. */
static void adapt(const struct clients *clients, struct client *client,
                  struct client_request *request)
{
    switch ((int)request->op) {
        case ZK_OP_CHECK_WATCHES:
        case ZK_OP_REMOVE_WATCHES:
            if (client->watches.count > 0 && !client_draw(client, 4)) {
                request->path_type.path = draw_watched_path(client);
            }
            break;
        case ZK_OP_EXISTS:
        case ZK_OP_GET_DATA:
        case ZK_OP_GET_CHILDREN:
        case ZK_OP_GET_CHILDREN2:
        case ZK_OP_FILTERED_LIST:
        case ZK_OP_LIST_WITH_DATA:
        case ZK_OP_CHILDREN_SAMPLE:
            request->path_watch.watch &=
                client->watches.count < WATCHED_PATHS_MAX;
            break;
        case ZK_OP_REMOVE_RECURSIVE:
            /* All clients keep creating children of these znodes. The children
             * of /l are ephemeral, so closing sessions delete them too. */
            if (client_draw(client, 4)) {
                request->remove_recursive =
                    (struct zk_remove_recursive_request){
                        slice_from_text(client_draw(client, 4) ? "/q" : "/l"),
                        -1};
            }
            break;
        case ZK_OP_RESTORE_ZNODE:
            /* All clients keep creating sequential children of these znodes. */
            if (request->restore_znode.flags == 0 && client_draw(client, 8)) {
                request->restore_znode.path =
                    slice_from_text(client_draw(client, 2) ? "/q" : "/l");
            }
            break;
        case ZK_OP_MULTI:
            if (client_draw(client, 2000)) {
                make_oversized(client, request);
                sim_count(clients->sim,
                          "multis with 10,000 operations or more");
            } else if (client_draw(client, 8)) {
                make_stat_check(client, request);
            }
            break;
        case ZK_OP_HISTORY:
            /* The checks of the history do not model redactions. */
            if (clients->history &&
                request->history.question == ZK_HISTORY_FORGET) {
                request->history.question = ZK_HISTORY_LOG;
            }
            break;
        default:
            break;
    }
}

static void send_follow_up(struct clients *clients, struct client *client)
{
    struct arena *arena = client->gen.arena;
    struct slice frame = arena_copy(
        arena, slice_after(buf_bytes(&client->follow_up), sizeof(int32_t)));
    struct client_request request;

    CHECK(client_request_decode(frame, arena, &request) == 0);
    buf_clear(&client->follow_up);
    send_request(clients, client, &request)->follows_up = true;
}

void generated_draw(struct clients *clients, struct client *client)
{
    struct request_gen *gen = &client->gen;
    struct client_request request;

    gen->arena = send_begin(client);
    gen->omitted = omitted_now(clients, client);
    gen->session_id = client->session_id;
    gen->zxid = client->zxid;
    if (client->follow_up.len > 0 && client_draw(client, 2)) {
        send_follow_up(clients, client);
        return;
    }
    if (client->watches.count >= WATCHED_PATHS_MANY &&
        client_draw(client, 16)) {
        request = (struct client_request){
            .op = ZK_OP_REMOVE_WATCHES,
            .path_type = {draw_watched_path(client), ZK_WATCHER_ANY}};
    } else {
        request_gen_draw(gen, &request);
        adapt(clients, client, &request);
    }
    if (request.op == ZK_OP_PING) {
        send_ping(clients, client);
    } else if (request.op == ZK_OP_AUTH || request.op == ZK_OP_SASL) {
        auth_send(clients, client, &request);
    } else {
        (void)send_generated(clients, client, &request);
    }
}

void generated_race_close(struct clients *clients, struct client *client)
{
    struct client_request request = {
        .op = ZK_OP_REMOVE_RECURSIVE,
        .remove_recursive = {SLICE_LITERAL("/l"), -1}};

    client->gen.arena = send_begin(client);
    if (!client_draw(client, 4)) {
        request.op = ZK_OP_MULTI;
        make_stat_check(client, &request);
    }
    (void)send_request(clients, client, &request);
}

void generated_take_reply(struct client *client, const struct ask *ask,
                          const struct client_reply *reply)
{
    struct client_request next = ask->request;

    if (next.op == ZK_OP_FIND && reply->find.walk != 0 &&
        (ask->follows_up || next.find.walk == 0)) {
        next.find.walk = reply->find.walk;
    } else if ((next.op == ZK_OP_SESSIONS || next.op == ZK_OP_LOAD) &&
               !slice_is_absent(reply->report.next)) {
        next.report.after = reply->report.next;
    } else {
        return;
    }
    next.xid = 0;
    buf_clear(&client->follow_up);
    client_request_encode(&next, &client->follow_up);
}
