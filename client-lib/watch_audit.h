/* Per-client state that lets recipes recover from permission changes. */
#ifndef CORRAL_CLIENT_WATCH_AUDIT_H
#define CORRAL_CLIENT_WATCH_AUDIT_H

#include <stdbool.h>

#include "base/list.h"

struct corral;

struct watch_audit {
    struct list watches; /* recipes/common_read.c checks these periodically */
    bool scheduled;
    struct list removals; /* deletions that owned_delete.c retries */
};

/* The result may be used only on the client's thread. */
struct watch_audit *client_watch_audit(struct corral *client);

#endif
