/* The HTTP listeners of the server: the keys admin.* and metricsProvider.*. The
 * loop's thread. */
#ifndef CORRAL_SERVER_WEB_H
#define CORRAL_SERVER_WEB_H

#include <stdbool.h>
#include <stdint.h>

struct config;
struct event_base;
struct loop;
struct net_client;
struct web;

/* Opens what is configured. A port that is taken is logged, and no reason not
 * to serve clients: *web is NULL when none is open, which every function here
 * takes. base: the loop's. */
struct web *web_start(struct event_base *base, const struct config *config,
                      struct loop *loop, const struct net_client *clients);
/* Closes the API's sessions and opens no others, while the loop goes on. */
void web_close_sessions(struct web *web);
bool web_has_sessions(const struct web *web);
void web_stop(struct web *web);
/* The address for a browser on this machine; "": there is none. */
const char *web_page(const struct web *web);
bool web_has_work(const struct web *web);
void web_work(struct web *web);
/* New connections get the certificates that are in the files now. */
void web_reload(struct web *web);

#endif
