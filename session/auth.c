/* Handles auth packets and maintains the list of identities that each
 * connection has authenticated. */
#include "session/auth.h"

#include <openssl/evp.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/utf8.h"
#include "proto/address.h"
#include "proto/operator_socket.h"
#include "proto/txn.h"

/* Limit the number and size of identities, because a connection keeps them for
 * its lifetime and sends them with every forwarded request. ZooKeeper has no
 * such limits. */
#define IDS_MAX ((size_t)64)
#define CREDENTIALS_LEN_MAX ((size_t)4096)

#define SHA1_SIZE 20
#define SHA1_BASE64_SIZE 28

void auth_list_deinit(struct auth_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        /* The scheme and the ID share one allocation (see auth_list_add()). */
        mem_free((void *)(uintptr_t)list->items[i].scheme.ptr);
    }
    mem_free(list->items);
    *list = (struct auth_list){0};
}

size_t auth_list_bytes(const struct auth_list *list)
{
    size_t bytes = list->capacity * sizeof(*list->items);

    for (size_t i = 0; i < list->count; i++) {
        bytes += list->items[i].scheme.len + list->items[i].id.len;
    }
    return bytes;
}

static bool auth_list_contains(const struct auth_list *list,
                               struct slice scheme, struct slice id)
{
    for (size_t i = 0; i < list->count; i++) {
        if (slice_equal(list->items[i].scheme, scheme) &&
            slice_equal(list->items[i].id, id)) {
            return true;
        }
    }
    return false;
}

void auth_list_add(struct auth_list *list, struct slice scheme, struct slice id,
                   bool super)
{
    uint8_t *text;

    if (auth_list_contains(list, scheme, id)) {
        return;
    }
    text = mem_alloc(scheme.len + id.len);
    if (scheme.len > 0) {
        memcpy(text, scheme.ptr, scheme.len);
    }
    if (id.len > 0) {
        memcpy(text + scheme.len, id.ptr, id.len);
    }
    list->items = mem_grow(list->items, &list->capacity, list->count + 1,
                           sizeof(*list->items));
    list->items[list->count++] = (struct zk_auth){
        .scheme = slice_make(text, scheme.len),
        .id = slice_make(text + scheme.len, id.len),
        .super = super,
    };
}

const struct zk_auth *auth_copy(const struct zk_auth *ids, size_t count,
                                struct arena *arena)
{
    struct zk_auth *copy = ARENA_NEW(arena, struct zk_auth, count);

    for (size_t i = 0; i < count; i++) {
        copy[i].scheme = arena_copy(arena, ids[i].scheme);
        copy[i].id = arena_copy(arena, ids[i].id);
        copy[i].super = ids[i].super;
    }
    return copy;
}

void auth_add_address(struct auth_list *list, struct slice address)
{
    struct address_prefix parsed;
    char text[ADDRESS_TEXT_MAX];

    if (address_parse(address, &parsed)) {
        auth_list_add(list, SLICE_LITERAL("ip"), address_format(&parsed, text),
                      false);
    }
}

void auth_add_certificate(struct auth_list *list, struct slice ids,
                          struct slice super_id)
{
    bool last = false;

    while (!last) {
        size_t len = ids.len;
        struct slice id = parse_field(&ids, (uint8_t)UTF8_INVALID_BYTE[0]);

        last = id.len == len;
        if (!slice_is_absent(super_id) && slice_equal(id, super_id)) {
            auth_list_add(list, SLICE_LITERAL("super"), SLICE_LITERAL(""),
                          true);
        }
        auth_list_add(list, SLICE_LITERAL("x509"), id, false);
    }
}

static bool has_scheme(const struct auth_list *list, struct slice scheme)
{
    for (size_t i = 0; i < list->count; i++) {
        if (slice_equal(list->items[i].scheme, scheme)) {
            return true;
        }
    }
    return false;
}

static bool matches_superuser_id(struct slice id, struct slice super)
{
    return !slice_is_absent(super) && slice_equal(id, super);
}

