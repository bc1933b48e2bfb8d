/* Data that a server wrote before it became a member of an ensemble, as the one
 * of a package does, which serves from its installation on. */
#ifndef CORRAL_SERVER_MAINTENANCE_OWN_DATA_H
#define CORRAL_SERVER_MAINTENANCE_OWN_DATA_H

#include <stddef.h>

struct config;
struct store;
struct store_options;

/* Called when a member has opened its store. If there is no znode in such data,
 * they are deleted, and the store is opened again, empty. ERR_*, and
 * the reason in error (at least 512 bytes). */
int own_data_leave(const struct store_options *options, struct store **store,
                   char *error, size_t error_size);
/* corrald --set-aside: moves the data of a stopped member away, so that it
 * takes a copy of the others' at its next start. Gives the process's exit
 * status. */
int own_data_set_aside(const struct config *config);

#endif
