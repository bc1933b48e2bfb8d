/* Authenticates the clients' connections, and predicts the result of each auth
 * packet and SASL token. */
#include <openssl/evp.h>
#include <string.h>

#include "base/check.h"
#include "tests/sim/client_internal.h"

#define SASL_TOKENS_MAX 8
#define SHA1_SIZE 20
#define SHA1_BASE64_SIZE 28

static void add_id(struct identity_list *ids, const char *scheme,
                   struct slice id)
{
    struct zk_auth auth = {slice_from_text(scheme), id,
                           strcmp(scheme, "super") == 0};

    for (size_t i = 0; i < ids->sent; i++) {
        if (slice_equal(ids->items[i].scheme, auth.scheme) &&
            slice_equal(ids->items[i].id, id)) {
            return;
        }
    }
    CHECK(ids->sent < IDS_MAX && id.len <= sizeof(ids->texts[0]));
    auth.id.ptr = memcpy(ids->texts[ids->sent], id.ptr, id.len);
    ids->items[ids->sent++] = auth;
}

/* Adds the user name and the Base64-encoded SHA-1 hash of the credentials. */
static void add_digest(struct identity_list *ids, struct slice credentials)
{
    const uint8_t *colon = memchr(credentials.ptr, ':', credentials.len);
    size_t len =
        colon == NULL ? credentials.len : (size_t)(colon - credentials.ptr);
    uint8_t hash[SHA1_SIZE], id[sizeof(ids->texts[0])];

    CHECK(len + 1 + SHA1_BASE64_SIZE < sizeof(id));
    CHECK(EVP_Digest(credentials.ptr, credentials.len, hash, NULL, EVP_sha1(),
                     NULL) == 1);
    memcpy(id, credentials.ptr, len);
    id[len++] = ':';
    len += (size_t)EVP_EncodeBlock(id + len, hash, SHA1_SIZE);
    if (slice_equal_text(credentials, GEN_SUPER)) {
        add_id(ids, "super", SLICE_LITERAL(""));
    }
    add_id(ids, "digest", slice_make(id, len));
}

static bool predict_auth(const struct clients *clients,
                         struct identity_list *ids,
                         const struct zk_auth_request *request)
{
    if (slice_equal_text(request->scheme, "digest") &&
        !slice_is_absent(request->auth) &&
        request->auth.len <= GEN_CREDENTIALS_MAX) {
        add_digest(ids, request->auth);
        return true;
    }
    if (slice_equal_text(request->scheme, "ensemble")) {
        return clients->features.named_ensemble &&
               (request->auth.len == 0 ||
                slice_equal_text(request->auth, GEN_ENSEMBLE));
    }
    return slice_equal_text(request->scheme, "ip");
}

static bool predict_sasl(const struct clients *clients,
                         struct identity_list *ids, struct slice token)
{
    if (++ids->sasl_tokens > SASL_TOKENS_MAX) {
        return false;
    }
    if (!ids->sasl_done && (!clients->sasl || token.len == 0)) {
        return true;
    }
    if (!ids->sasl_done && slice_equal_text(token, GEN_SASL_PASSWORD)) {
        ids->sasl_done = true;
        add_id(ids, "sasl", SLICE_LITERAL(GEN_SASL_ID));
        return true;
    }
    return clients->features.sasl_failed_stay;
}

/* Returns true if a pending read checks permissions more than once, and could
 * therefore see different IDs while it runs. */
static bool has_long_read(struct client *client)
{
    for (uint32_t i = 0; i < client->asks_count; i++) {
        enum zk_op op = ask_at(client, i)->request.op;

        if (op == ZK_OP_MULTI_READ || op == ZK_OP_GET_EPHEMERALS ||
            op == ZK_OP_GET_ALL_CHILDREN_NUMBER || op == ZK_OP_SET_WATCHES ||
            op == ZK_OP_SET_WATCHES2 || op == ZK_OP_FILTERED_LIST ||
            op == ZK_OP_LIST_WITH_DATA) {
            return true;
        }
    }
    return false;
}

