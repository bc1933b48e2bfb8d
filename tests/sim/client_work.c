/* Chooses the requests of the clients. Besides the generated requests, clients
 * send simple reads and writes of a few znodes, so that conflicts are
 * frequent. */
#include <stdarg.h>
#include <string.h>

#include "tests/sim/client_internal.h"
#include "tests/sim/model_quota.h"
#include "tests/sim/request_fields.h"

#define PADDING_MAX 3000
#define WATCHED_PATHS_MAX 32U

static bool room(const struct client *client, uint32_t count)
{
    return client->asks_count + count <= ASKS_MAX;
}

static const struct model_state *latest(const struct clients *clients,
                                        struct slice path)
{
    return model_at(clients->model, path, UINT64_MAX);
}

static bool waits_long(const struct clients *clients, struct client *client)
{
    uint64_t now_us = sim_now_us(clients->sim);
    uint64_t long_us = (uint64_t)client->timeout_ms * SIM_MS / 16;

    return client->asks_count >= client->depth && room(client, 2) &&
           now_us >= client->quiet_us &&
           now_us - ask_at(client, client->asks_count - 1)->sent_us > long_us;
}

static void ask_read(struct clients *clients, struct client *client,
                     enum zk_op op, const char *path)
{
    struct client_request request = {.op = op};

    request.path_watch.path = arena_copy(send_begin(client), gen_text(path));
    request.path_watch.watch =
        client_draw(client, client->watches_much ? 2 : 8) &&
        client->watches.count < WATCHED_PATHS_MAX;
    (void)send_request(clients, client, &request);
}

static struct ask *ask_sync(struct clients *clients, struct client *client,
                            const char *path)
{
    struct client_request request = {.op = ZK_OP_SYNC};

    request.path.path = arena_copy(send_begin(client), gen_text(path));
    return send_request(clients, client, &request);
}

static void draw_read(struct clients *clients, struct client *client)
{
    uint64_t die = prng_below(&client->prng, 100);
    char path[PATH_SIZE];

    if (die < 55) {
        (void)snprintf(path, sizeof(path), "/r%d",
                       (int)prng_below(&client->prng, REGISTERS));
    } else if (die < 65) {
        (void)snprintf(path, sizeof(path), "/c%u", client->index);
    } else if (die < 80) {
        (void)snprintf(path, sizeof(path), "/e%d",
                       (int)prng_below(&client->prng, EPHEMERALS));
    } else {
        (void)snprintf(path, sizeof(path), "%s",
                       die < 88   ? "/q"
                       : die < 96 ? "/l"
                                  : "/");
        ask_read(clients, client,
                 client_draw(client, 2) ? ZK_OP_GET_CHILDREN
                                        : ZK_OP_GET_CHILDREN2,
                 path);
        return;
    }
    ask_read(clients, client,
             client_draw(client, 3) ? ZK_OP_EXISTS : ZK_OP_GET_DATA, path);
}

static void ask_what_is_new(struct clients *clients, struct client *client)
{
    (void)ask_sync(clients, client, "/r0");
    draw_read(clients, client);
}

/* Returns a unique value. */
static struct slice draw_value(struct client *client, struct arena *arena,
                               bool may_pad)
{
    char text[32], *value;
    size_t len = (size_t)snprintf(text, sizeof(text), "c%u.%llu", client->index,
                                  (unsigned long long)++client->values);
    size_t padding = may_pad && client->large && client_draw(client, 4)
                         ? 1 + prng_below(&client->prng, PADDING_MAX)
                         : 0;

    value = ARENA_NEW(arena, char, len + padding);
    memcpy(value, text, len);
    memset(value + len, 'x', padding);
    return slice_make(value, len + padding);
}

/* Builds a create with the flags `number`, or a setData, delete or check with
 * the version `number`. */
static struct client_request make_write(enum zk_op op, struct slice path,
                                        struct slice data, int32_t number)
{
    struct client_request request = {.op = op};

    if (op == ZK_OP_CREATE || op == ZK_OP_CREATE2) {
        request.create = (struct zk_create_ttl_request){
            path, data, &gen_open_acl, 1, number, 0};
    } else if (op == ZK_OP_SET_DATA) {
        request.set_data = (struct zk_set_data_request){path, data, number};
    } else {
        request.path_version = (struct zk_path_version){path, number};
    }
    return request;
}

static void ask_write(struct clients *clients, struct client *client,
                      enum zk_op op, const char *path, int32_t number)
{
    struct arena *arena = send_begin(client);
    struct slice data = op == ZK_OP_DELETE ? (struct slice){0}
                                           : draw_value(client, arena, true);
    struct client_request request =
        make_write(op, arena_copy(arena, gen_text(path)), data, number);

    (void)send_request(clients, client, &request);
}

static void ask_set(struct clients *clients, struct client *client,
                    const char *path, int32_t version)
{
    ask_write(clients, client, ZK_OP_SET_DATA, path, version);
}

static void ask_create(struct clients *clients, struct client *client,
                       const char *path, int32_t flags)
{
    ask_write(clients, client,
              client_draw(client, 2) ? ZK_OP_CREATE : ZK_OP_CREATE2, path,
              flags);
}

