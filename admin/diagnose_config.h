/* Diagnoses configuration mistakes that would otherwise look like network
 * faults. Call these functions after the others in diagnose.h. This module
 * performs no I/O. */
#ifndef CORRAL_ADMIN_DIAGNOSE_CONFIG_H
#define CORRAL_ADMIN_DIAGNOSE_CONFIG_H

#include "admin/diagnose.h"

/* Replaces the problem and the advice of each waiting server whose handshakes
 * fail because of the shared secret, swapped ports or the protocol version. If
 * no such server explains a refused version, adds a warning instead. */
void diagnose_refused_handshakes(struct server_state *states, size_t count);
/* Warns about each otherwise healthy voter that accepts clients only on a
 * loopback address although other members run on other machines. */
void diagnose_loopback_clients(struct server_state *states, size_t count);

#endif