void auth_send(struct clients *clients, struct client *client,
               const struct client_request *request)
{
    struct identity_list *ids = &client->ids;
    struct client_request packet = *request;
    bool sasl = request->op == ZK_OP_SASL, accepted;

    if (ids->pending_count == AUTHS_MAX || has_long_read(client)) {
        return;
    }
    accepted = sasl ? predict_sasl(clients, ids, request->token.token)
                    : predict_auth(clients, ids, &request->auth);
    ids->pending[ids->pending_count].row =
        sasl ? CLIENT_OP_SASL : CLIENT_OP_AUTH;
    ids->pending[ids->pending_count].code = accepted ? ZK_OK : ZK_AUTH_FAILED;
    ids->pending[ids->pending_count++].count = ids->sent;
    /* SASL tokens use this xid too, because their replies also overtake. */
    packet.xid = ZK_XID_AUTH;
    client_request_encode(&packet, &clients->out);
}

void auth_take_reply(struct clients *clients, struct client *client,
                     int32_t code)
{
    struct identity_list *ids = &client->ids;

    if (ids->pending_count == 0 || ids->pending[0].code != code) {
        sim_fail(clients->sim,
                 "Auth: client %u gets the unexpected code %d, with %zu "
                 "packets pending",
                 client->index, code, ids->pending_count);
        return;
    }
    clients->replies[ids->pending[0].row]++;
    ids->confirmed = ids->pending[0].count;
    memmove(ids->pending, ids->pending + 1,
            --ids->pending_count * sizeof(ids->pending[0]));
}

void auth_begin(struct clients *clients, struct client *client)
{
    struct client_request request = {.op = ZK_OP_SASL,
                                     .token = {SLICE_LITERAL("")}};
    char address[16];

    (void)snprintf(address, sizeof(address), "10.0.0.%u",
                   (client->index + 1) % 256);
    client->ids = (struct identity_list){.confirmed = 1};
    add_id(&client->ids, "ip", slice_from_text(address));
    if (clients->sasl) {
        auth_send(clients, client, &request);
        if (clients->features.generated_percent > 0 &&
            client_draw(client, 16)) {
            request.token.token = SLICE_LITERAL("wrong");
            auth_send(clients, client, &request);
        }
        request.token.token = SLICE_LITERAL(GEN_SASL_PASSWORD);
        auth_send(clients, client, &request);
        sim_count(clients->sim, "logins by SASL");
    }
    if (client->credentials != NULL && !client_draw(client, 4)) {
        request = (struct client_request){
            .op = ZK_OP_AUTH,
            .auth = {0, SLICE_LITERAL("digest"),
                     slice_from_text(client->credentials)}};
        auth_send(clients, client, &request);
    }
}

uint64_t auth_hash(const struct client *client)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < client->ids.sent; i++) {
        hash += model_hash(client->ids.items[i].scheme) ^
                model_hash(client->ids.items[i].id);
    }
    return hash;
}

/* Appends the names of all IDs of one scheme. No name in the simulator contains
 * printable multibyte characters, which the server would not escape. */
static void append_names(struct buf *text, const struct identity_list *ids,
                         const char *scheme)
{
    for (size_t i = 0; i < ids->sent; i++) {
        struct slice id = ids->items[i].id;

        if (!slice_equal_text(ids->items[i].scheme, scheme)) {
            continue;
        }
        buf_printf(text, "%c%s:", text->len == ids->items[0].id.len ? ' ' : ',',
                   scheme);
        for (size_t k = 0; k < id.len && id.ptr[k] != ':'; k++) {
            uint8_t c = id.ptr[k];
            bool plain = c >= ' ' && c < 0x7f && c != ',' && c != '%';

            buf_printf(text, plain ? "%c" : "%%%02X", c);
        }
    }
}

struct slice auth_author(const struct client *client, struct arena *arena)
{
    struct buf text = {0};
    struct slice author;

    buf_append(&text, client->ids.items[0].id);
    append_names(&text, &client->ids, "sasl");
    append_names(&text, &client->ids, "digest");
    author = arena_copy(arena, buf_bytes(&text));
    buf_deinit(&text);
    return author;
}
