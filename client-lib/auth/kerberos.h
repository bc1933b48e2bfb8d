/* Tickets for GSSAPI: those of the user (kinit), or got with a keytab. The
 * library is loaded when it is needed. */
#ifndef CORRAL_CLIENT_KERBEROS_H
#define CORRAL_CLIENT_KERBEROS_H

#include <stdbool.h>

struct kerberos {
    char *keytab;    /* NULL: the user's tickets */
    char *principal; /* NULL: the first of the keytab */
    char reason[256];
};

/* Can this file be read? If not, errno says why. Any text but a path, such as
 * "MEMORY:x", passes. */
bool kerberos_can_read(const char *keytab);
/* Strings are copied. */
void kerberos_init(struct kerberos *kerberos, const char *principal,
                   const char *keytab);
void kerberos_finish(struct kerberos *kerberos); /* zeroed is fine */

/* Has GSSAPI use these tickets on this thread, and gets them if need be: may
 * ask a KDC. NULL, or why there are none, until kerberos_finish(). */
const char *kerberos_enter(struct kerberos *kerberos);
/* Behind it: why there is no ticket for this service, until kerberos_finish();
 * NULL: there is one. */
const char *kerberos_refusal(struct kerberos *kerberos, const char *service,
                             const char *host);

#endif
