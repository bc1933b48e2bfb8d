/* Creates, renews and encodes certificates and their keys with OpenSSL. After a
 * function has returned false, cert_openssl_error() describes the cause. */
#ifndef CORRAL_TOOLS_CORRAL_CERT_CERTIFICATE_H
#define CORRAL_TOOLS_CORRAL_CERT_CERTIFICATE_H

#include <openssl/types.h>
#include <time.h>

#include "base/buf.h"

enum cert_kind { CERT_CA, CERT_SERVER, CERT_CLIENT, CERT_KINDS };

/* A certificate and its private key. The struct owns both. */
struct cert_pair {
    X509 *cert;
    EVP_PKEY *key;
};

void cert_pair_deinit(struct cert_pair *pair);
/* Returns a static description of OpenSSL's latest error, and clears it. */
const char *cert_openssl_error(void);

/* Generates a key and a certificate that ca signs. A CA signs itself and has no
 * names. A client has one name, and a server has at least one. The names must
 * be valid according to subject.h. The caller must deinitialize pair even after
 * a failure. */
bool cert_create(struct cert_pair *pair, enum cert_kind kind,
                 char *const *names, int count, const struct cert_pair *ca,
                 time_t expires);
/* Replaces the serial number, validity period and signature of the certificate,
 * and keeps everything else. ca may be pair itself. */
bool cert_renew(struct cert_pair *pair, const struct cert_pair *ca,
                time_t expires);

/* These functions parse PEM text into one field of pair. */
bool cert_parse_certificate(struct cert_pair *pair, struct slice pem);
bool cert_parse_key(struct cert_pair *pair, struct slice pem);
bool cert_matches_key(const struct cert_pair *pair);
bool cert_is_signed_by(const struct cert_pair *pair,
                       const struct cert_pair *ca);

/* These functions return the start and the end of the validity period, or 0 if
 * that time is malformed. */
time_t cert_start(const struct cert_pair *pair);
time_t cert_expiry(const struct cert_pair *pair);
/* Appends the subject in the format of RFC 2253, which x509 ACLs use. */
void cert_append_subject(const struct cert_pair *pair, struct buf *out);
/* Appends the DNS names and IP addresses, separated by commas. */
void cert_append_hosts(const struct cert_pair *pair, struct buf *out);

/* These functions append the contents of a file to out. */
bool cert_encode_certificate(const struct cert_pair *pair, struct buf *out);
bool cert_encode_key(const struct cert_pair *pair, struct buf *out);
bool cert_encode_pkcs12(const struct cert_pair *pair, const char *name,
                        const char *password, struct buf *out);
/* Appends the given number of random bytes in hexadecimal. */
bool cert_append_random(struct buf *out, size_t bytes);

#endif