/* Writes the user name, a colon, 28 base64 characters and a NUL. Returns the
 * length without the NUL. As in ZooKeeper's DigestAuthenticationProvider, input
 * without a colon is entirely a user name. */
static size_t write_digest_id(struct slice user_and_password, uint8_t *to)
{
    size_t len = parse_until(user_and_password, ':').len;
    uint8_t sha1[SHA1_SIZE];
    int done = EVP_Digest(user_and_password.ptr, user_and_password.len, sha1,
                          NULL, EVP_sha1(), NULL);

    CHECK(done == 1);
    if (len > 0) {
        memcpy(to, user_and_password.ptr, len);
    }
    to[len] = ':';
    done = EVP_EncodeBlock(to + len + 1, sha1, sizeof(sha1));
    CHECK(done == SHA1_BASE64_SIZE);
    return len + 1 + SHA1_BASE64_SIZE;
}

void auth_add_operator(struct auth_list *list, const struct auth_policy *policy)
{
    auth_list_add(list, SLICE_LITERAL("ip"),
                  SLICE_LITERAL(OPERATOR_SOCKET_ADDRESS), false);
    auth_list_add(list, SLICE_LITERAL("super"), SLICE_LITERAL(""), true);
    if (!slice_is_absent(policy->operator_digest)) {
        auth_list_add(list, SLICE_LITERAL("digest"), policy->operator_digest,
                      false);
    }
}

bool auth_is_operator(const struct auth_policy *policy, struct slice id)
{
    for (size_t i = 0; i < policy->operators_count; i++) {
        if (slice_equal(id, policy->operators[i])) {
            return true;
        }
    }
    return matches_superuser_id(id, policy->operator_digest);
}

bool auth_is_super_digest(const struct auth_policy *policy, struct slice id)
{
    return policy->digest_enabled &&
           matches_superuser_id(id, policy->super_digest);
}

static enum zk_code handle_digest_auth(struct auth_list *list,
                                       struct slice credentials,
                                       const struct auth_policy *policy)
{
    uint8_t text[CREDENTIALS_LEN_MAX + 1 + SHA1_BASE64_SIZE + 1];
    struct slice id;
    bool super;

    if (slice_is_absent(credentials) || credentials.len > CREDENTIALS_LEN_MAX) {
        return ZK_AUTH_FAILED;
    }
    id = slice_make(text, write_digest_id(credentials, text));
    super = auth_is_super_digest(policy, id) || auth_is_operator(policy, id);
    if (!super && !policy->digest_enabled) {
        return ZK_AUTH_FAILED;
    }
    if (!auth_list_contains(list, SLICE_LITERAL("digest"), id) &&
        list->count + (super ? 2 : 1) > IDS_MAX) {
        return ZK_AUTH_FAILED;
    }
    if (super) {
        auth_list_add(list, SLICE_LITERAL("super"), SLICE_LITERAL(""), true);
    }
    auth_list_add(list, SLICE_LITERAL("digest"), id, false);
    return ZK_OK;
}

bool auth_name_list_contains(struct slice names, struct slice name)
{
    for (;;) {
        struct slice field = parse_until(names, ',');

        if (slice_equal(slice_trim(field), name)) {
            return true;
        }
        if (field.len == names.len) {
            return false;
        }
        names = slice_after(names, field.len + 1);
    }
}

/* Handles the "ensemble" scheme, which rejects clients that expect a different
 * ensemble and adds no identity. As in ZooKeeper, an empty name is accepted,
 * and the server may have a comma-separated list of names. */
static enum zk_code handle_ensemble_auth(struct slice name, struct slice names)
{
    return name.len == 0 || names.len == 0 ||
                   auth_name_list_contains(names, name)
               ? ZK_OK
               : ZK_AUTH_FAILED;
}

