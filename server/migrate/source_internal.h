/* Private declarations of the thread that follows the ZooKeeper ensemble,
 * shared by source.c and follow.c. */
#ifndef CORRAL_SERVER_MIGRATE_SOURCE_INTERNAL_H
#define CORRAL_SERVER_MIGRATE_SOURCE_INTERNAL_H

#include "server/migrate/link.h"
#include "server/migrate/source.h"

/* ---- source.c: called on the source thread, for the current leader */

void source_post(struct source *source, const struct source_event *event);
/* Waits for source_begin() and returns its zxid in *zxid. Returns ERR_CLOSED if
 * the thread must disconnect instead. */
int source_wait(struct source *source, zxid_t *zxid);
/* Returns true if the event loop has requested another snapshot chunk, and
 * consumes that request. */
bool source_may_send_chunk(struct source *source);

/* ---- follow.c */

struct follow;
/* Creates the state for observing a leader under the given server id. sync_ms
 * and init_ms correspond to ZooKeeper's syncLimit and initLimit. */
struct follow *follow_create(struct source *source, struct link *link,
                             uint64_t server_id, int sync_ms, int init_ms);
void follow_destroy(struct follow *follow);
/* Registers as an observer and returns the leader's epoch in *epoch. Fails if
 * the server is not the leader, or with an error of link_receive(). */
int follow_register_observer(struct follow *follow, uint32_t *epoch);
/* Follows the leader until an error occurs, and leaves the reason in
 * link->why. */
void follow_run(struct follow *follow);

#endif
