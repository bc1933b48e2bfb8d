/* Parses Java key stores in the JKS format. This was keytool's default before
 * Java 9, and ZooKeeper tools still produce it. */
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pkcs12.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "io/tls/tls_internal.h"

#define MAGIC 0xfeedfeedU
#define TAG_KEY 1
#define TAG_CERTIFICATE 2
#define DATE_SIZE 8

/* The unread part of the file. ptr is NULL after an attempt to read past the
 * end. */
struct jks_reader {
    const uint8_t *ptr;
    size_t len;
};

static struct slice read_bytes(struct jks_reader *rest, size_t len)
{
    struct slice taken = {rest->ptr, len};

    if (rest->ptr == NULL || len > rest->len) {
        *rest = (struct jks_reader){0};
        return (struct slice){0};
    }
    rest->ptr += len;
    rest->len -= len;
    return taken;
}

static uint32_t read_u32(struct jks_reader *rest)
{
    struct slice bytes = read_bytes(rest, 4);

    return bytes.ptr != NULL ? bytes_load32(bytes.ptr) : 0;
}

static void skip_string(struct jks_reader *rest)
{
    struct slice len = read_bytes(rest, 2);

    (void)read_bytes(rest, len.ptr != NULL ? bytes_load16(len.ptr) : 0);
}

/* Computes the SHA-1 digest of the UTF-16 password followed by first and
 * second, as JKS requires. */
static void hash_with_password(const char *password, struct slice first,
                               struct slice second,
                               uint8_t digest[SHA_DIGEST_LENGTH])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t *wide = NULL;
    int wide_len = 0;

    /* Convert the password to UTF-16. The result includes a two-byte
     * terminator, which is not hashed. */
    CHECK(OPENSSL_utf82uni(password, -1, &wide, &wide_len) != NULL);
    CHECK(context != NULL &&
          EVP_DigestInit_ex(context, EVP_sha1(), NULL) == 1 &&
          EVP_DigestUpdate(context, wide, (size_t)wide_len - 2) == 1 &&
          EVP_DigestUpdate(context, first.ptr, first.len) == 1 &&
          EVP_DigestUpdate(context, second.ptr, second.len) == 1 &&
          EVP_DigestFinal_ex(context, digest, NULL) == 1);
    EVP_MD_CTX_free(context);
    OPENSSL_clear_free(wide, (size_t)wide_len);
}

/* Verifies the digest at the end of the file, which covers the password and all
 * preceding bytes. As in Java, the check is skipped if there is no password,
 * because certificates are not secret. */
static bool check_password(struct slice entries, struct slice expected,
                           const char *password)
{
    uint8_t digest[SHA_DIGEST_LENGTH];

    if (password == NULL) {
        return true;
    }
    hash_with_password(password, SLICE_LITERAL("Mighty Aphrodite"), entries,
                       digest);
    return memcmp(digest, expected.ptr, sizeof(digest)) == 0;
}

/* Decrypts a private key. bytes contains a salt, the key XORed with a chain of
 * digests, and a digest of the key. */
static bool decrypt_private_key(struct slice bytes, const char *password,
                                struct buf *key)
{
    uint8_t digest[SHA_DIGEST_LENGTH];
    size_t len = bytes.len - 2 * sizeof(digest);

    if (bytes.len < 2 * sizeof(digest)) {
        return false;
    }
    memcpy(digest, bytes.ptr, sizeof(digest));
    buf_append(key, slice_make(bytes.ptr + sizeof(digest), len));
    for (size_t i = 0; i < len; i++) {
        if (i % sizeof(digest) == 0) {
            hash_with_password(password, slice_make(digest, sizeof(digest)),
                               (struct slice){0}, digest);
        }
        key->data[i] ^= digest[i % sizeof(digest)];
    }
    hash_with_password(password, buf_bytes(key), (struct slice){0}, digest);
    return memcmp(digest, bytes.ptr + bytes.len - sizeof(digest),
                  sizeof(digest)) == 0;
}

/* Decrypts and stores the private key. The caller must have verified the
 * store's password already. */
static bool parse_private_key(struct contents *contents, struct slice bytes,
                              const char *password)
{
    const uint8_t *at = bytes.ptr;
    X509_SIG *hidden = d2i_X509_SIG(NULL, &at, (long)bytes.len);
    const ASN1_OCTET_STRING *text = NULL;
    struct buf key = {0};
    bool ok = false;

    if (hidden == NULL) {
        return false;
    }
    X509_SIG_get0(hidden, NULL, &text);
    if (password == NULL) {
        ERR_raise(ERR_LIB_PKCS12, PKCS12_R_MAC_VERIFY_FAILURE);
    } else if (decrypt_private_key(slice_make(ASN1_STRING_get0_data(text),
                                              (size_t)ASN1_STRING_length(text)),
                                   password, &key)) {
        ok = der_parse_private_key(contents, buf_bytes(&key), NULL);
    } else {
        ERR_raise(ERR_LIB_USER, ERROR_KEY_PASSWORD);
    }
    buf_wipe(&key);
    X509_SIG_free(hidden);
    return ok;
}

static bool parse_certificate(struct contents *contents,
                              struct jks_reader *rest, uint32_t version,
                              bool trusted)
{
    const uint8_t *at;
    struct slice bytes;

    if (version > 1) {
        skip_string(rest); /* Skip the certificate type, "X.509". */
    }
    bytes = read_bytes(rest, read_u32(rest));
    at = bytes.ptr;
    return at != NULL &&
           contents_add_certificate(
               contents, d2i_X509(NULL, &at, (long)bytes.len), trusted);
}

/* Parses one key store entry. Stores the encrypted private key in *key, unless
 * an earlier entry had a key. */
static bool parse_entry(struct contents *contents, struct jks_reader *rest,
                        uint32_t version, struct slice *key)
{
    uint32_t tag = read_u32(rest), count = 1;

    skip_string(rest); /* Skip the entry's alias. */
    (void)read_bytes(rest, DATE_SIZE);
    if (tag == TAG_KEY) {
        struct slice bytes = read_bytes(rest, read_u32(rest));

        *key = key->ptr != NULL ? *key : bytes;
        count = read_u32(rest);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!parse_certificate(contents, rest, version,
                               tag == TAG_CERTIFICATE)) {
            return false;
        }
    }
    return tag == TAG_KEY || tag == TAG_CERTIFICATE;
}

bool jks_has_magic(struct slice bytes)
{
    return bytes.len >= 4 && bytes_load32(bytes.ptr) == MAGIC;
}

bool jks_read(struct contents *contents, struct slice bytes,
              const char *password, bool keys)
{
    struct jks_reader rest = {bytes.ptr, bytes.len};
    struct slice key = {0}, expected;
    uint32_t version, count;
    bool whole = true;

    (void)read_u32(&rest);
    version = read_u32(&rest);
    count = read_u32(&rest);
    for (uint32_t i = 0; whole && i < count; i++) {
        whole = parse_entry(contents, &rest, version, &key);
    }
    expected = read_bytes(&rest, SHA_DIGEST_LENGTH);
    if (!whole || expected.ptr == NULL) {
        ERR_raise(ERR_LIB_USER, ERROR_CORRUPT_STORE);
        return false;
    }
    bytes.len = (size_t)(expected.ptr - bytes.ptr);
    if (!check_password(bytes, expected, password)) {
        ERR_raise(ERR_LIB_PKCS12, PKCS12_R_MAC_VERIFY_FAILURE);
        return false;
    }
    return !keys || key.ptr == NULL ||
           parse_private_key(contents, key, password);
}
