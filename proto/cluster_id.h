/* The cluster ID, which consists of 16 random bytes and is stored with all data
 * of an ensemble.
 *
 * If a majority of the servers is permanently lost, a new ensemble is created
 * from the surviving data (see server/maintenance/new_ensemble.c). Its ID is
 * derived from the old ID, so a server of the old ensemble that receives the
 * new ID can detect that its ensemble has been replaced. */
#ifndef CORRAL_PROTO_CLUSTER_ID_H
#define CORRAL_PROTO_CLUSTER_ID_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/bytes.h"

#define CLUSTER_ID_SIZE 16

/* The length of the prefix that all successors of an ID share. The remaining
 * bytes are a counter. */
enum { CLUSTER_ID_PREFIX_SIZE = 8 };

/* Turns id into the ID of a successor ensemble. step must be random, so that
 * two ensembles created from the same ensemble get different IDs. */
static inline void cluster_id_advance(uint8_t id[CLUSTER_ID_SIZE],
                                      uint32_t step)
{
    uint8_t *number = id + CLUSTER_ID_PREFIX_SIZE;

    bytes_store64(number, bytes_load64(number) + 1 + step);
}

/* Returns true if id belongs to a successor of the ensemble `other`. The
 * comparison allows for wraparound of the counter. */
static inline bool cluster_id_is_successor(const uint8_t id[CLUSTER_ID_SIZE],
                                           const uint8_t other[CLUSTER_ID_SIZE])
{
    uint64_t steps = bytes_load64(id + CLUSTER_ID_PREFIX_SIZE) -
                     bytes_load64(other + CLUSTER_ID_PREFIX_SIZE);

    return memcmp(id, other, CLUSTER_ID_PREFIX_SIZE) == 0 && steps != 0 &&
           steps <= UINT64_MAX / 2;
}

#endif
