/* Implements live migration from a running ZooKeeper ensemble (migrateFrom in
 * zoo.cfg).
 *
 * Until the cutover, this server follows the ZooKeeper ensemble and accepts no
 * clients. The replica runs as an ordinary observer of a simulated leader,
 * whose messages this module generates from what ZooKeeper's leader sends.
 * Transactions are therefore logged, applied and checkpointed as usual, and
 * keep their ZooKeeper zxids.
 *
 * All functions must be called on the loop thread. */
#ifndef CORRAL_SERVER_MIGRATE_MIGRATE_H
#define CORRAL_SERVER_MIGRATE_MIGRATE_H

#include "proto/peer.h"
#include "proto/server_id.h"
#include "server/loop_input.h"

struct config;
struct event_base;
struct loop;
struct migrate;
struct migrate_view;

/* Returns the server id of the simulated leader, which is the only voter that
 * the replica knows. It is the highest id that differs from my_id. */
static inline uint64_t migrate_leader_id(uint64_t my_id)
{
    return my_id == SERVER_ID_MAX ? SERVER_ID_MAX - 1 : SERVER_ID_MAX;
}

struct migrate *migrate_open(struct event_base *base,
                             const struct config *config, struct loop *loop);
/* Stops following ZooKeeper and frees migrate, which may be NULL. */
void migrate_close(struct migrate *migrate);

/* Handles a message that the replica sends to the simulated leader. This
 * function and the next two correspond to those in server/peers/. */
void migrate_send(struct migrate *migrate, enum peer_link link,
                  struct peer_msg *msg);
/* Opens the link to the simulated leader if wanted is true, and closes it
 * otherwise. */
void migrate_connect(struct migrate *migrate, bool wanted);
void migrate_drop_link(struct migrate *migrate, enum peer_link link);
/* These implement loop_run_migrate_command() and loop_migrate_view(). migrate
 * may be NULL. */
int migrate_run_command(struct loop *loop, struct migrate *migrate,
                        struct slice command, char why[LOOP_WHY_SIZE]);
bool migrate_get_status(const struct migrate *migrate,
                        struct migrate_view *view);
bool migrate_has_work(const struct migrate *migrate);
void migrate_work(struct migrate *migrate);

#endif
