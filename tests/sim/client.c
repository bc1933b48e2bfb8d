/* Connections, sessions and timers of the model clients. */
#include "tests/sim/client.h"

#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/client_internal.h"

#define RETRY_US (100 * SIM_MS)
#define ZXID_NEVER (UINT64_C(1) << 62)
#define SILENT_FIRST_US (20 * SIM_MS)
#define START_US (300 * SIM_MS)
/* Steady traffic costs CPU time and finds few bugs. A client therefore works
 * at full pace only in bursts: around a fault, after connecting, and at random
 * times. The sizes are numbers of requests. */
#define SLOW_PACE_US (150 * SIM_MS)
#define BURST_SIZE 12
#define LONG_BURST_SIZE 200
/* The writes that reach an old connection during the next handshake. */
#define LATE_WRITES 4

static void draw_habits(struct client *client)
{
    static const uint64_t paces_us[] = {300, 1000, 5000, 20000, 100000};

    client->pace_us = paces_us[prng_below(&client->prng, 5)];
    client->depth = 1 + (uint32_t)prng_below(&client->prng,
                                             client_draw(client, 3) ? 1 : 16);
    client->watches_much = client_draw(client, 2);
    client->writes_much = client_draw(client, 2);
    client->need_parents = true;
    client->large = client_draw(client, 8);
    if (client->idle) {
        client->notes_pings = client->index % 2 == 1;
        return;
    }
    client->notes_pings = client_draw(client, 2);
    client->holder.enabled = !client_draw(client, 3);
    client->holder.confined = client_draw(client, 2);
    client->misbehaves_one_in = client_draw(client, 2) ? 20 : 100;
}

struct clients *clients_create(struct sim *sim,
                               const struct sim_options *options, uint64_t seed)
{
    struct clients *clients = MEM_NEW(struct clients);
    struct prng seeds;

    prng_init(&seeds, seed);
    clients->sim = sim;
    clients->count = options->clients;
    clients->timeout_ms = options->session_timeout_ms;
    clients->read_only = options->read_only;
    clients->linear = options->linear_reads;
    clients->upgrades = options->local_upgrades;
    clients->sasl = options->sasl;
    clients->syncs_much = options->syncs_much;
    clients->features = options->features;
    clients->history = options->history_dir != NULL;
    clients->items = MEM_ARRAY(struct client, clients->count);
    clients->arena = arena_create(16384);
    if (!options->clients_idle) {
        clients->focus =
            (unsigned)prng_below(&seeds, 2 * (uint64_t)WRITE_KINDS_COUNT);
    }
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        client->index = i;
        client->idle = options->clients_idle;
        prng_init(&client->prng, prng_next(&seeds));
        client->watches.read_ids_count = 1;
        draw_habits(client);
        generated_init(clients, client);
        if (!client->idle) {
            client->resume.enabled =
                !client->reads_flags && !client_draw(client, 5);
            client_later(clients, client, START_US);
        }
    }
    return clients;
}

void clients_destroy(struct clients *clients)
{
    if (clients == NULL) {
        return;
    }
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        for (size_t k = 0; k < ASKS_MAX; k++) {
            arena_destroy(client->asks[k].arena);
            arena_destroy(client->resume.held[k].arena);
        }
        mem_free(client->resume.progress.events);
        watches_deinit(&client->watches);
        buf_deinit(&client->follow_up);
        buf_deinit(&client->inbox);
        buf_deinit(&client->queued);
        buf_deinit(&client->lines);
        mem_free(client->text);
    }
    buf_deinit(&clients->out);
    arena_destroy(clients->arena);
    mem_free(clients->items);
    mem_free(clients);
}

void clients_attach(struct clients *clients, struct model *model)
{
    clients->model = model;
    model_listen(model, linear_committed, clients);
}

void clients_note_low_disk(struct clients *clients)
{
    clients->disk_was_low = true;
}

bool clients_may_reject_restore(const struct clients *clients, int32_t code)
{
    return code == ZK_QUOTA_EXCEEDED && clients->disk_was_low;
}

const char *clients_reply_counter(const struct clients *clients, size_t row,
                                  uint64_t *count)
{
    static const char *const names[] = {
#define OP(name, number, text, ...) "replies to " text,
#include "proto/client_ops.def"
    };

    if (row >= CLIENT_OPS_COUNT) {
        return NULL;
    }
    *count = clients->replies[row];
    return names[row];
}

