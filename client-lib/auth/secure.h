/* The TLS settings of a client and the files' contents. Immutable, with a count
 * of references, since a probe may outlive its client. Any thread. */
#ifndef CORRAL_CLIENT_SECURE_H
#define CORRAL_CLIENT_SECURE_H

#include <corral/corral.h>

struct secure;
struct tls_stream;

/* Reads the files. *secure is NULL for plain connections. BAD_ARGUMENTS: a file
 * cannot be used, or options contradict one another; see corral_reason(). */
int secure_create(const struct corral_options *options, struct secure **secure);
struct secure *secure_ref(struct secure *secure); /* NULL is fine */
void secure_release(struct secure *secure);       /* NULL is fine */

/* Returns the path of the client certificate, or "". secure may be NULL. */
const char *secure_cert_path(const struct secure *secure);

/* Replaces *secure if its files have changed. SYSTEM_ERROR: the new ones cannot
 * be used, see corral_reason(); *secure stays. */
int secure_renew(struct secure **secure);

/* A connection to a server that was given by this name or address. */
struct tls_stream *secure_stream(const struct secure *secure, int fd,
                                 const char *host);

#endif
