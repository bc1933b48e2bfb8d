/* Reads the data of many znodes concurrently. */
#ifndef CORRAL_RECIPES_GATHER_H
#define CORRAL_RECIPES_GATHER_H

#include <corral/corral.h>

/* Reads each of the count znodes in paths, and calls done once. The result
 * contains their names in the given order, and parts with path, data and stat.
 * Deleted znodes are omitted, and unreadable znodes have no data or stat.
 *
 * Takes ownership of paths and of each string in it, and frees them with
 * mem_free(). Must be called on the client's thread. */
void gather_node_data(struct corral *client, char **paths, size_t count,
                      corral_done_fn *done, void *arg);

#endif
