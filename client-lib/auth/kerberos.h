/* Obtains Kerberos tickets for GSSAPI authentication, either from the user's
 * credential cache (kinit) or with a keytab. The GSSAPI library is loaded on
 * first use. */
#ifndef CORRAL_CLIENT_KERBEROS_H
#define CORRAL_CLIENT_KERBEROS_H

#include <stdbool.h>

struct kerberos {
    char *keytab;    /* NULL to use the user's credential cache */
    char *principal; /* NULL to use the keytab's first principal */
    char reason[256];
};

/* Returns false and sets errno if keytab names an unreadable file. Names that
 * are not absolute paths, such as "MEMORY:x", are not checked. */
bool kerberos_keytab_readable(const char *keytab);
/* Initializes kerberos with copies of the given strings, which may be NULL. */
void kerberos_init(struct kerberos *kerberos, const char *principal,
                   const char *keytab);
void kerberos_deinit(struct kerberos *kerberos); /* accepts a zeroed struct */

/* Acquires tickets if necessary, and makes them this thread's default for
 * GSSAPI. May block while contacting a KDC. Returns NULL on success, or an
 * error message that is valid until kerberos_deinit(). */
const char *kerberos_select_credentials(struct kerberos *kerberos);
/* Tries to get a ticket for service@host in order to diagnose a failure. Must
 * be called after kerberos_select_credentials(). Returns NULL on success, or an
 * error message that is valid until kerberos_deinit(). */
const char *kerberos_diagnose_ticket_error(struct kerberos *kerberos,
                                           const char *service,
                                           const char *host);

#endif
