/* Hashes passwords as ZooKeeper's scheme digest does. */
#include "http/gateway/password.h"

#include <openssl/evp.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"

#define SHA1_SIZE 20

/* What ZooKeeper compares a login with: USER:BASE64, of a SHA-1. */
static bool is_digest(const char *id)
{
    const char *colon = strrchr(id, ':');
    struct buf hash = {0};
    bool sound = colon != NULL &&
                 base64_decode(&hash, slice_from_text(colon + 1)) &&
                 hash.len == SHA1_SIZE;

    buf_finish(&hash);
    return sound;
}

const char *password_hash(const struct corral_acl *entry, struct buf *id)
{
    const char *colon = strchr(entry->id, ':');
    uint8_t hash[SHA1_SIZE];

    if (strcmp(entry->scheme, "digest") != 0 || is_digest(entry->id)) {
        buf_append_text(id, entry->id);
        return NULL;
    }
    if (colon == NULL) {
        return "an id of digest is USER:PASSWORD, or USER: and its hash";
    }
    if (strcmp(colon, ":x") == 0) {
        return "servers show x for passwords that they hide: write the "
               "password there, or auth::cdrwa for that of --auth";
    }
    if (EVP_Digest(entry->id, strlen(entry->id), hash, NULL, EVP_sha1(),
                   NULL) != 1) {
        return "OpenSSL has no SHA-1 on this machine, which hashes passwords";
    }
    buf_append(id, slice_make(entry->id, (size_t)(colon + 1 - entry->id)));
    base64_encode(id, slice_make(hash, sizeof(hash)));
    return NULL;
}

bool password_is_empty(const struct corral_acl *entry)
{
    char *login = text_printf("%.*s:", (int)strcspn(entry->id, ":"), entry->id);
    const struct corral_acl plain = {.scheme = "digest", .id = login};
    struct buf id = {0};
    bool empty = strcmp(entry->scheme, "digest") == 0 &&
                 password_hash(&plain, &id) == NULL &&
                 strcmp(buf_text(&id), entry->id) == 0;

    buf_finish(&id);
    mem_free(login);
    return empty;
}
