/* Forwards and completes the requests of a mediator's application. */
#include "base/bytes.h"
#include "proto/keeper.h"
#include "tools/proxy/mediator_state.h"

bool mediator_is_moving(const struct mediator *m)
{
    return m->state >= RECONNECTING;
}

bool mediator_wants_input(const struct mediator *m)
{
    uint64_t pings = m->heartbeat.pings_covered + m->heartbeat.pings_waiting;

    return m->in_flight.bytes + m->held.len + pings * PING_REPLY_SIZE <
           MEDIATOR_WINDOW_BYTES;
}

const struct sent_request *mediator_oldest_request(const struct mediator *m)
{
    return ring_first(&m->in_flight.requests);
}

bool mediator_decode_request(const struct mediator *m, struct slice packet,
                             struct client_request *request)
{
    return client_request_decode(slice_after(packet, PREFIX), m->shared->arena,
                                 request) == 0;
}

void mediator_send_empty_request(struct mediator *m, int32_t xid, enum zk_op op)
{
    client_request_encode(&(struct client_request){.xid = xid, .op = op},
                          &m->shared->to_server);
}

/* ---- Replies to the application ---- */

void mediator_send_own_reply(struct mediator *m, struct client_reply reply)
{
    reply.zxid = m->zxid_replied;
    client_reply_write(
        &reply, buf_extend(&m->shared->to_client, client_reply_size(&reply)));
}

void mediator_answer_oldest(struct mediator *m, int32_t code)
{
    const struct sent_request *sent = ring_at(&m->in_flight.requests, 0);
    struct client_reply reply = {.xid = sent->client_xid,
                                 .op = sent->repeatable ? (enum zk_op)sent->op
                                                        : ZK_OP_ERROR,
                                 .code = code};
    struct client_request request;

    if (code == ZK_OK && sent->op == ZK_OP_SYNC) {
        if (mediator_decode_request(m, sent_request_packet(sent), &request)) {
            reply.path = request.path;
        } else {
            reply.code = ZK_MARSHALLING_ERROR;
        }
    }
    mediator_send_own_reply(m, reply);
    in_flight_remove_oldest(&m->in_flight);
}

void mediator_complete_oldest(struct mediator *m, size_t offset)
{
    const struct sent_request *sent = ring_at(&m->in_flight.requests, 0);
    uint8_t *header = m->shared->to_client.data + offset + PREFIX;
    zxid_t zxid = bytes_load64(header + sizeof(int32_t));

    bytes_store32(header, (uint32_t)sent->client_xid);
    if ((int64_t)zxid > (int64_t)m->zxid_replied) {
        m->zxid_replied = zxid;
    }
    in_flight_remove_oldest(&m->in_flight);
}

/* ---- Requests from the application ---- */

bool mediator_is_mirroring(const struct mediator *m)
{
    return m->state != UNSUPPORTED && !m->pinned;
}

static void forward_authentication(struct mediator *m, int32_t op,
                                   struct slice packet)
{
    /* A SASL exchange cannot be repeated without the application's secret. */
    m->pinned |= op == ZK_OP_SASL ||
                 m->auths.len + packet.len > MEDIATOR_AUTH_BYTES_MAX ||
                 m->client.remaining > 0;
    if (!m->pinned) {
        buf_append(&m->auths, packet);
        m->auths_count++;
        m->number_before_auth = m->in_flight.last_number;
    }
    buf_append(&m->shared->to_server, packet);
}

/* Returns true if a connection with this first request is left alone. libcorral
 * moves its session itself, and ClickHouse's Keeper mode cannot be resumed. */
static bool needs_no_mediation(const struct mediator *m,
                               const struct zk_request_header *header,
                               struct slice packet)
{
    struct client_request request;

    if (header->type == ZK_OP_PING) {
        return header->xid == ZK_XID_RESUME || header->xid == ZK_XID_CONFIRM;
    }
    return header->type == ZK_OP_GET_DATA &&
           mediator_decode_request(m, packet, &request) &&
           slice_equal_text(request.path_watch.path, KEEPER_FEATURE_FLAGS_PATH);
}

static void forward_request(struct mediator *m, int32_t op, struct slice packet)
{
    const struct sent_request *sent =
        in_flight_add(&m->in_flight, packet, resume_tracker_stamp(&m->tracker));
    struct client_request request;

    buf_append(&m->shared->to_server, sent_request_packet(sent));
    m->closing |= op == ZK_OP_CLOSE_SESSION;
    /* A history query can leave a subscription on the server. */
    m->pinned |= op == ZK_OP_HISTORY;
    if (is_set_watches(op) && mediator_is_mirroring(m)) {
        if (mediator_decode_request(m, packet, &request)) {
            watch_mirror_on_set_watches(&m->watches, &request.set_watches);
        } else {
            m->pinned = true;
        }
    }
}

static void pass_request(struct mediator *m, struct slice packet)
{
    struct zk_request_header header;

    if (client_header_decode(slice_after(packet, PREFIX), &header) == 0 &&
        header.xid > 0 && header.type != ZK_OP_PING) {
        m->passed_xid = header.xid;
    }
    buf_append(&m->shared->to_server, packet);
}

