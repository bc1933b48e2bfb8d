/* Calls of clients/, peers/ and admin/ to the event loop. The loop's thread. */
#ifndef CORRAL_SERVER_LOOP_INPUT_H
#define CORRAL_SERVER_LOOP_INPUT_H

#include "replica/replica.h"

struct loop;

/* Stepped at once; the effects of one wake-up are carried out together at its
 * end. now_ms and wall_ms are filled in here. */
void loop_input(struct loop *loop, struct replica_input *input);
/* Prefetches for clients' frames that will be given soon. */
void loop_prefetch(const struct loop *loop,
                   const struct replica_prefetched *frames, size_t count);
/* Carries out all effects so far, before their receivers change. */
void loop_run_effects(struct loop *loop);
/* Ends loop_run() with this ERR_*, whose reason was logged. */
void loop_fail(struct loop *loop, int err);

/* Of the server's own accord: its session stays. why: static text for the log.
 * An unknown id is fine. */
void loop_close_client(struct loop *loop, uint64_t conn_id, const char *why);
/* Memory for what is sent to clients. It lives until the effects of this
 * wake-up have been carried out. */
struct arena *loop_bytes(struct loop *loop);

/* True: this wake-up has read or written enough. Callers continue in the next
 * one, so that timers and other sockets get their turn. */
bool loop_full(struct loop *loop);
bool loop_half_full(struct loop *loop);
bool loop_peers_full(struct loop *loop); /* for frames of other servers */
/* Returns true if the backlog of unapplied transactions is so large that the
 * server must stop reading from the leader. */
bool loop_is_backlogged(const struct loop *loop);

/* For hellos between servers: the ensemble's id (16 bytes); false: this server
 * has no history, it belongs to none yet. */
bool loop_cluster_id(const struct loop *loop, uint8_t *id);

/* The least version of the protocol between servers that reads our data. */
uint32_t loop_version_least(const struct loop *loop);

/* For hellos, too: the digest of this machine's operator, or ptr NULL. */
struct slice loop_operator(const struct loop *loop);

/* An ensemble that was made of what was left of ours has taken our place:
 * serving ends, and the next start sets the data aside. */
void loop_replaced(struct loop *loop);

/* An order of 'corral migrate' (server/migrate/order.c). ERR_*, and why not. */
#define LOOP_WHY_SIZE 256
int loop_migrate_order(struct loop *loop, struct slice order,
                       char why[LOOP_WHY_SIZE]);
/* This server's data belong to a cluster with this id from now on: it restarts,
 * as a member of its own ensemble, or following ZooKeeper's. */
void loop_join_cluster(struct loop *loop, const uint8_t *id);

/* What the replica holds for clients, and for one of them: bytes that are free
 * when they are gone. */
size_t loop_clients_held(const struct loop *loop);
size_t loop_client_held(const struct loop *loop, uint64_t conn_id);

#endif
