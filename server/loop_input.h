/* The interface through which clients/, peers/ and admin/ call the event loop.
 * Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_LOOP_INPUT_H
#define CORRAL_SERVER_LOOP_INPUT_H

#include "proto/lineage.h"
#include "replica/replica.h"

struct loop;
struct membership;

/* Sets the input's now_ms and wall_ms and passes it to the replica immediately.
 * The resulting effects run at the end of the wake-up. */
void loop_input(struct loop *loop, struct replica_input *input);
/* Prefetches the memory needed by client frames that will soon be passed to
 * loop_input(). */
void loop_prefetch(const struct loop *loop,
                   const struct replica_prefetched *frames, size_t count);
/* Runs all pending effects now. Call this function before changing the
 * connections that those effects address. */
void loop_run_effects(struct loop *loop);
/* Makes loop_run() return the given ERR_* value. The caller must have logged
 * the reason. */
void loop_fail(struct loop *loop, int err);
/* Counts a difference between this server's data and its leader's. */
void loop_count_digest_mismatch(void);

/* Closes a client connection on the server's initiative, leaving its session
 * open. why is a static string for the log. An unknown conn_id is ignored. */
void loop_close_client(struct loop *loop, uint64_t conn_id, const char *why);
/* Ends the change feed subscriptions of a closed connection. */
void loop_end_subscriptions(struct loop *loop, uint64_t conn_id);
/* Returns the arena for data that is sent to clients. Allocations remain valid
 * until the effects of the current wake-up have run. */
struct arena *loop_output_arena(struct loop *loop);

/* Returns true if the current wake-up has reached its limit on input, output or
 * time. The caller should continue in the next wake-up, so that timers and
 * other sockets are not starved. */
bool loop_budget_exhausted(struct loop *loop);
bool loop_budget_half_used(struct loop *loop);
/* Works like loop_budget_exhausted(), but for frames from other servers. */
bool loop_peer_budget_exhausted(struct loop *loop);
/* Returns true if the backlog of unapplied transactions is so large that the
 * server must stop reading from the leader. */
bool loop_is_backlogged(const struct loop *loop);

/* Returns the current membership, whose address never changes. */
const struct membership *loop_membership(const struct loop *loop);
/* Copies the 16-byte cluster id to id, for the handshake between servers.
 * Returns false if this server has no data and belongs to no cluster yet. */
bool loop_cluster_id(const struct loop *loop, uint8_t *id);
/* These functions call inspect_lineage() and inspect_relation(). */
struct lineage loop_lineage(const struct loop *loop);
enum lineage_relation loop_relation(const struct loop *loop,
                                    const struct lineage *theirs,
                                    bool same_cluster_id);
/* These functions call takeover_save_committed() and its counterpart. */
void loop_save_zookeeper_committed(const struct loop *loop, zxid_t zxid,
                                   uint64_t refused);
zxid_t loop_load_zookeeper_committed(const struct loop *loop,
                                     uint64_t *refused);

/* Returns the digest of this server's operator credentials, for the handshake
 * between servers. The slice's ptr is NULL if there are no credentials. */
struct slice loop_operator_digest(const struct loop *loop);

/* Appends the reply to OPERATOR_SOCKET_QUERY, which contains secrets. */
void loop_describe_to_operator(const struct loop *loop, struct buf *out);

/* Stops serving because the surviving servers have formed a new ensemble that
 * replaces this server's ensemble. The caller of loop_run() then creates a new
 * loop, which quarantines the data. */
void loop_stop_as_replaced(struct loop *loop);

/* The size of the error buffer of loop_run_migrate_command(). */
#define LOOP_WHY_SIZE 256
/* Runs a command sent by 'corral migrate'. On failure, returns an ERR_* value
 * and writes the reason to why. */
int loop_run_migrate_command(struct loop *loop, struct slice order,
                             char why[LOOP_WHY_SIZE]);
/* Assigns this server's data to the cluster with the given id and restarts the
 * loop. The server then either joins its own ensemble or follows ZooKeeper. */
void loop_join_cluster(struct loop *loop, const uint8_t *id);

/* These functions return the number of bytes that the replica holds for all
 * clients and for one client, respectively. Disconnecting the clients frees
 * this memory. */
size_t loop_total_client_memory(const struct loop *loop);
size_t loop_client_memory(const struct loop *loop, uint64_t conn_id);
/* Returns the hash of a client's identity, or 0 if the connection is closed. */
uint64_t loop_client_identity(const struct loop *loop, uint64_t conn_id);
/* Returns true if a long read of the connection is running. */
bool loop_client_has_job(const struct loop *loop, uint64_t conn_id);

#endif
