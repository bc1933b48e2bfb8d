/* Opens a second session for an HTTP client, for blocking work on a background
 * thread. The session has the same address, certificate, credentials and chroot
 * as the client's ordinary session, and therefore the same permissions. */
#ifndef CORRAL_HTTP_GATEWAY_WORKER_CLIENT_H
#define CORRAL_HTTP_GATEWAY_WORKER_CLIENT_H

#include <pthread.h>

#include "http/gateway/gateway_internal.h"

struct worker_client {
    struct corral *client; /* has its own thread; NULL if it is closed */
    char *chroot;          /* "" if there is none */
    bool has_credentials;
    struct sockaddr_storage address;
    char *certificate;
    pthread_mutex_t mutex;
    /* NULL after worker_client_detach(). Protected by the mutex. */
    const struct ensemble *ensemble;
};

/* Starts to connect, and returns a result code. Must be called on the listener
 * thread. The caller must call worker_client_deinit() even after an error. */
int worker_client_open(struct worker_client *worker,
                       const struct api_session *session, int timeout_ms);
/* Makes the client independent of the gateway, which may then be destroyed. */
void worker_client_detach(struct worker_client *worker);
/* Closes the session, which can block. */
void worker_client_close(struct worker_client *worker);
void worker_client_deinit(struct worker_client *worker);

#endif