void clients_outlive(struct clients *clients, struct model *model)
{
    clients_attach(clients, model);
    clients->seen = 0;
    clients->reloaded_us = 0; /* An empty server does not log a load. */
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        if (client->lingering != 0) {
            sim_hang_up(clients->sim, client->lingering);
            client->lingering = 0;
        }
        client_hang_up(clients, client);
        resume_forget(client);
        client->lost = client->session_id != 0;
        client->zxid = 0;
        if (!client->lost) { /* else the process keeps what it has seen */
            client->zxid_process = 0;
        }
    }
}

/* ---- handshake */

static void shake(struct clients *clients, struct client *client)
{
    struct client_connect connect = {
        .request = {.last_zxid_seen = client->zxid_process,
                    .timeout = clients->timeout_ms,
                    .session_id = client->session_id,
                    .password = slice_make(client->password, 16)},
        .has_read_only = true,
    };

    /* A new process may see an older state than the one before. */
    connect.read_only = clients->read_only && !clients->winding &&
                        client->zxid_process >= client->zxid &&
                        (client->idle || client_draw(client, 2));
    client->outlives = !client->idle && !clients->winding &&
                       !connect.read_only && client_draw(client, 50);
    if (client->outlives) {
        connect.request.last_zxid_seen = ZXID_NEVER;
        client->ends = true;
    }
    client->floor = clients->seen;
    holder_on_connect(clients, client);
    buf_clear(&clients->out);
    client_connect_encode(&connect, &clients->out);
    client_say(clients, client);
}

/* Some clients know only former members for a while. */
static unsigned any_server(struct clients *clients, struct client *client)
{
    unsigned tries = clients->winding ? 100 : 2, server;

    do {
        server =
            1 + (unsigned)prng_below(&client->prng, sim_servers(clients->sim));
        tries--;
    } while ((!sim_is_member(clients->sim, server) ||
              (!clients->winding && moves_avoids(clients, client, server))) &&
             tries > 0);
    return server;
}

static uint64_t timeout_us(const struct clients *clients,
                           const struct client *client)
{
    int32_t ms =
        client->timeout_ms > 0 ? client->timeout_ms : clients->timeout_ms;

    return (uint64_t)ms * SIM_MS;
}

/* ---- behaviour of a client */

/* The outcome of its pending requests is unknown, unless a replay follows. */
static void go_down(struct clients *clients, struct client *client,
                    uint64_t dial_in_us)
{
    bool was_open = client->state == CLIENT_OPEN;

    client->state = CLIENT_DOWN;
    client->conn_id = 0;
    for (uint32_t i = 0; i < client->asks_count; i++) {
        const struct client_op *op =
            client_op_find(ask_at(client, i)->request.op);

        if (op != NULL && op->kind == ZK_OP_WRITE) {
            client->wrote_to = client->server;
        }
    }
    if (was_open && client->resume.enabled) {
        resume_on_disconnect(client);
        watches_save_progress(client);
    }
    client->asks_count = 0;
    buf_clear(&client->inbox);
    buf_clear(&client->follow_up);
    watches_save(clients, client);
    if (client->wound == WIND_ASKED) {
        client->wound = WIND_NOT;
    }
    client->until_us = sim_now_us(clients->sim) + dial_in_us;
    client_later(clients, client, dial_in_us);
}

static void wander(struct clients *clients, struct client *client, bool linger)
{
    if (client->lingering != 0) {
        sim_hang_up(clients->sim, client->lingering);
        client->lingering = 0;
    }
    if (linger) {
        client->lingering = client->conn_id;
        client->conn_id = 0;
    }
    client_hang_up(clients, client);
    client->until_us = 0;
    client_dial(clients, client, any_server(clients, client));
}

static void new_process(struct client *client)
{
    resume_forget(client);
    client->xid = 0;
    client->zxid_process = 0;
    watches_clear(&client->watches);
}

/* Lets the other active clients race with the closing of a session. */
static void race_close(struct clients *clients)
{
    uint64_t now_us = sim_now_us(clients->sim);

    for (unsigned i = 0; i < clients->count; i++) {
        struct client *other = &clients->items[i];

        if (other->state == CLIENT_OPEN && !other->ends &&
            !resume_blocks_work(other) && now_us >= other->until_us &&
            now_us >= other->quiet_us && other->asks_count <= other->depth) {
            generated_race_close(clients, other);
            client_say(clients, other);
        }
    }
}

