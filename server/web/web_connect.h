/* Connects the HTTP API's sessions to this server through socket pairs inside
 * the process. The server treats each one as an ordinary client connection with
 * the HTTP caller's address and certificate. */
#ifndef CORRAL_SERVER_WEB_WEB_CONNECT_H
#define CORRAL_SERVER_WEB_WEB_CONNECT_H

struct event_base;
struct gateway_caller;
struct net_client;
struct web_connect;

/* Creates the connector. Call this function on the event loop thread, with the
 * loop's event base. */
struct web_connect *web_connect_create(struct event_base *base,
                                       struct net_client *clients);
void web_connect_destroy(struct web_connect *connect);
/* Returns a socket whose other end the event loop will serve, or -1 if no
 * descriptors are available. The caller must close the socket. arg is the
 * struct web_connect. Any thread may call this function. */
int web_connect(void *arg, const struct gateway_caller *caller);

#endif
