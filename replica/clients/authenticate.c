/* Authenticates clients by auth packets and SASL exchanges. SASL can be slow,
 * so it runs outside the replica. Each token is passed out in a
 * REPLICA_AUTHENTICATE effect, and the client's later frames wait until the
 * REPLICA_AUTHENTICATED input arrives. */
#include "proto/jute.h"
#include "replica/replica_internal.h"

/* The maximum size of a SASL token. The limit is large because a Kerberos
 * ticket may list many groups. */
#define TOKEN_SIZE_MAX ((size_t)128 * 1024)
/* The maximum number of SASL tokens per connection. No real exchange needs this
 * many, but kazoo retries forever if the server returns no token. */
#define TOKENS_MAX 8

/* Returns true if this digest ID needs none of the required schemes. The
 * operator password is always accepted, so that an operator can repair a broken
 * SASL configuration. */
static bool is_exempt_digest(const struct replica *r, struct slice id)
{
    return auth_is_operator(&r->policy, id) ||
           (r->config.super_digest_exempt &&
            auth_is_super_digest(&r->policy, id));
}

/* Returns true if the client has authenticated with one of the required
 * schemes, or if none is required. */
static bool has_required_auth(const struct replica *r, const struct conn *conn)
{
    if (slice_is_absent(r->config.schemes_required) || conn->is_operator) {
        return true;
    }
    for (size_t i = 0; i < conn->auth.count; i++) {
        const struct zk_auth *auth = &conn->auth.items[i];

        if (auth_name_list_contains(r->config.schemes_required, auth->scheme) ||
            (slice_equal(auth->scheme, SLICE_LITERAL("digest")) &&
             is_exempt_digest(r, auth->id))) {
            return true;
        }
    }
    return false;
}

/* Reports a failed SASL token. Unlike most errors, this reply has a body, which
 * is a null token. */
static void send_sasl_error(struct replica *r, struct conn *conn, int32_t xid,
                            enum zk_code code)
{
    size_t size = 4 + ZK_REPLY_HEADER_SIZE + 4;
    uint8_t *packet = packet_alloc(r, size);
    struct jute_writer writer = {.at = packet};

    jute_write_int(&writer, (int32_t)size - 4);
    client_write_reply_header(&writer, xid, 0, code);
    jute_write_int(&writer, -1);
    packet_send(r, conn, slice_make(packet, size));
}

static void refuse_unauthenticated(struct replica *r, struct conn *conn,
                                   const struct client_frame *frame)
{
    struct client_reply reply = {.xid = frame->header.xid,
                                 .op = error_reply_opcode(frame),
                                 .code = ZK_SESSION_CLOSED_REQUIRE_SASL};
    size_t size = client_reply_size(&reply);
    uint8_t *packet = packet_alloc(r, size);

    client_reply_write(&reply, packet);
    packet_send(r, conn, slice_make(packet, size));
}

bool auth_check_frame(struct replica *r, struct conn *conn,
                      const struct client_frame *frame,
                      enum frame_outcome *taken)
{
    if (conn->sasl == SASL_CHECKING) {
        *taken = conn_wait(r, conn, WAIT_CONNECTION);
        return false;
    }
    if (has_required_auth(r, conn)) {
        conn->guarded = false;
        return true;
    }
    if (frame->op != NULL &&
        (frame->op->op == ZK_OP_AUTH || frame->op->op == ZK_OP_SASL)) {
        return true;
    }
    refuse_unauthenticated(r, conn, frame);
    r->counts.auth_failed++;
    conn_close(r, conn, "client did not authenticate with a required scheme");
    *taken = FRAME_HANDLED;
    return false;
}

/* Updates the connection's identity and memory accounting after its credentials
 * have changed. */
static void on_credentials_changed(struct replica *r, struct conn *conn)
{
    conn_update_identity(r, conn);
    r->conns.held -= conn->auth_bytes;
    conn->auth_bytes = auth_list_bytes(&conn->auth);
    r->conns.held += conn->auth_bytes;
    missed_events_on_credentials(r, conn);
}

/* Sends a reply with zxid 0 in its header, because clients record any positive
 * zxid as seen. */