/* Returns false if the client continues as before. */
static bool misbehave(struct clients *clients, struct client *client)
{
    switch (prng_below(&client->prng, 8)) {
        case 0: /* disconnects with requests in flight */
            work_draw(clients, client);
            client_say(clients, client);
            client_hang_up(clients, client);
            return true;
        case 1:
            wander(clients, client, false);
            return true;
        case 2: /* the old connection still delivers its requests */
        case 7:
            for (int i = 0; i < LATE_WRITES; i++) {
                sim_client_delay(clients->sim, client->conn_id);
                work_write_private(clients, client);
                client_say(clients, client);
            }
            wander(clients, client, true);
            return true;
        case 3:
            if (!client_draw(client, 4)) {
                return false;
            }
            client->until_us =
                sim_now_us(clients->sim) + timeout_us(clients, client) +
                prng_below(&client->prng, timeout_us(clients, client));
            client_later(clients, client, timeout_us(clients, client));
            return true;
        case 4: /* a new process resumes the session, with xids from 1 */
            client_hang_up(clients, client);
            new_process(client);
            return true;
        case 5:
            if (!client_draw(client, client->reads_flags ? 1 : 2) ||
                client->asks_count == ASKS_MAX) {
                return false;
            }
            send_close(clients, client);
            client_say(clients, client);
            race_close(clients);
            client_later(clients, client, timeout_us(clients, client));
            return true;
        /* Only reads for a while: the leader receives nothing from it. */
        case 6:
            client->quiet_us =
                sim_now_us(clients->sim) + 3 * timeout_us(clients, client);
            return false;
        default:
            return false;
    }
}

/* Returns the average time until the client's next request, and charges the
 * requests since `serial` to the current burst. */
static uint64_t next_pace_us(struct client *client, uint64_t serial)
{
    uint64_t cost = client->serial > serial ? client->serial - serial : 1;

    if (client->burst > cost) {
        client->burst -= cost;
        return client->pace_us;
    }
    client->burst = client_draw(client, 64) ? LONG_BURST_SIZE : 0;
    return SLOW_PACE_US;
}

void clients_hurry(struct clients *clients)
{
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        if (client->state == CLIENT_OPEN && !client->idle &&
            client->burst == 0 && client_draw(client, 2)) {
            client->burst = BURST_SIZE;
            client_later(clients, client, prng_below(&client->prng, SIM_MS));
        }
    }
}

static bool reply_is_overdue(struct clients *clients, struct client *client,
                             uint64_t patience_us)
{
    uint64_t now_us = sim_now_us(clients->sim);

    if (client->resume.enabled || client->holder.enabled) {
        return moves_reply_is_overdue(clients, client);
    }
    /* The remaining clients behave like those of ZooKeeper. */
    return (client->asks_count > 0 || client->pings > 0) &&
           now_us - client->heard_us > patience_us &&
           now_us - client->said_us > patience_us / 2;
}

static void open_wake(struct clients *clients, struct client *client)
{
    uint64_t now_us = sim_now_us(clients->sim);
    uint64_t patience_us = timeout_us(clients, client) * 2 / 3;
    uint64_t serial = client->serial;

    if (now_us < client->until_us) { /* it is silent */
        client_later(clients, client, client->until_us - now_us);
        return;
    }
    if (reply_is_overdue(clients, client, patience_us)) {
        client_hang_up(clients, client);
        return;
    }
    buf_clear(&clients->out);
    if (resume_blocks_work(client)) {
        resume_continue(clients, client);
        client_say(clients, client);
        client_later(clients, client, SILENT_FIRST_US);
        return;
    }
    if (moves_poll(clients, client)) {
        client_hang_up(clients, client);
        return;
    }
    if (client->read_only) {
        if (clients->winding || client_draw(client, 20)) {
            client_hang_up(clients, client);
            return;
        }
        work_draw(clients, client);
    } else if (clients->winding) {
        if (client->wound == WIND_NOT && client->asks_count == 0) {
            work_wind_up(clients, client);
        }
    } else if (!client->idle) {
        if (client_draw(client, client->misbehaves_one_in) &&
            misbehave(clients, client)) {
            return;
        }
        work_draw(clients, client);
    }
    if (now_us - client->said_us > patience_us / 2 && client->pings == 0) {
        send_ping(clients, client);
    }
    holder_ask_if_due(clients, client);
    client_say(clients, client);
    if (clients->winding || client->idle) {
        client_later(clients, client, patience_us / 4);
    } else {
        uint64_t most_us = 2 * next_pace_us(client, serial);

        if (now_us < client->quiet_us || most_us > patience_us / 4) {
            most_us = patience_us / 4;
        }
        client_later(clients, client, prng_below(&client->prng, most_us));
    }
}

