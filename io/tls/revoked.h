/* Lists of revoked public keys. Unlike a CRL, such a list covers every
 * certificate that was ever issued for a key, and does not expire.
 *
 * In a file, each line contains one fingerprint. Empty lines and the text after
 * a "#" are ignored. A line that consists of "#" and a fingerprint undoes that
 * revocation for a reader that remembers earlier lists. */
#ifndef CORRAL_IO_TLS_REVOKED_H
#define CORRAL_IO_TLS_REVOKED_H

#include "base/buf.h"

#define TLS_REVOKED_FILE "revoked.txt"
#define TLS_FINGERPRINT_PREFIX "sha256:"
#define TLS_FINGERPRINT_TEXT_SIZE (sizeof(TLS_FINGERPRINT_PREFIX) + 64)

struct x509_st;

/* The SHA-256 digest of a public key's DER encoding (SubjectPublicKeyInfo). */
struct tls_fingerprint {
    uint8_t bytes[32];
};

struct tls_fingerprint tls_fingerprint_of(const struct x509_st *certificate);
/* Parses "sha256:" followed by 64 hexadecimal digits. */
bool tls_fingerprint_parse(struct slice text, struct tls_fingerprint *key);
/* Formats a fingerprint, and returns text. */
const char *tls_fingerprint_format(struct tls_fingerprint key,
                                   char text[TLS_FINGERPRINT_TEXT_SIZE]);

/* A sorted set of keys. A zeroed struct is empty. */
struct tls_revoked {
    struct tls_fingerprint *keys;
    size_t count, capacity;
    uint32_t checksum; /* independent of the order in which keys were added */
    bool has_text;     /* the file exists and is not empty */
};

/* Adds the keys in a file to the list, and stores the file's contents in text,
 * which must be empty. A missing file contains no keys. On failure, returns
 * ERR_INVALID and appends "FILE: CAUSE" to why, but still adds the keys on
 * valid lines. */
int tls_revoked_read(struct tls_revoked *list, const char *file,
                     struct buf *text, struct buf *why);
/* Works like tls_revoked_read(), but ignores errors, and appends to text. Both
 * file and text may be NULL. */
void tls_revoked_read_valid(struct tls_revoked *list, const char *file,
                            struct buf *text);
/* Adds the keys of an earlier list, except those that are commented out in
 * text, which is the contents of the current file. */
void tls_revoked_inherit(struct tls_revoked *list,
                         const struct tls_revoked *earlier, struct slice text);
/* Adds a key. Returns false if the list already contains the key. */
bool tls_revoked_add(struct tls_revoked *list, struct tls_fingerprint key);
void tls_revoked_remove(struct tls_revoked *list, struct tls_fingerprint key);
bool tls_revoked_equal(const struct tls_revoked *a,
                       const struct tls_revoked *b);
bool tls_revoked_contains(const struct tls_revoked *list,
                          struct tls_fingerprint key);
void tls_revoked_deinit(struct tls_revoked *list);

#endif