static void handle_request(struct mediator *m, struct slice packet,
                           int64_t now_ms)
{
    struct buf *out = &m->shared->to_server;
    struct zk_request_header header;

    if (client_header_decode(slice_after(packet, PREFIX), &header) != 0) {
        m->pinned = true; /* The server will close the connection. */
        buf_append(out, packet);
        return;
    }
    heartbeat_on_packet(&m->heartbeat, now_ms);
    if (header.type == ZK_OP_AUTH || header.type == ZK_OP_SASL) {
        forward_authentication(m, header.type, packet);
        return;
    }
    if (m->state == STARTING) {
        if (needs_no_mediation(m, &header, packet)) {
            m->state = TRANSPARENT;
            pass_request(m, packet);
            return;
        }
        m->state = NEGOTIATING;
        resume_request_encode(&(struct resume_request){0}, out);
    }
    if (header.type != ZK_OP_PING) {
        forward_request(m, header.type, packet);
    } else if (header.xid == ZK_XID_RESUME && m->client.remaining == 0 &&
               packet.len == PREFIX + ZK_REQUEST_HEADER_SIZE) {
        m->handing_over = true;
    } else if (m->state == UNSUPPORTED || m->client.remaining > 0) {
        buf_append(out, packet);
    } else if (header.xid == ZK_XID_CONFIRM) {
        /* libcorral's recipes rely on seeing every disconnection. */
        m->pinned = m->confirmation_requested = true;
    } else {
        heartbeat_on_ping(&m->heartbeat);
    }
}

/* Discards a request during a drain. Pings are still answered, so that the
 * application keeps waiting for its earlier requests. */
static void discard_request(struct mediator *m, struct slice packet,
                            int64_t now_ms)
{
    struct zk_request_header header;

    m->discarding = true;
    heartbeat_on_packet(&m->heartbeat, now_ms);
    if (m->state == ACTIVE &&
        client_header_decode(slice_after(packet, PREFIX), &header) == 0 &&
        header.xid == ZK_XID_PING) {
        heartbeat_on_ping(&m->heartbeat);
    }
}

/* Returns true if a SASL request contains a DIGEST-MD5 response (RFC 2831),
 * from which an eavesdropper can guess the password. The requests do not name
 * their mechanism. */
static bool has_digest_response(struct slice packet)
{
    static const char field[] = "response=";

    return memmem(packet.ptr, packet.len, field, sizeof(field) - 1) != NULL;
}

/* Returns the reason why the packet must not be forwarded, or NULL. */
static const char *check_password(const struct mediator *m, struct slice packet)
{
    const struct mediator_shared *shared = m->shared;
    struct slice frame = slice_after(packet, PREFIX), credentials = {0};
    struct zk_request_header header;
    struct client_request request;

    if (shared->password_refusal == NULL ||
        client_header_decode(frame, &header) != 0) {
        return NULL;
    }
    if (header.type == ZK_OP_AUTH) {
        if (client_request_decode(frame, shared->arena, &request) == 0) {
            credentials = request.auth.auth;
        }
    } else if (header.type != ZK_OP_SASL || !has_digest_response(packet)) {
        return NULL;
    }
    return shared->password_refusal(shared->password_arg, credentials);
}

const char *mediator_password_refusal(const struct mediator *m)
{
    return m->password_refusal;
}

void mediator_from_client(struct mediator *m, struct slice bytes,
                          int64_t now_ms)
{
    enum piece_kind kind;
    struct slice piece;

    while (!mediator_is_moving(m) && !m->handing_over &&
           (kind = splitter_next(&m->client, &bytes, &piece)) != PIECE_NONE) {
        if (kind == PIECE_REST) {
            if (!m->discarding) {
                buf_append(&m->shared->to_server, piece);
            }
        } else if (m->draining) {
            discard_request(m, piece, now_ms);
        } else if ((m->password_refusal = check_password(m, piece)) != NULL) {
            m->draining = m->discarding = true;
        } else if (m->state == TRANSPARENT) {
            pass_request(m, piece);
        } else {
            handle_request(m, piece, now_ms);
        }
    }
    buf_append(&m->held, bytes);
}

void mediator_drain(struct mediator *m)
{
    m->draining = true;
}

bool mediator_is_drained(const struct mediator *m)
{
    return m->draining && mediator_oldest_request(m) == NULL &&
           m->passed_xid == 0 && m->server.remaining == 0;
}

void mediator_release_held_input(struct mediator *m, int64_t now_ms)
{
    struct buf held = m->held;

    m->held = (struct buf){0};
    mediator_from_client(m, buf_bytes(&held), now_ms);
    buf_wipe(&held);
}

void mediator_continue_handover(struct mediator *m, int64_t now_ms)
{
    const struct heartbeat *heartbeat = &m->heartbeat;
    const struct resume_position *position = &m->tracker.position;

    if ((m->state != ACTIVE && m->state != UNSUPPORTED) ||
        mediator_oldest_request(m) != NULL || m->server.remaining > 0 ||
        m->confirmation_requested || m->ping_sent_ms != 0 ||
        heartbeat->liveness.phase != LIVENESS_IDLE ||
        heartbeat->pings_covered + heartbeat->pings_waiting > 0) {
        return;
    }
    if (m->state == ACTIVE) {
        resume_notice_encode(
            RESUME_ACCEPTED,
            position->events == RESUME_ALL_EVENTS ? position->zxid : 0,
            &m->shared->to_client);
    } else {
        mediator_send_empty_request(m, ZK_XID_RESUME, ZK_OP_PING);
    }
    m->state = TRANSPARENT;
    m->handing_over = false;
    mediator_release_held_input(m, now_ms);
}
