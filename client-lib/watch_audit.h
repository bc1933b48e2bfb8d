/* The state that a client keeps for the periodic check of its recipes' watches.
 * recipes/common_read.c owns the contents. */
#ifndef CORRAL_CLIENT_WATCH_AUDIT_H
#define CORRAL_CLIENT_WATCH_AUDIT_H

#include <stdbool.h>

#include "base/list.h"

struct corral;

struct watch_audit {
    struct list watches;
    bool scheduled;
};

/* The result may be used only on the client's thread. */
struct watch_audit *client_watch_audit(struct corral *client);

#endif
