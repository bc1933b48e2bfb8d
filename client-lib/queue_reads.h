/* Reads parts of long lists of children, for the queue recipe. Only Corral
 * servers support these requests, and the functions are not exported. */
#ifndef CORRAL_CLIENT_QUEUE_READS_H
#define CORRAL_CLIENT_QUEUE_READS_H

#include <corral/corral.h>

#include "proto/client.h"

/* Lists the first `count` children of QUEUE/entries, sorted bytewise, with
 * unlockedEntries or firstChildren. result->number is positive if there are
 * more. count must be between 1 and ZK_FIRST_CHILDREN_MAX. */
int client_first_entries(struct corral *client, const char *path, int count,
                         bool only_unlocked, corral_done_fn *done, void *arg);

/* Lists the `count` oldest and the `count` newest children, and the child
 * `name` with its predecessor. result->number is the number of other children.
 * name and watch may be NULL. count must not exceed ZK_SAMPLE_COUNT_MAX. */
int client_children_sample(struct corral *client, const char *path, int count,
                           const char *name, const struct corral_watch *watch,
                           corral_done_fn *done, void *arg);

#endif
