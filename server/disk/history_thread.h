/* The history thread, which receives history queries from the event loop and
 * sends back replies and notifications for change feed subscribers. Call these
 * functions on the event loop thread. */
#ifndef CORRAL_SERVER_DISK_HISTORY_THREAD_H
#define CORRAL_SERVER_DISK_HISTORY_THREAD_H

#include "server/history/status.h"

struct config;
struct event_base;
struct history_thread;
struct loop;
struct replica;
struct replica_input;
struct store;

/* Receives replies and notifications as inputs for the replica. */
typedef void history_input_fn(struct loop *loop, struct replica_input *input);
/* Receives the memory that a connection's subscriptions now use, in bytes.
 * Returns false if the connection is closed, which ends the subscriptions. */
typedef bool history_charge_fn(struct loop *loop, uint64_t conn_id,
                               size_t bytes);

/* Opens the history and starts its thread. If historyBytes is 0, deletes the
 * history's files instead, and all queries are rejected. The store must stay
 * open until history_thread_stop(). */
struct history_thread *
history_thread_start(struct event_base *base, const struct config *config,
                     struct store *store, history_input_fn *input,
                     history_charge_fn *charge, struct loop *loop);
void history_thread_stop(struct history_thread *thread); /* accepts NULL */
/* Passes the replica's last applied zxid and its redactions to the history
 * thread. Call this function before submitting a step's operations to the disk
 * thread. */
void history_thread_advance(struct history_thread *thread,
                            const struct replica *replica);
/* Queues a copy of the query. Exactly one REPLICA_HISTORY_ANSWER input
 * follows. */
void history_thread_submit(struct history_thread *thread,
                           const struct history_client_query *question);
/* Ends the subscriptions of a closed connection that was charged for them. */
void history_thread_unsubscribe(struct history_thread *thread,
                                uint64_t conn_id);
void history_thread_status(struct history_thread *thread,
                           struct history_status *status);

#endif
