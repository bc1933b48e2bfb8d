/* Encodes the state of a migration in the cluster id, to guarantee that the
 * ZooKeeper ensemble and the Corral ensemble never both serve clients.
 *
 * The cluster id on a server's disk records the number of the migration attempt
 * and one of two states:
 *
 * - following: the server replicates the ZooKeeper ensemble.
 * - joined: the server belongs to the ensemble that replaces ZooKeeper.
 *
 * A following server joins only an ensemble of its own attempt, or one that a
 * majority of the servers has already joined. Before a rollback to ZooKeeper, a
 * majority starts a new attempt, so that no ensemble of an earlier attempt can
 * reach a majority.
 *
 * These functions are pure. */
#ifndef CORRAL_SERVER_MIGRATE_CLUSTER_H
#define CORRAL_SERVER_MIGRATE_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/peer.h"

bool cluster_id_is_unset(const uint8_t id[PEER_CLUSTER_ID_SIZE]);
bool cluster_is_following(const uint8_t id[PEER_CLUSTER_ID_SIZE]);
bool cluster_has_joined(const uint8_t id[PEER_CLUSTER_ID_SIZE]);
/* Returns the attempt number in id. It is 0 before the first abort, and for ids
 * unrelated to a migration. */
uint32_t cluster_attempt(const uint8_t id[PEER_CLUSTER_ID_SIZE]);

/* Writes the cluster id of a server that follows ZooKeeper in the given
 * attempt. */
void cluster_make_following_id(uint32_t attempt,
                               uint8_t id[PEER_CLUSTER_ID_SIZE]);
/* Turns a random id into the id of a joined ensemble of the given attempt,
 * unless it already is a joined id. */
void cluster_make_joined_id(uint32_t attempt, uint8_t id[PEER_CLUSTER_ID_SIZE]);
/* Returns true if a server whose cluster id is `own` may join the ensemble
 * whose cluster id is `id`. `most` is true if a majority has already joined
 * that ensemble. */
bool cluster_may_join(const uint8_t own[PEER_CLUSTER_ID_SIZE],
                      const uint8_t id[PEER_CLUSTER_ID_SIZE], bool most);

#endif
