/* The subtrees that simulated clients give hard limits, and what they use: a
 * part of the model. A zeroed struct has no nodes and no limits. */
#ifndef CORRAL_TESTS_SIM_MODEL_QUOTA_H
#define CORRAL_TESTS_SIM_MODEL_QUOTA_H

#include "base/slice.h"

#define MODEL_QUOTAS 2
extern const char *const model_quota_paths[MODEL_QUOTAS];
/* The data of a node with limits. */
#define MODEL_LIMITS_FORMAT "countHardLimit=%d,byteHardLimit=%d"

struct model_quota {
    bool limited;
    int count_max, bytes_max;
    int64_t count, bytes;
    int64_t count_before, bytes_before; /* before the current txn */
};
struct model_quotas {
    struct model_quota of[MODEL_QUOTAS];
};

/* A node is created (count 1), set (0) or deleted (-1), and has these data now,
 * which are so many bytes more. */
void model_quotas_change(struct model_quotas *quotas, struct slice path,
                         int count, int64_t bytes, struct slice data);
/* Ends a txn. Returns a subtree that it has left larger than before and than
 * its limit, or NULL. */
const char *model_quotas_end(struct model_quotas *quotas);

#endif
