/* Moves a session that will carry a password from a server's
 * plaintext port to that server's TLS port, if the server has one.
 *
 * The server is asked for that port in plaintext. This protects the password
 * from eavesdroppers, but not from an attacker who can modify the reply. */
#ifndef CORRAL_ADMIN_TLS_UPGRADE_H
#define CORRAL_ADMIN_TLS_UPGRADE_H

#include <corral/corral.h>

#include "base/buf.h"

struct tls_upgrade {
    /* Only the TLS fields are used. CORRAL_TLS_OFF disables the upgrade. */
    struct corral_options options;
    /* The local server's TLS port, or 0. It stands in for the port of a server
     * that has a certificate but does not report a TLS port.
     */
    uint16_t local_port;
    bool is_unified; /* local_port accepts plaintext too */
};

/* Replaces the hosts and the TLS settings in options if TLS is off and one of
 * the hosts offers it. Omits the hosts that do not reply. options->hosts may
 * then point into hosts, which the caller must free. Blocks. Returns
 * CONNECTION_LOSS and sets corral_reason() if no host remains. */
int tls_upgrade_apply(const struct tls_upgrade *upgrade,
                      struct corral_options *options, struct buf *hosts);

#endif
