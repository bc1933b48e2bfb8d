/* Passes a command's sd_notify(3) messages on to the service manager.
 *
 * With Type=notify or WatchdogSec=, systemd accepts messages from the unit's
 * main process only. That process is the guard, so the command sends to a
 * socket of the guard, and the guard repeats each message as its own. */
#ifndef CORRAL_TOOLS_GUARD_NOTIFY_RELAY_H
#define CORRAL_TOOLS_GUARD_NOTIFY_RELAY_H

#include <stddef.h>
#include <sys/types.h>

struct event_base;
struct notify_relay;

/* Creates a relay that accepts messages from root and from the given users. The
 * users array is not copied. Sets *relay to NULL if NOTIFY_SOCKET names no Unix
 * socket. Returns 0 or an errno. */
int notify_relay_create(struct event_base *base, const uid_t *users,
                        size_t users_count, struct notify_relay **relay);
/* Returns "NOTIFY_SOCKET=..." for the command. The relay owns the string. */
char *notify_relay_env_variable(struct notify_relay *relay);
/* Passes on the waiting messages, and frees the relay. Accepts NULL. */
void notify_relay_destroy(struct notify_relay *relay);

#endif
