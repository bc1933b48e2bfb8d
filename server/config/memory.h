/* Divides memoryMax among the tree, the clients and the server's buffers.
 *
 * A full buffer delays work or moves it to disk, and always admits one item of
 * any size, so the size of a buffer does not limit the size of a request. The
 * shares are not reservations: clients can use their whole share only while the
 * memory is free (server/loop/memory_monitor.h). */
#ifndef CORRAL_SERVER_CONFIG_MEMORY_H
#define CORRAL_SERVER_CONFIG_MEMORY_H

#include <stdint.h>

struct config;

/* All sizes are in bytes. */
struct memory_budget {
    uint64_t total;
    uint64_t margin; /* The tree stops growing if less than this is free. */
    uint64_t tree;
    uint64_t restore; /* The tree together with a backup that replaces it. */
    uint64_t clients; /* Requests, replies, watches and subscriptions. */
    uint64_t clients_min; /* The part of `clients` that is always available. */
    uint64_t connections; /* Sockets, sessions and TLS state. */
    /* For each client socket, the unsent data in the kernel and the initial
     * receive buffer. 0 selects the kernel's default. */
    uint64_t socket_send, socket_receive;
    uint64_t http;
    uint64_t writes;  /* The uncommitted writes of the whole ensemble. */
    uint64_t backlog; /* A learner's unapplied transactions. */
    uint64_t ahead;   /* The transactions that are applied but not durable. */
    uint64_t checkpoint; /* The changes in one checkpoint. */
    uint64_t replay;
    uint64_t missed_events;
    uint64_t child_names; /* The cached lists of children. */
    uint64_t free_blocks; /* The event loop's cache of small allocations. */
    uint64_t history_index, history_queries;
};

struct memory_budget memory_budget_get(const struct config *config);

#endif
