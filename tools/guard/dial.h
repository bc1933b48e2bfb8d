/* Connects to the ensemble: each time to the next server, and past those that
 * do not accept. Nothing blocks; one thread, that of the event base. */
#ifndef CORRAL_TOOLS_GUARD_DIAL_H
#define CORRAL_TOOLS_GUARD_DIAL_H

#include <stddef.h>

#include "client-lib/hosts.h"
#include "io/stream.h"

struct event_base;
struct secure;
struct servers;
struct dial;

struct servers_settings {
    struct event_base *base;
    const struct hosts *hosts; /* borrowed */
    uint16_t own_port;         /* of the relay, which is no server */
    struct secure *secure;     /* NULL: no TLS; borrowed */
    void (*warn)(void *arg, const char *text);
    void *arg;
};

struct servers *servers_create(const struct servers_settings *settings);
void servers_destroy(struct servers *servers); /* no dial is left */
/* The next connection goes to this one. */
void servers_prefer(struct servers *servers, size_t server);
const char *servers_name(const struct servers *servers, size_t server);
/* Says what has failed with a server, unless that was the last thing said of
 * it.
 */
void servers_warn(struct servers *servers, size_t server, const char *what,
                  const char *why);

/* Reports the result of a dial, which is freed afterward. The callback takes
 * ownership of the stream, whose TLS handshake is complete. stream.fd is -1 if
 * no server accepted the connection. */
typedef void dial_fn(void *arg, struct stream stream, size_t server);

/* Never calls back before it returns. */
struct dial *dial_start(struct servers *servers, dial_fn *done, void *arg);
/* The same for a session that has left this server, which may be silent: that
 * one comes last. */
struct dial *dial_after(struct servers *servers, size_t server, dial_fn *done,
                        void *arg);
/* The same for one server, and without TLS: is it there? */
struct dial *dial_server(struct servers *servers, size_t server, dial_fn *done,
                         void *arg);
/* No client waits, which would give a silent server up: so the dial does. */
void dial_hurry(struct dial *dial);
/* The server that it waits for. */
size_t dial_current(const struct dial *dial);
/* Before it has called back. NULL is fine. */
void dial_cancel(struct dial *dial);

#endif
