/* Tests whether a port accepts only TLS. Such a port closes a plaintext
 * connection without a reply, as a server at its connection limit does. */
#ifndef CORRAL_ADMIN_TLS_PROBE_H
#define CORRAL_ADMIN_TLS_PROBE_H

#include "client-lib/net/hosts.h"

#define TLS_REQUIRED_ADVICE                                                  \
    "specify --tls-dir DIR or --tls-ca FILE (see 'corral help "              \
    "tls'); on a server's machine, you can instead run 'corral --operator' " \
    "as root or as the server's user"

enum tls_probe_result {
    TLS_PROBE_OTHER,     /* The port accepts plaintext, or the test failed. */
    TLS_PROBE_NO_SERVER, /* No server is listening. */
    TLS_PROBE_REQUIRED,
};

/* Blocks for a few seconds at most, and sends no credentials. */
enum tls_probe_result tls_probe_host(const struct host_name *name);
/* Returns true if at least one server of a connection string is listening, and
 * all listening servers accept only TLS. */
bool tls_probe_all_require_tls(const char *hosts);

#endif