/* ---- input from the network */

void client_connected(struct clients *clients, unsigned index, uint64_t conn_id)
{
    struct client *client = &clients->items[index];

    if (client->conn_id != conn_id || client->state != CLIENT_DIALING) {
        return;
    }
    /* ClickHouse abandons its session when it loses the connection. */
    if (client->reads_flags && !clients->winding && !client_draw(client, 4)) {
        client_session_ended(client);
    }
    client->state = CLIENT_SHAKING;
    client->until_us = sim_now_us(clients->sim) + timeout_us(clients, client);
    shake(clients, client);
    client_later(clients, client, timeout_us(clients, client));
}

void client_bytes(struct clients *clients, unsigned index, uint64_t conn_id,
                  struct slice bytes)
{
    struct client *client = &clients->items[index];

    if (client->conn_id != conn_id || client->state < CLIENT_SHAKING) {
        return; /* from a connection that the client has abandoned */
    }
    client->heard_us = sim_now_us(clients->sim);
    while (bytes.len > 0 && client->conn_id == conn_id) {
        struct buf *inbox = &client->inbox;
        size_t want, take;

        if (inbox->len == 0 && bytes.len >= 4 &&
            bytes.len - 4 >= bytes_load32(bytes.ptr)) {
            size_t len = bytes_load32(bytes.ptr);
            struct slice frame = slice_make(bytes.ptr + 4, len);

            bytes = slice_after(bytes, 4 + len);
            take_packet(clients, client, frame);
            continue;
        }
        want = inbox->len < 4 ? 4 : 4 + (size_t)bytes_load32(inbox->data);
        take = want - inbox->len < bytes.len ? want - inbox->len : bytes.len;
        buf_append(inbox, slice_make(bytes.ptr, take));
        bytes = slice_after(bytes, take);
        if (inbox->len >= 4 &&
            inbox->len == 4 + (size_t)bytes_load32(inbox->data)) {
            struct buf packet = *inbox;

            *inbox = (struct buf){0};
            take_packet(clients, client, slice_after(buf_bytes(&packet), 4));
            if (inbox->data == NULL) {
                buf_clear(&packet);
                *inbox = packet;
            } else {
                buf_deinit(&packet);
            }
        }
    }
}

void client_closed(struct clients *clients, unsigned index, uint64_t conn_id)
{
    struct client *client = &clients->items[index];

    if (client->lingering == conn_id) {
        client->lingering = 0;
    }
    if (client->conn_id != conn_id || client->state == CLIENT_DOWN) {
        return;
    }
    if (client->idle) {
        text_line(client, "closed");
    }
    go_down(clients, client, prng_below(&client->prng, RETRY_US));
}

/* ---- timers */

void client_wake(struct clients *clients, unsigned index)
{
    struct client *client = &clients->items[index];
    uint64_t now_us = sim_now_us(clients->sim);

    switch (client->state) {
        case CLIENT_DOWN:
            if (now_us < client->until_us) {
                client_later(clients, client, client->until_us - now_us);
            } else if (!client->idle || client->queued.len > 0 ||
                       clients->winding) {
                client_dial(clients, client,
                            holder_is_confined(clients, client)
                                ? client->server
                                : any_server(clients, client));
            }
            break;
        case CLIENT_DIALING:
        case CLIENT_SHAKING:
            if (now_us >= client->until_us) {
                client_hang_up(clients, client);
            } else {
                client_later(clients, client, client->until_us - now_us);
            }
            break;
        case CLIENT_OPEN:
            open_wake(clients, client);
            break;
    }
}

void clients_wind_up(struct clients *clients)
{
    clients->winding = true;
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        client->wound = WIND_NOT;
        client->until_us = 0;
        client_later(clients, client, SIM_MS);
    }
}

void clients_rest(struct clients *clients, bool resting)
{
    clients->resting = resting;
}