static void ask_delete(struct clients *clients, struct client *client,
                       const char *path, int32_t version)
{
    ask_write(clients, client, ZK_OP_DELETE, path, version);
}

__attribute__((format(printf, 2, 3))) static struct slice
format_text(struct arena *arena, const char *format, ...)
{
    char text[PATH_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return arena_copy(arena, slice_from_text(text));
}

static int32_t some_version(struct client *client, size_t reg)
{
    uint64_t die = prng_below(&client->prng, 10);

    if (die < 4) {
        return -1;
    }
    return die < 9 ? client->versions[reg] : client->versions[reg] + 7;
}

static void ask_multi(struct clients *clients, struct client *client)
{
    static const enum zk_op ops[] = {ZK_OP_SET_DATA, ZK_OP_SET_DATA,
                                     ZK_OP_CREATE,   ZK_OP_DELETE,
                                     ZK_OP_CHECK,    ZK_OP_CREATE2};
    struct arena *arena = send_begin(client);
    size_t first = prng_below(&client->prng, REGISTERS);
    size_t count = 1 + prng_below(&client->prng, PARTS_MAX);
    struct client_request *parts =
        ARENA_NEW(arena, struct client_request, count);

    for (size_t i = 0; i < count; i++) {
        size_t reg = (first + i) % REGISTERS;
        enum zk_op op = ops[prng_below(&client->prng, 6)];
        int32_t version =
            client_draw(client, 4) ? some_version(client, reg) : -1;

        parts[i] =
            make_write(op, format_text(arena, "/r%zu", reg),
                       draw_value(client, arena, false),
                       op == ZK_OP_CREATE || op == ZK_OP_CREATE2 ? ZK_PERSISTENT
                                                                 : version);
    }
    (void)send_request(
        clients, client,
        &(struct client_request){.op = ZK_OP_MULTI, .multi = {parts, count}});
}

/* Sets, changes or removes the hard limits of a subtree. They are near what it
 * has, so that requests in flight decide. */
static void ask_limits(struct clients *clients, struct client *client)
{
    const char *path =
        model_quota_paths[prng_below(&client->prng, MODEL_QUOTAS)];
    int count_max =
        (int)latest(clients, slice_from_text(path))->children_count + 1 +
        (int)prng_below(&client->prng, 6);
    int bytes_max = 1 << (5 + prng_below(&client->prng, 12));
    struct arena *arena = send_begin(client);
    struct slice target = format_text(arena, MODEL_QUOTA_ROOT "%s", path);
    enum zk_op op = ZK_OP_CREATE;
    struct client_request request;

    if (latest(clients, target)->exists) {
        target =
            format_text(arena, MODEL_QUOTA_ROOT "%s/zookeeper_limits", path);
    }
    if (latest(clients, target)->exists) {
        op = client_draw(client, 4) ? ZK_OP_DELETE : ZK_OP_SET_DATA;
    }
    request = make_write(
        op, target,
        format_text(arena, MODEL_LIMITS_FORMAT, count_max, bytes_max),
        op == ZK_OP_CREATE ? ZK_PERSISTENT : -1);
    (void)send_request(clients, client, &request);
}

/* Draws a kind of write. Concentrating on one kind makes conflicts between
 * requests in flight frequent, even though there are few requests. */
static enum write_kind draw_write_kind(const struct clients *clients,
                                       struct client *client)
{
    static const unsigned percents[WRITE_KINDS_COUNT] = {
        [WRITE_REGISTER] = 40, [WRITE_EPHEMERAL] = 12, [WRITE_PRIVATE] = 8,
        [WRITE_QUEUE] = 12,    [WRITE_LOCK] = 10,      [WRITE_MULTI] = 10,
        [WRITE_LIMITS] = 4,    [WRITE_INVALID] = 4};
    uint64_t die = prng_below(&client->prng, 100);
    unsigned kind = 0;

    if (clients->focus == WRITE_LIMITS && !client_draw(client, 4)) {
        /* Limits matter only together with the writes that they restrict. */
        return die < 20 ? WRITE_LIMITS : die < 60 ? WRITE_QUEUE : WRITE_LOCK;
    }
    if (clients->focus < WRITE_KINDS_COUNT && client_draw(client, 2)) {
        return (enum write_kind)clients->focus;
    }
    while (die >= percents[kind]) {
        die -= percents[kind++];
    }
    return (enum write_kind)kind;
}

static void write_register(struct clients *clients, struct client *client)
{
    uint64_t die = prng_below(&client->prng, 10);
    size_t reg = prng_below(&client->prng, REGISTERS);
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof(path), "/r%zu", reg);
    if (die < 6) {
        ask_set(clients, client, path, some_version(client, reg));
    } else if (die < 9) {
        ask_create(clients, client, path, ZK_PERSISTENT);
    } else {
        ask_delete(clients, client, path, some_version(client, reg));
    }
}

