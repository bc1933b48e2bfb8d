/* Limits the multis with which an import or a recursive delete changes many
 * znodes.
 *
 * Each multi is small, because a server applies a multi without serving other
 * clients in between, and because the client abandons a connection on which no
 * reply arrives for too long. Several multis are outstanding, so that the link
 * and the servers stay busy.
 *
 * Other clients' writes can wait behind the outstanding multis, whose cost
 * depends on the number of watchers. The window and the batches therefore start
 * small, and grow only while the replies show that few requests are waiting. */
#ifndef CORRAL_RECIPES_BATCH_WINDOW_H
#define CORRAL_RECIPES_BATCH_WINDOW_H

#include <stddef.h>
#include <stdint.h>

enum {
    BATCH_ZNODES_MAX = 250,
    BATCH_WINDOW_MIN = 128,
    BATCH_WINDOW_MAX = 2000
};

/* Initialize to zero. */
struct batch_window {
    size_t growth;      /* the znodes by which the window exceeds its minimum */
    int64_t fastest_ms; /* the lowest latency so far, or 0 */
};

/* Returns the number of znodes that may be outstanding. */
size_t batch_window_size(const struct batch_window *window);
/* Returns the number of znodes at which a batch is full. */
size_t batch_window_batch_size(const struct batch_window *window);
/* Returns the size in bytes at which a batch is full. */
size_t batch_window_batch_bytes(const struct batch_window *window);
/* Adjusts the window after the reply to a multi of count znodes. latency_ms is
 * the time from the submission of the multi to its reply. */
void batch_window_update(struct batch_window *window, size_t count,
                         int64_t latency_ms);

#endif
