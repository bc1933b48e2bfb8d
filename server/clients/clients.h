/* Manages client connections. Incoming bytes are split into frames and passed
 * to the event loop, and outgoing frames are written to the sockets. Frames are
 * not interpreted here, except that a four-letter command at the start of a
 * connection is passed to admin/.
 *
 * All functions must be called on the loop thread. The sockets are served by
 * that thread or by client threads (clientThreads). */
#ifndef CORRAL_SERVER_CLIENTS_CLIENTS_H
#define CORRAL_SERVER_CLIENTS_CLIENTS_H

#include "base/slice.h"
#include "replica/replica.h"
#include "server/view.h"

struct arena;
struct certificates;
struct loop;
struct memory_budget;
struct net_client;
struct thread_pulse;
struct event_base;
struct config;
struct sockaddr_storage;

/* Derives the size limits of a multiRead from the memory limit for clients. */
struct multi_read_limits net_multi_read_limits(const struct config *config);

/* Opens the client ports. Connections are accepted only after
 * net_client_start_accepting(). Logs the reason and returns ERR_IO on failure.
 */
int net_client_listen(struct event_base *base, const struct config *config,
                      struct loop *loop, struct net_client **net);
/* Closes all connections and listeners. net may be NULL. */
void net_client_close(struct net_client *net);
uint16_t net_client_port(const struct net_client *net);
/* Returns the bound address of a listener, and whether the listener accepts
 * only TLS. Returns false if index is past the last listener. */
bool net_client_listener(const struct net_client *net, size_t index,
                         struct sockaddr_storage *address, bool *tls_only);
/* Takes ownership of a listening Unix socket, whose clients have the operator's
 * role. Call this function before net_client_start_accepting(). */
void net_client_listen_for_operators(struct net_client *net, int fd);
/* Starts accepting connections. */
void net_client_start_accepting(struct net_client *net);
/* Closes the listeners for good, so that clients try another server. */
void net_client_stop_listening(struct net_client *net);
/* Takes ownership of a connected socket and serves it as if a client had
 * connected from the given address. id is the client's certificate identity, or
 * NULL. */
void net_client_adopt(struct net_client *net, int fd,
                      const struct sockaddr_storage *from, const char *id);
/* Reloads the TLS certificates. Existing connections keep the old ones. */
void net_client_reload(struct net_client *net);
/* Queues a frame, which must remain valid until net_client_flush(). Does
 * nothing if the connection does not exist. If the frame was added to
 * loop_output_arena() with arena_take(), the caller must not access it again.
 */
void net_client_send(struct net_client *net, uint64_t conn_id,
                     struct slice frame);
/* Stops passing a connection's frames and events to the replica, because the
 * replica has closed that connection. The caller must call net_client_drop() in
 * the same wake-up of the event loop. */
void net_client_stop(struct net_client *net, uint64_t conn_id);
/* Closes a connection after all its output is sent. why is a static string for
 * the log. */
void net_client_drop(struct net_client *net, uint64_t conn_id, const char *why);
/* Makes the net_client_drop() that follows only half-close the connection and
 * discard its input, until the client has acknowledged all output. If busy is
 * true, if output is backed up, or if the client is still sending, the
 * connection stays half-open until the client closes it. */
void net_client_linger(struct net_client *net, uint64_t conn_id, bool busy);
/* Returns true if a dropped connection has unsent output or is lingering. */
bool net_client_is_closing(const struct net_client *net);
void net_client_pause(struct net_client *net, uint64_t conn_id, bool pause);
/* Records the memory that a connection's change feed subscriptions now use, and
 * enforces the memory limit. If bytes is not 0, loop_end_subscriptions() will
 * be called when the connection closes. Returns false if it is already closed.
 */
bool net_client_charge_subscriptions(struct net_client *net, uint64_t conn_id,
                                     size_t bytes);
/* Writes the frames queued by net_client_send(), or hands them to the client
 * threads. Call this at the end of a wake-up. *bytes is the arena that holds
 * the frames. If a client thread needs that arena, *bytes is replaced with an
 * empty one. */
void net_client_flush(struct net_client *net, struct arena **bytes);
/* Polling only queues the readable sockets of the loop thread. After each poll,
 * the caller must call net_client_read() if net_client_has_input() is true. */
bool net_client_has_input(const struct net_client *net);
void net_client_read(struct net_client *net);
/* Returns true if received frames were postponed because of unsent output or
 * lack of time. The caller must then call net_client_work() in the next
 * wake-up. */
bool net_client_has_work(const struct net_client *net);
void net_client_work(struct net_client *net);

/* Formats a connection's address as "/127.0.0.1:1234", or as "" if the
 * connection no longer exists. */
void net_client_address(const struct net_client *net, uint64_t conn_id,
                        char *text, size_t size);

/* These functions return the number of client threads and each thread's
 * progress counter, for the watchdog. */
size_t net_client_threads(const struct net_client *net);
const struct thread_pulse *net_client_pulse(const struct net_client *net,
                                            size_t thread);
size_t net_client_count(const struct net_client *net);
/* Returns true if the client ports refuse new connections because of maxCnxns,
 * the memory limit or the file descriptor limit. */
bool net_client_is_full(const struct net_client *net);
/* Applies the clients' share of a budget, and the sizes of socket buffers. */
void net_client_set_budget(struct net_client *net,
                           const struct memory_budget *budget);
/* Sets the limits on the memory that is held for clients and on the fixed
 * memory of their connections. maxCnxns overrides the second limit. */
void net_client_set_memory_limits(struct net_client *net, size_t held_max,
                                  size_t connections_max);
void net_client_get_memory_usage(const struct net_client *net,
                                 struct net_memory *memory);
void net_client_get_counts(const struct net_client *net,
                           struct net_counts *counts);
const struct net_disconnects *
net_client_disconnects(const struct net_client *net);
const struct certificates *
net_client_certificates(const struct net_client *net);

#endif
