/* Makes copies of the epoch table in which each tag is replaced by an HMAC. */
#include "server/history/cursor_tags.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/bytes.h"
#include "base/check.h"
#include "proto/epoch_table.h"

/* The number of a client's passwords that a cursor covers. */
#define PASSWORDS_MAX 32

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
    response->credential_epochs =
        slice_make(bytes + entries.len, (tables - 1) * entries.len);
}
