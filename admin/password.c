/* Hashes passwords in the same way as ZooKeeper's digest authentication
 * scheme. */
#include "admin/password.h"

#include <openssl/evp.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"

#define SHA1_SIZE 20

/* Returns the decoded size of the secret in USER:SECRET, or 0 if the secret is
 * not base64. */
static size_t decoded_size(const char *id)
{
    const char *colon = strrchr(id, ':');
    struct buf hash = {0};
    size_t size =
        colon != NULL && base64_decode(&hash, slice_from_text(colon + 1))
            ? hash.len
            : 0;

    buf_wipe(&hash);
    return size;
}

bool password_resembles_long_hash(const struct corral_acl *entry)
{
    size_t size =
        strcmp(entry->scheme, "digest") == 0 ? decoded_size(entry->id) : 0;
    const char *secret;

    if (size != 224 / 8 && size != 256 / 8 && size != 384 / 8 &&
        size != 512 / 8) {
        return false;
    }
    /* Treat a hexadecimal string as a password, even though it is also valid
     * base64. */
    secret = strrchr(entry->id, ':') + 1;
    return secret[strspn(secret, "0123456789abcdefABCDEF")] != '\0';
}

const char *password_hash_login(const char *login, struct buf *id)
{
    const char *colon = strchr(login, ':');
    uint8_t hash[SHA1_SIZE];

    if (colon == NULL) {
        return "invalid digest ID: expected USER:PASSWORD or USER:HASH";
    }
    if (EVP_Digest(login, strlen(login), hash, NULL, EVP_sha1(), NULL) != 1) {
        return "cannot hash the password: SHA-1 is not available in OpenSSL on "
               "this host";
    }
    buf_append(id, slice_make(login, (size_t)(colon + 1 - login)));
    base64_encode(id, slice_make(hash, sizeof(hash)));
    return NULL;
}

const char *password_hash(const struct corral_acl *entry, struct buf *id)
{
    if (strcmp(entry->scheme, "digest") != 0 ||
        decoded_size(entry->id) == SHA1_SIZE) {
        buf_append_text(id, entry->id);
        return NULL;
    }
    if (strcmp(strchrnul(entry->id, ':'), ":x") == 0) {
        return "invalid password \"x\": clients without the ADMIN permission "
               "see x in place of a hidden "
               "password hash (specify the real password, or use auth::cdrwa "
               "for your own user)";
    }
    return password_hash_login(entry->id, id);
}

bool password_is_empty(const struct corral_acl *entry)
{
    char *login = text_printf("%.*s:", (int)strcspn(entry->id, ":"), entry->id);
    const struct corral_acl plain = {.scheme = "digest", .id = login};
    struct buf id = {0};
    bool empty = strcmp(entry->scheme, "digest") == 0 &&
                 password_hash(&plain, &id) == NULL &&
                 strcmp(buf_text(&id), entry->id) == 0;

    buf_deinit(&id);
    mem_free(login);
    return empty;
}
