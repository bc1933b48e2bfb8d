/* Writes that are pinned to their connection. A recipe needs them if it has
 * verified that a znode is its own, and another client could replace the znode
 * during a disconnection. Such a write is never resent, and its result is not
 * replayed. It fails with CONNECTION_LOSS, so that the recipe verifies the
 * znode again. The session's other requests are not affected. */
#ifndef CORRAL_CLIENT_PINNED_H
#define CORRAL_CLIENT_PINNED_H

#include <corral/corral.h>

enum pinning {
    PIN_NONE,
    PIN_RETRIED,
    /* The caller passes CONNECTION_LOSS on to the application, so the session
       makes no early move while the write is pending. */
    PIN_FINAL
};

/* Selects whether the requests that this thread submits are pinned to their
 * connection. */
void client_pin_requests(enum pinning pin);

/* Makes this thread's submissions return CORRAL_LOST unless
 * client_expirations() equals *expirations. NULL removes the restriction. */
void client_pin_session(const uint64_t *expirations);

#endif