static void send_reply_without_zxid(struct replica *r, struct conn *conn,
                                    const struct client_reply *reply)
{
    size_t size = client_reply_size(reply);
    uint8_t *packet = packet_alloc(r, size);

    client_reply_write(reply, packet);
    packet_send(r, conn, slice_make(packet, size));
}

void auth_handle_auth_request(struct replica *r, struct conn *conn,
                              const struct client_request *request)
{
    struct client_reply reply = {.xid = request->xid, .op = ZK_OP_AUTH};

    reply.code = auth_handle_packet(&conn->auth, &request->auth, &r->policy);
    on_credentials_changed(r, conn);
    send_reply_without_zxid(r, conn, &reply);
    if (reply.code != ZK_OK) {
        r->counts.auth_failed++;
        r->counts.traffic.wrong_ensemble +=
            slice_equal_text(request->auth.scheme, "ensemble");
        conn_close(r, conn, "authentication failed");
    }
}

static void send_token(struct replica *r, struct conn *conn, int32_t xid,
                       struct slice token)
{
    send_reply_without_zxid(
        r, conn,
        &(struct client_reply){.xid = xid, .op = ZK_OP_SASL, .token = {token}});
}

/* Handles a failed SASL exchange, normally by closing the connection. With
 * allowSaslFailedClients, the client continues unauthenticated and may
 * retry. */
static void handle_sasl_failure(struct replica *r, struct conn *conn,
                                int32_t xid)
{
    bool required = auth_name_list_contains(r->config.schemes_required,
                                            SLICE_LITERAL("sasl"));

    r->counts.auth_failed++;
    if (r->config.sasl_failed_stay && !required &&
        conn->sasl_tokens <= TOKENS_MAX) {
        send_token(r, conn, xid, (struct slice){NULL, 0});
        return;
    }
    send_sasl_error(r, conn, xid,
                    required ? ZK_SESSION_CLOSED_REQUIRE_SASL : ZK_AUTH_FAILED);
    conn_close(r, conn, "SASL authentication failed");
}

void auth_handle_sasl_token(struct replica *r, struct conn *conn,
                            const struct client_request *request)
{
    struct replica_effect *effect;
    struct slice token = request->token.token;

    if (++conn->sasl_tokens > TOKENS_MAX || conn->sasl == SASL_DONE ||
        token.len > TOKEN_SIZE_MAX) {
        handle_sasl_failure(r, conn, request->xid);
    } else if (!r->config.sasl) {
        /* Reply with no token and no error, as ZooKeeper does when SASL is not
         * configured. */
        send_token(r, conn, request->xid, (struct slice){NULL, 0});
    } else {
        conn->sasl = SASL_CHECKING;
        conn->sasl_xid = request->xid;
        conn->guarded = true;
        effect = effect_push(r, REPLICA_AUTHENTICATE);
        effect->conn_id = conn_id(conn);
        effect->token = arena_copy(
            r->out->bytes, slice_is_absent(token) ? SLICE_LITERAL("") : token);
    }
}

void auth_handle_sasl_result(struct replica *r,
                             const struct replica_input *input)
{
    struct conn *conn = conn_find(r, input->conn_id);

    if (conn == NULL || conn->sasl != SASL_CHECKING) {
        return; /* The client has disconnected. */
    }
    conn_wake(r, conn);
    switch (input->authenticated.outcome) {
        case REPLICA_SASL_CONTINUE:
            conn->sasl = SASL_ONGOING;
            break;
        case REPLICA_SASL_FAILED:
            conn->sasl = SASL_NONE;
            handle_sasl_failure(r, conn, conn->sasl_xid);
            return;
        case REPLICA_SASL_DONE:
            conn->sasl = SASL_DONE;
            auth_list_add(&conn->auth, SLICE_LITERAL("sasl"),
                          input->authenticated.id, false);
            if (input->authenticated.super) {
                auth_list_add(&conn->auth, SLICE_LITERAL("super"),
                              SLICE_LITERAL(""), true);
            }
            on_credentials_changed(r, conn);
            break;
    }
    send_token(r, conn, conn->sasl_xid, input->authenticated.token);
}