enum zk_code auth_handle_packet(struct auth_list *list,
                                const struct zk_auth_request *request,
                                const struct auth_policy *policy)
{
    if (slice_equal(request->scheme, SLICE_LITERAL("digest"))) {
        return handle_digest_auth(list, request->auth, policy);
    }
    if (slice_equal(request->scheme, SLICE_LITERAL("ip"))) {
        return ZK_OK; /* Every connection already has its "ip" identity. */
    }
    if (!slice_is_absent(policy->ensemble_name) &&
        slice_equal(request->scheme, SLICE_LITERAL("ensemble"))) {
        return handle_ensemble_auth(request->auth, policy->ensemble_name);
    }
    /* The TLS handshake has already authenticated an x509 client. */
    return slice_equal(request->scheme, SLICE_LITERAL("x509")) &&
                   has_scheme(list, request->scheme)
               ? ZK_OK
               : ZK_AUTH_FAILED;
}

struct slice auth_digest_id(struct slice user_and_password, struct arena *arena)
{
    size_t size =
        parse_until(user_and_password, ':').len + 1 + SHA1_BASE64_SIZE + 1;
    uint8_t *text = ARENA_NEW(arena, uint8_t, size);

    return slice_make(text, write_digest_id(user_and_password, text));
}

struct slice auth_user_name(const struct zk_auth *auth)
{
    return slice_equal_text(auth->scheme, "digest") ? parse_until(auth->id, ':')
                                                    : auth->id;
}

const struct zk_auth *auth_primary_id(const struct zk_auth *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || !slice_equal_text(ids[i].scheme, "ip")) {
            return &ids[i];
        }
    }
    return NULL;
}

struct author_text {
    uint8_t bytes[TXN_WHO_SIZE_MAX];
    size_t len, names;
    bool full;
};

static void author_append(struct author_text *author, struct slice piece)
{
    author->full =
        author->full || piece.len > sizeof(author->bytes) - author->len;
    if (!author->full && piece.len > 0) {
        memcpy(author->bytes + author->len, piece.ptr, piece.len);
        author->len += piece.len;
    }
}

static void author_append_escaped(struct author_text *author, struct slice text)
{
    static const char digits[] = "0123456789ABCDEF";

    while (text.len > 0 && !author->full) {
        uint32_t character = 0;
        size_t len = utf8_decode(text, &character);
        char escaped[3 * 4];

        if (len > 0 && character >= ' ' && character != ',' &&
            character != '%' && (character < 0x7f || character > 0x9f)) {
            author_append(author, slice_make(text.ptr, len));
        } else {
            len = len == 0 ? 1 : len;
            for (size_t i = 0; i < len; i++) {
                escaped[3 * i] = '%';
                escaped[3 * i + 1] = digits[text.ptr[i] >> 4];
                escaped[3 * i + 2] = digits[text.ptr[i] & 15];
            }
            author_append(author, slice_make(escaped, 3 * len));
        }
        text = slice_after(text, len);
    }
}

static void author_append_identity(struct author_text *author,
                                   const struct zk_auth *id)
{
    author_append(author, author->names++ == 0 ? SLICE_LITERAL(" ")
                                               : SLICE_LITERAL(","));
    author_append_escaped(author, id->scheme);
    author_append(author, SLICE_LITERAL(":"));
    author_append_escaped(author, auth_user_name(id));
}

/* Formats the identities as the author of a transaction. Digest users are
 * listed last, because a client can choose those names freely and could
 * otherwise push verified names past the length limit. */
struct slice auth_format_author(const struct zk_auth *ids, size_t count,
                                struct arena *arena)
{
    struct author_text author = {0};

    for (size_t i = 0; i < count && author.len == 0; i++) {
        if (slice_equal_text(ids[i].scheme, "ip")) {
            author_append_escaped(&author, ids[i].id);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!slice_equal_text(ids[i].scheme, "ip") &&
            !slice_equal_text(ids[i].scheme, "super") &&
            !slice_equal_text(ids[i].scheme, "digest")) {
            author_append_identity(&author, &ids[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (slice_equal_text(ids[i].scheme, "digest")) {
            author_append_identity(&author, &ids[i]);
        }
    }
    return arena_copy(arena, slice_make(author.bytes, author.len));
}
