/* Creates test certificates, each in a PEM file together with its key. */
#ifndef CORRAL_TESTS_SUPPORT_CERTIFICATES_H
#define CORRAL_TESTS_SUPPORT_CERTIFICATES_H

#include <stdbool.h>

struct certificate {
    char file[128]; /* The test must remove this file. */
};

struct certificate_options {
    const char *name; /* the common name (CN) */
    const char *san;  /* such as "DNS:a,IP:127.0.0.1"; or NULL */
    const struct certificate *issuer; /* NULL means self-signed */
    bool authority;                   /* true for a CA */
    bool expired;
    long lasts_s;      /* validity from now; 0 means one day */
    const char *curve; /* NULL means P-256 */
    /* The extended key usage, such as "clientAuth". NULL allows any usage. */
    const char *usage;
};
void certificate_make_as(struct certificate *made,
                         const struct certificate_options *options);
/* Creates a certificate with one DNS name for a server or client. Without an
 * issuer, the result is a self-signed CA certificate. */
void certificate_make(struct certificate *made, const char *name,
                      const char *host, const struct certificate *issuer);
/* Creates a certificate revocation list (CRL) that contains revoked, or that is
 * empty if revoked is NULL. If old is true, the CRL has expired. */
void certificate_list_make(struct certificate *made,
                           const struct certificate *issuer,
                           const struct certificate *revoked, bool old);

#endif
