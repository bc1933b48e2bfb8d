/* A real store with a real history beside a simulated disk. It gets every op
 * that has become durable there, and ends and starts with its server. */
#ifndef CORRAL_TESTS_SIM_MIRROR_H
#define CORRAL_TESTS_SIM_MIRROR_H

#include "base/prng.h"
#include "proto/store_op.h"
#include "server/history/history.h"

struct mirror {
    char dir[256];
    uint64_t segment_size, bytes_max;
    bool index_in_advance;
    struct store *store; /* these two are NULL while the server is down */
    struct history *history;
    /* Checkpoints that the simulated disk has only in memory. */
    struct store_op *held;
    size_t held_count, held_capacity;
    uint8_t cluster_id[16];
    zxid_t applied_max; /* that its history was told */
    bool damaged;       /* a file of its history was, at some time */
    char wrong[600];    /* why the store has failed */
};

/* These three return false with the reason in wrong. */
bool mirror_start(struct mirror *mirror);
/* checkpoint: the durable one of the simulated disk after this op. */
bool mirror_take(struct mirror *mirror, const struct store_op *op,
                 zxid_t checkpoint);
bool mirror_idle(struct mirror *mirror);
void mirror_end(struct mirror *mirror);
/* Of a server that is down. An operator may leave history/ where it is. */
void mirror_wipe(struct mirror *mirror, bool with_history);
/* Changes a byte of a file in history/, cuts it or removes it. Returns which,
 * or NULL if there is none. */
const char *mirror_damage(struct mirror *mirror, struct prng *prng);

#endif
