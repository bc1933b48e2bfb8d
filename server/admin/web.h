/* Serves /commands, the health checks and the metrics over HTTP. A request
 * arrives on the listener thread and runs as a job on the loop thread, which
 * sends the output back in pieces. A long response therefore delays neither
 * clients nor other HTTP requests.
 *
 * All functions must be called on the loop thread. */
#ifndef CORRAL_SERVER_ADMIN_WEB_H
#define CORRAL_SERVER_ADMIN_WEB_H

#include <stdbool.h>

struct admin_web;
struct event_base;
struct http;
struct loop;

/* Creates the HTTP admin state. base must be the loop's event base. */
struct admin_web *admin_web_create(struct event_base *base, struct loop *loop);
/* Registers the admin routes, and must be called before http_start(). commands
 * is the path prefix, such as "/commands", and must outlive the listener. */
void admin_web_route(struct admin_web *web, struct http *http,
                     const char *commands);
/* Registers only the /metrics route. */
void admin_web_route_metrics(struct admin_web *web, struct http *http);
/* Returns true if admin_web_work() has a job to run. Each call of that function
 * runs one slice of one job, in round-robin order. */
bool admin_web_has_work(const struct admin_web *web);
void admin_web_work(struct admin_web *web);
/* Cancels all jobs and stops starting new ones. Call this before
 * http_stop(). */
void admin_web_stop(struct admin_web *web);
/* Frees web. Call this after http_stop(). */
void admin_web_destroy(struct admin_web *web);

#endif
