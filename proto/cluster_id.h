/* The id of an ensemble: 16 random bytes, which all its data contain. When most
 * servers are lost for good, a new ensemble is created from the remaining data
 * (server/maintenance/new_ensemble.c). Its id follows the old one, so that a
 * server of the old ensemble which receives it knows that its ensemble was
 * replaced. */
#ifndef CORRAL_PROTO_CLUSTER_ID_H
#define CORRAL_PROTO_CLUSTER_ID_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/bytes.h"

#define CLUSTER_ID_SIZE 16

/* Bytes that never change; the others are a number. */
enum { CLUSTER_ID_KIN = 8 };

/* Creates the id of the next ensemble. step is random, so that two ensembles
 * created from the same one get different ids. */
static inline void cluster_id_advance(uint8_t id[CLUSTER_ID_SIZE],
                                      uint32_t step)
{
    uint8_t *number = id + CLUSTER_ID_KIN;

    bytes_store64(number, bytes_load64(number) + 1 + step);
}

/* True if the ensemble of this id has replaced that of the other one. The
 * numbers may wrap around. */
static inline bool cluster_id_follows(const uint8_t id[CLUSTER_ID_SIZE],
                                      const uint8_t other[CLUSTER_ID_SIZE])
{
    uint64_t steps = bytes_load64(id + CLUSTER_ID_KIN) -
                     bytes_load64(other + CLUSTER_ID_KIN);

    return memcmp(id, other, CLUSTER_ID_KIN) == 0 && steps != 0 &&
           steps <= UINT64_MAX / 2;
}

#endif
