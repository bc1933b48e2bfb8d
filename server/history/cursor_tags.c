/* Makes copies of the epoch table in which each tag is replaced by an HMAC, and
 * issues and verifies grants. */
#include "server/history/cursor_tags.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "proto/epoch_table.h"
#include "znode/acl.h"

/* The number of a client's passwords that a cursor covers. */
#define PASSWORDS_MAX 32
/* The number of bits of the HMAC in a grant. */
#define GRANT_MAC_BITS 48

/* Copies the entries to `to`, and replaces each tag with the HMAC of the
 * message under that tag. */
static void write_keyed_table(struct slice entries, struct slice message,
                              uint8_t *to)
{
    for (size_t at = 0; at < entries.len; at += EPOCH_TABLE_ENTRY_SIZE) {
        const uint8_t *entry = entries.ptr + at;
        uint8_t mac[EVP_MAX_MD_SIZE];
        const uint8_t *done =
            HMAC(EVP_sha256(), entry + sizeof(zxid_t), sizeof(uint64_t),
                 message.ptr, message.len, mac, NULL);

        CHECK(done != NULL);
        bytes_store64(to + at, bytes_load64(entry));
        /* A tag of 0 would mean that the tag is unknown. */
        bytes_store64(to + at + sizeof(zxid_t), bytes_load64(mac) | 1);
    }
}

/* Returns true if the identity is derived from a password. Ignores the
 * superuser, because an operator's password changes whenever the server
 * starts. */
static bool has_stable_password(const struct zk_auth *auth)
{
    return slice_equal_text(auth->scheme, "digest") &&
           !slice_starts_with(auth->id, SLICE_LITERAL("super:"));
}

void cursor_tags_add(const struct history_client_query *question,
                     zxid_t since_zxid, struct arena *arena,
                     struct zk_history_response *response)
{
    struct slice entries = epoch_table_since(question->epochs, since_zxid);
    size_t tables_max = 1 + min_size(question->auth_count, PASSWORDS_MAX);
    size_t tables = 1;
    uint8_t *bytes;

    if (entries.len == 0) {
        return;
    }
    bytes = ARENA_NEW(arena, uint8_t, tables_max * entries.len);
    /* No hash of an identity equals this message, which is shorter. */
    write_keyed_table(entries, SLICE_LITERAL("epoch"), bytes);
    for (size_t i = 0; i < question->auth_count && tables < tables_max; i++) {
        if (has_stable_password(&question->auth[i])) {
            struct slice id = question->auth[i].id;
            uint8_t hash[SHA256_DIGEST_LENGTH];
            const uint8_t *done;

            /* Hash the identity once, because it can be several KB long. */
            done = SHA256(id.ptr, id.len, hash);
            CHECK(done != NULL);
            write_keyed_table(entries, slice_make(hash, sizeof(hash)),
                              bytes + tables++ * entries.len);
        }
    }
    response->epochs = slice_make(bytes, entries.len);
    if (tables > 1) {
        response->credential_epochs =
            slice_make(bytes + entries.len, (tables - 1) * entries.len);
    }
}

/* Hashes the name in the client's certificate. All superusers count as the same
 * client, because an operator presents a different certificate, or none,
 * depending on the server. */
static uint16_t certificate_tag(const struct history_client_query *question)
{
    uint32_t crc = 0;

    if (acl_auth_is_superuser(question->auth, question->auth_count)) {
        return 1;
    }
    for (size_t i = 0; i < question->auth_count; i++) {
        if (slice_equal_text(question->auth[i].scheme, "x509")) {
            crc = crc32c(0, question->auth[i].id);
        }
    }
    return (uint16_t)crc;
}

uint16_t cursor_tags_hash_address(const struct history_client_query *question)
{
    uint32_t crc = 0;

    for (size_t i = 0; i < question->auth_count; i++) {
        if (slice_equal_text(question->auth[i].scheme, "ip")) {
            crc = crc32c(crc, question->auth[i].id);
        }
    }
    return (uint16_t)crc;
}

struct history_grant
cursor_tags_make_grant(const struct history_client_query *question,
                       struct slice path, zxid_t start)
{
    struct history_grant grant = {.start = start,
                                  .proof = (uint64_t)certificate_tag(question)
                                           << GRANT_MAC_BITS};
    uint64_t tag = epoch_table_find_tag(question->epochs, start);
    /* This message is longer than those of write_keyed_table(), so the epoch
     * tables in a reply cannot supply a proof. */
    uint8_t message[sizeof(start) + SHA256_DIGEST_LENGTH];
    uint8_t key[sizeof(tag)], mac[EVP_MAX_MD_SIZE];
    const uint8_t *done;

    if (tag == 0) {
        return grant;
    }
    bytes_store64(key, tag);
    bytes_store64(message, start);
    done = SHA256(path.ptr, path.len, message + sizeof(start));
    CHECK(done != NULL);
    done = HMAC(EVP_sha256(), key, sizeof(key), message, sizeof(message), mac,
                NULL);
    CHECK(done != NULL);
    grant.proof |= bytes_load64(mac) >> (64 - GRANT_MAC_BITS);
    return grant;
}

bool cursor_tags_verify_grant(const struct history_client_query *question,
                              struct slice path, struct history_grant grant)
{
    return epoch_table_find_tag(question->epochs, grant.start) != 0 &&
           cursor_tags_make_grant(question, path, grant.start).proof ==
               grant.proof;
}

bool cursor_tags_certificate_differs(
    const struct history_client_query *question, struct history_grant grant)
{
    return grant.start != 0 &&
           grant.proof >> GRANT_MAC_BITS != certificate_tag(question);
}
