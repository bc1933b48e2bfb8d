/* Connections of clients. Bytes in: frames to the loop. Frames out: bytes. Of a
 * frame's content only a four-letter word at the start of a connection is known
 * here; admin/ answers it. All functions are for the loop's thread; the sockets
 * live on it, too, or on client threads (clientThreads). */
#ifndef CORRAL_SERVER_CLIENTS_CLIENTS_H
#define CORRAL_SERVER_CLIENTS_CLIENTS_H

#include "base/slice.h"
#include "server/view.h"

struct arena;
struct loop;
struct net_client;
struct thread_pulse;
struct event_base;
struct config;
struct sockaddr_storage;

/* Binds and listens; connections are accepted after net_client_serve(). ERR_IO:
 * the reason was logged. */
int net_client_listen(struct event_base *base, const struct config *config,
                      struct loop *loop, struct net_client **net);
void net_client_close(struct net_client *net); /* NULL is fine */
uint16_t net_client_port(const struct net_client *net);
/* Returns the bound address of a listener, and whether the listener accepts
 * only TLS. Returns false if index is past the last listener. */
bool net_client_listener(const struct net_client *net, size_t index,
                         struct sockaddr_storage *address, bool *tls_only);
void net_client_serve(struct net_client *net); /* begins to accept */
/* Serves a connected socket, which it takes over, as if this client had
 * connected. id: of its certificate, or NULL. */
void net_client_adopt(struct net_client *net, int fd,
                      const struct sockaddr_storage *from, const char *id);
/* Reads the certificates again; connections keep the old ones. */
void net_client_reload(struct net_client *net);
/* The frame must live until net_client_flush(); unknown id is fine. */
void net_client_send(struct net_client *net, uint64_t conn_id,
                     struct slice frame);
/* The replica has closed this connection: it gets no more frames and inputs of
 * it. net_client_drop() follows in the same wake-up. */
void net_client_stop(struct net_client *net, uint64_t conn_id);
/* Closes when all output is sent. why: static text for the log. */
void net_client_drop(struct net_client *net, uint64_t conn_id, const char *why);
void net_client_pause(struct net_client *net, uint64_t conn_id, bool pause);
/* At the end of a wake-up: writes what net_client_send() queued, or hands it to
 * the client threads. *bytes is where the frames are. A client thread may keep
 * it: then another arena is in its place. */
void net_client_flush(struct net_client *net, struct arena **bytes);
/* Received frames wait because output or time was short: call net_client_work()
 * in the next wake-up. */
bool net_client_has_work(const struct net_client *net);
void net_client_work(struct net_client *net);

/* "/127.0.0.1:1234" of a connection, "" when it is gone. */
void net_client_address(const struct net_client *net, uint64_t conn_id,
                        char *text, size_t size);

/* For the watchdog. */
size_t net_client_threads(const struct net_client *net);
const struct thread_pulse *net_client_pulse(const struct net_client *net,
                                            size_t thread);
size_t net_client_count(const struct net_client *net);
void net_client_memory(const struct net_client *net, struct net_memory *memory);
/* Until our certificate ends; INT_MAX: without TLS. */
int net_client_certificate_days(const struct net_client *net);

#endif
