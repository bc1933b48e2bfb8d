/* Authenticates a client by its Kerberos ticket. This is the server side of the
 * SASL GSSAPI mechanism (RFC 4752). It uses MIT Kerberos, which may block to
 * read files or resolve a host name. A ticket may be used on any thread, but by
 * only one thread at a time. */
#ifndef CORRAL_SERVER_SASL_TICKET_H
#define CORRAL_SERVER_SASL_TICKET_H

#include "base/buf.h"

struct ticket;

/* Selects the keytab (NULL for the system default) and an in-memory replay
 * cache, unless the environment specifies another cache. Must be called before
 * any threads are started. */
void ticket_set_up(const char *keytab);
/* Returns true if the keytab has a key for the service. Otherwise appends the
 * reason to why. */
bool ticket_has_key(const char *service, struct buf *why);
/* Returns the default realm from krb5.conf, or NULL if there is none. The
 * caller must free the result. */
char *ticket_default_realm(void);

struct ticket *ticket_create(const char *service);
/* Frees a ticket, which may be NULL. */
void ticket_destroy(struct ticket *ticket);

enum ticket_status {
    /* send the output token and wait for the client's next token */
    TICKET_CONTINUE,
    TICKET_DONE,  /* ticket_client() returns the principal */
    TICKET_FAILED /* ticket_reason() returns the reason */
};
/* Processes a client token and appends the server's token to out. The first
 * client token must not be empty. */
enum ticket_status ticket_step(struct ticket *ticket, struct slice token,
                               struct buf *out);
/* Returns the client's principal, or "" before TICKET_DONE. */
const char *ticket_client(const struct ticket *ticket);
const char *ticket_reason(const struct ticket *ticket);

#endif
