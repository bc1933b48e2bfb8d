/* Holds a client's TLS settings and its loaded certificates. A struct secure is
 * immutable and may be used on any thread. It is reference counted, because a
 * background probe may outlive its client. */
#ifndef CORRAL_CLIENT_SECURE_H
#define CORRAL_CLIENT_SECURE_H

#include <corral/corral.h>

struct secure;
struct tls_stream;

/* Makes all later clients of this process also deny the keys in a server's list
 * of revoked keys, because the process acts for that server. Only the first
 * path that is not NULL takes effect. */
void secure_use_server_list(const char *path);
/* Works like secure_use_server_list(), for the password of that server's trust
 * store. The password is tried if tls_password does not open tls_ca. */
void secure_use_trust_password(const char *password);

/* Loads the TLS files named in options, or sets *secure to NULL if TLS is off.
 * Returns BAD_ARGUMENTS if a file is unusable or the options conflict, with
 * details in corral_reason(). */
int secure_create(const struct corral_options *options, struct secure **secure);
struct secure *secure_ref(struct secure *secure); /* accepts NULL */
void secure_release(struct secure *secure);       /* accepts NULL */

/* Returns the path of the client certificate, or "". secure may be NULL. */
const char *secure_cert_path(const struct secure *secure);

/* Reloads *secure if any of its files has changed. If the new files are
 * unusable, keeps the old certificates, applies only the revoked keys, and
 * returns SYSTEM_ERROR, with details in corral_reason(). */
int secure_reload_if_changed(struct secure **secure);

/* Creates a TLS stream on fd. In the mode CORRAL_TLS_ON, the server's
 * certificate must match host, which is a name or an address. The other modes
 * ignore host. */
struct tls_stream *secure_create_stream(const struct secure *secure, int fd,
                                        const char *host);

#endif
