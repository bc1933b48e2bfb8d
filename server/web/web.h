/* The server's HTTP listeners, which are configured by the admin.* and
 * metricsProvider.* keys. Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_WEB_WEB_H
#define CORRAL_SERVER_WEB_WEB_H

#include <stdbool.h>
#include <stdint.h>

struct certificates;
struct config;
struct event_base;
struct loop;
struct net_client;
struct web;

/* Opens the configured listeners. base is the event loop's event base. A port
 * that is in use is logged but does not stop the server. Returns NULL if no
 * listener is open; all other functions here accept NULL. */
struct web *web_start(struct event_base *base, const struct config *config,
                      struct loop *loop, struct net_client *clients);
/* Makes the HTTP API refuse new calls. Other routes keep working. */
void web_refuse_calls(struct web *web);
/* Returns true if a call of the HTTP API is changing data. */
bool web_is_writing(const struct web *web);
/* Closes the HTTP API's sessions. The event loop must keep
 * running for the sessions to close. */
void web_close_sessions(struct web *web);
bool web_has_sessions(const struct web *web);
void web_stop(struct web *web);
/* Returns the web console's URL for a browser on this machine, or "" if there
 * is no console. */
const char *web_console_url(const struct web *web);
void web_set_memory_max(struct web *web, uint64_t bytes);
bool web_has_work(const struct web *web);
void web_work(struct web *web);
/* Reloads the certificates in the background. New connections use them once
 * they are loaded. */
void web_reload(struct web *web);
const struct certificates *web_certificates(const struct web *web);

#endif
