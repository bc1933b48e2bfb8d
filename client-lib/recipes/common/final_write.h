/* Sends writes that are never retried, because their result goes directly to
 * the application. Unlike retry_write(), this works on any thread, so the write
 * keeps its order among the requests of the calling thread. */
#ifndef CORRAL_RECIPES_FINAL_WRITE_H
#define CORRAL_RECIPES_FINAL_WRITE_H

#include "client-lib/recipes/common/retry.h"

struct final_write {
    struct corral *client;
    enum write_policy policy; /* WRITE_ONCE or WRITE_VERIFIED */
    /* The value of client_expirations() before the caller checked the
     * preconditions of the write. */
    uint64_t expirations;
};

/* Works like corral_multi(), but returns CORRAL_LOST if the session has been
 * replaced. */
int final_write_multi(const struct final_write *write,
                      const struct corral_op *ops, size_t count,
                      corral_done_fn *done, void *arg);

#endif