void clients_note_divergence(struct clients *clients, unsigned server)
{
    clients->diverged_server = server;
    clients->diverged_us = sim_now_us(clients->sim);
    clients->reloaded_us = UINT64_MAX;
}

void clients_note_load(struct clients *clients, unsigned server)
{
    if (server == clients->diverged_server &&
        clients->reloaded_us == UINT64_MAX) {
        clients->reloaded_us = sim_now_us(clients->sim);
    }
}

bool clients_settled(const struct clients *clients)
{
    for (unsigned i = 0; i < clients->count; i++) {
        const struct client *client = &clients->items[i];

        if (client->wound != WIND_DONE || client->asks_count > 0) {
            return false;
        }
    }
    return true;
}

void clients_check_tree(struct clients *clients, const struct tree *tree)
{
    const char *wrong;

    /* Each reply was compared with the model when it arrived. */
    wrong = model_compare(clients->model, tree);
    if (wrong != NULL) {
        sim_fail(clients->sim, "AcknowledgedLost: %s", wrong);
    }
}

void client_connect_to(struct clients *clients, unsigned index, unsigned server)
{
    struct client *client = &clients->items[index];

    if (client->conn_id != 0) {
        client_hang_up(clients, client);
    }
    client_dial(clients, client, server);
}

/* ---- for other files */

struct model_view client_view(const struct clients *clients,
                              const struct client *client, zxid_t zxid,
                              size_t ids_count)
{
    return (struct model_view){.model = clients->model,
                               .zxid = zxid,
                               .features = &clients->features,
                               .session_id = client->session_id,
                               .local =
                                   model_session_is_local(client->session_id) &&
                                   !clients->upgrades,
                               .keeper = client->keeper.active,
                               .ids = client->ids.items,
                               .ids_count = ids_count,
                               .arena = clients->arena};
}

void client_say(struct clients *clients, struct client *client)
{
    if (clients->out.len > 0) {
        sim_client_send(clients->sim, client->conn_id,
                        buf_bytes(&clients->out));
        client->said_us = sim_now_us(clients->sim);
    }
    buf_clear(&clients->out);
}

void client_hang_up(struct clients *clients, struct client *client)
{
    if (client->conn_id != 0) {
        sim_hang_up(clients->sim, client->conn_id);
    }
    go_down(clients, client, prng_below(&client->prng, RETRY_US));
}

void client_session_ended(struct client *client)
{
    resume_forget(client);
    client->session_id = 0;
    client->wrote_to = 0;
    client->holder.alive_ms = 0;
    memset(client->password, 0, sizeof(client->password));
    watches_clear(&client->watches);
    client->zxid_process = client->zxid;
    client->ends = client->lost = false;
    client->need_parents = true;
}

void client_later(struct clients *clients, struct client *client,
                  uint64_t max_us)
{
    uint64_t in_us = max_us == 0 ? 1 : max_us;

    sim_client_at(clients->sim, client->index,
                  sim_now_us(clients->sim) + in_us);
}

void client_dial(struct clients *clients, struct client *client,
                 unsigned server)
{
    client->state = CLIENT_DIALING;
    client->server = server;
    client->until_us = sim_now_us(clients->sim) + timeout_us(clients, client);
    buf_clear(&client->inbox);
    client->conn_id = sim_dial(clients->sim, client->index, server);
    client_later(clients, client, timeout_us(clients, client));
}

void client_opened(struct clients *clients, struct client *client)
{
    client->state = CLIENT_OPEN;
    client->until_us = 0;
    client->first = 0;
    client->passed = client->aside = 0;
    client->written = 0;
    client->pings = 0;
    client->burst = BURST_SIZE / 2;
    client->said_us = sim_now_us(clients->sim);
    client->steady_us = client->touched_us = client->said_us;
    client->touched_server = client->server;
    client->served_us = client->said_us;
    holder_on_open(client);
    buf_clear(&clients->out);
    auth_begin(clients, client);
    resume_begin(clients, client);
    if (client->reads_flags) {
        keeper_begin(clients, client);
    }
    if (client->notes_pings && client->asks_count > 0) {
        send_ping(clients, client);
    }
    client_say(clients, client);
    if (client->idle) {
        text_flush(clients, client);
    }
    client_later(clients, client, prng_below(&client->prng, SILENT_FIRST_US));
}

bool client_draw(struct client *client, uint64_t one_in)
{
    return prng_below(&client->prng, one_in) == 0;
}