void work_write_private(struct clients *clients, struct client *client)
{
    char path[PATH_SIZE];

    if (!room(client, 1)) {
        return;
    }
    (void)snprintf(path, sizeof(path), "/c%u", client->index);
    if (latest(clients, slice_from_text(path))->exists) {
        ask_set(clients, client, path, -1);
    } else {
        ask_create(clients, client, path, ZK_PERSISTENT);
    }
}

static void join_lock(struct clients *clients, struct client *client)
{
    ask_create(clients, client, "/l/n-", ZK_EPHEMERAL_SEQUENTIAL);
}

static void draw_write(struct clients *clients, struct client *client)
{
    char path[PATH_SIZE];

    switch (draw_write_kind(clients, client)) {
        case WRITE_REGISTER:
            write_register(clients, client);
            break;
        case WRITE_EPHEMERAL:
            (void)snprintf(path, sizeof(path), "/e%d",
                           (int)prng_below(&client->prng, EPHEMERALS));
            if (client_draw(client, 3)) {
                ask_delete(clients, client, path, -1);
            } else {
                ask_create(clients, client, path, ZK_EPHEMERAL);
            }
            break;
        case WRITE_PRIVATE:
            work_write_private(clients, client);
            break;
        case WRITE_QUEUE:
            if (client->names_count == NAMES_MAX) {
                client->names_count--;
                ask_delete(clients, client, client->names[client->names_count],
                           -1);
            } else {
                ask_create(clients, client, "/q/s-", ZK_PERSISTENT_SEQUENTIAL);
            }
            break;
        case WRITE_LOCK:
            join_lock(clients, client);
            break;
        case WRITE_MULTI:
            ask_multi(clients, client);
            break;
        case WRITE_LIMITS:
            ask_limits(clients, client);
            break;
        default: /* These writes are always rejected. */
            if (client_draw(client, 2)) {
                ask_set(clients, client, "/none", -1);
            } else {
                ask_create(clients, client, "/none/x", ZK_PERSISTENT);
            }
            break;
    }
}

/* Each connection of a session may have another user. */
static void ask_auth(struct clients *clients, struct client *client)
{
    struct client_request request = {.op = ZK_OP_AUTH,
                                     .auth.scheme = SLICE_LITERAL("digest")};

    request.auth.auth = format_text(send_begin(client), "user%u",
                                    (unsigned)(client->conn_id % 7));
    auth_send(clients, client, &request);
}

/* Adds a persistent watch on znodes that all clients change. */
static void ask_persistent_watch(struct clients *clients, struct client *client)
{
    static const char *const paths[] = {"/", "/l", "/q", "/r0"};
    struct client_request request = {.op = ZK_OP_ADD_WATCH};

    (void)send_begin(client);
    request.path_type.path = gen_text(paths[prng_below(&client->prng, 4)]);
    request.path_type.type = client_draw(client, 4)
                                 ? ZK_ADD_WATCH_PERSISTENT
                                 : ZK_ADD_WATCH_PERSISTENT_RECURSIVE;
    (void)send_request(clients, client, &request);
}

static void draw_one(struct clients *clients, struct client *client)
{
    uint64_t die = prng_below(&client->prng, 100);
    uint64_t syncs = clients->syncs_much ? 40 : 10;
    bool quiet = sim_now_us(clients->sim) < client->quiet_us;

    if (!quiet &&
        prng_below(&client->prng, 100) < clients->features.generated_percent) {
        generated_draw(clients, client);
        return;
    }
    if (quiet || (client->read_only && die >= 14)) {
        draw_read(clients, client);
        return;
    }
    if (client->need_parents && room(client, 3)) {
        client->need_parents = false;
        ask_create(clients, client, "/q", ZK_PERSISTENT);
        ask_create(clients, client, "/l", ZK_PERSISTENT);
        join_lock(clients, client);
        return;
    }
    if (die < 2) {
        ask_auth(clients, client);
    } else if (die < 4) {
        send_ping(clients, client);
    } else if (die < 7 && client->resume.enabled && client->watches_much) {
        ask_persistent_watch(clients, client);
    } else if (die < syncs && room(client, 2)) {
        ask_what_is_new(clients, client);
    } else if (die < syncs + (client->writes_much ? 60U : 30U)) {
        draw_write(clients, client);
    } else {
        draw_read(clients, client);
    }
}

/* Sends as many requests as were drawn. While replies are late it still sends a
 * read now and then, as other clients may have written through another leader
 * meanwhile. */
void work_draw(struct clients *clients, struct client *client)
{
    uint32_t burst = 1 + (uint32_t)prng_below(&client->prng, client->depth);

    for (uint32_t i = 0; i < burst && client->asks_count < client->depth; i++) {
        draw_one(clients, client);
    }
    if (waits_long(clients, client)) {
        ask_what_is_new(clients, client);
    }
}

/* The next write of every client must be acknowledged. */
void work_wind_up(struct clients *clients, struct client *client)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof(path), "/c%u", client->index);
    ask_create(clients, client, path, ZK_PERSISTENT);
    ask_set(clients, client, path, -1);
    ask_sync(clients, client, path)->last = true;
    client->wound = WIND_ASKED;
}
