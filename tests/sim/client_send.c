/* Encodes the requests of a client, and keeps them until they are answered. */
#include "base/bytes.h"
#include "base/check.h"
#include "tests/sim/client_internal.h"

#define ARENA_SIZE ((size_t)1024)

void clients_listen(struct clients *clients, clients_listener *listener,
                    void *context)
{
    clients->listener = listener;
    clients->context = context;
}

void clients_report_author(struct clients *clients, uint64_t session_id,
                           int32_t xid, struct slice who)
{
    if (clients->listener != NULL) {
        clients->listener(clients->context, session_id, xid, who);
    }
}

struct arena *send_begin(struct client *client)
{
    struct ask *ask = ask_at(client, client->asks_count);

    CHECK(client->asks_count < ASKS_MAX);
    if (ask->arena == NULL) {
        ask->arena = arena_create(ARENA_SIZE);
    }
    arena_reset(ask->arena);
    return ask->arena;
}

static struct ask *record(struct clients *clients, struct client *client,
                          const struct client_request *request)
{
    struct ask *ask = ask_at(client, client->asks_count++);

    *ask = (struct ask){.request = *request,
                        .arena = ask->arena,
                        .serial = ++client->serial,
                        .sent_us = sim_now_us(clients->sim),
                        .seen = model_zxid(clients->model),
                        .seen_here = client->zxid,
                        .ids_count = client->ids.sent,
                        .stamp = resume_tracker_stamp(&client->resume.tracker)};
    if (request->xid == 0) {
        ask->request.xid = ++client->xid;
    }
    if (clients->listener != NULL) {
        clients_report_author(clients, client->session_id, ask->request.xid,
                              auth_author(client, ask->arena));
    }
    return ask;
}

/* Keeps a copy of the frame that begins at this offset of clients->out. */
static void keep_frame(const struct clients *clients,
                       const struct client *client, struct ask *ask, size_t at)
{
    if (client->resume.enabled) {
        ask->frame =
            arena_copy(ask->arena, slice_after(buf_bytes(&clients->out), at));
    }
}

struct ask *send_request(struct clients *clients, struct client *client,
                         const struct client_request *request)
{
    struct ask *ask = record(clients, client, request);
    size_t frame_at = clients->out.len + sizeof(int32_t);

    client_request_encode(&ask->request, &clients->out);
    keep_frame(clients, client, ask, frame_at);
    return ask;
}

struct ask *send_generated(struct clients *clients, struct client *client,
                           const struct client_request *request)
{
    struct ask *ask = record(clients, client, request);
    size_t frame_at = clients->out.len + sizeof(int32_t);
    struct client_request decoded;

    request_gen_encode(&client->gen, &ask->request, &clients->out);
    ask->malformed =
        client_request_decode(slice_after(buf_bytes(&clients->out), frame_at),
                              ask->arena, &decoded) != 0;
    keep_frame(clients, client, ask, frame_at);
    return ask;
}

void send_again(struct clients *clients, struct client *client)
{
    struct ask earlier = *ask_at(client, client->asks_count);
    struct ask *ask = record(clients, client, &earlier.request);

    ask->frame = earlier.frame;
    ask->stamp = earlier.stamp;
    ask->leaders = ask->announced = earlier.leaders;
    ask->malformed = earlier.malformed;
    bytes_store32(buf_extend(&clients->out, sizeof(int32_t)),
                  (uint32_t)ask->frame.len);
    buf_append(&clients->out, ask->frame);
}

void send_ping(struct clients *clients, struct client *client)
{
    struct client_request request = {.xid = ZK_XID_PING, .op = ZK_OP_PING};

    if (client->pings++ == 0) {
        client->ping_us = sim_now_us(clients->sim);
        client->ping_serial = client->serial;
    }
    client_request_encode(&request, &clients->out);
}

void send_close(struct clients *clients, struct client *client)
{
    client->ends = true;
    (void)send_begin(client);
    (void)send_request(
        clients, client,
        &(struct client_request){.op = ZK_OP_CLOSE_SESSION, .path = {{0}}});
}
