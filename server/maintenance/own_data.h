/* Handles data that was written in another role than the configured one. A new
 * member often has standalone data, because a packaged server starts serving as
 * soon as it is installed.  */
#ifndef CORRAL_SERVER_MAINTENANCE_OWN_DATA_H
#define CORRAL_SERVER_MAINTENANCE_OWN_DATA_H

#include <stdbool.h>
#include <stddef.h>

struct config;
struct store;
struct store_options;

/* Deletes data that was written in standalone mode if it contains no
 * user-created znodes, and reopens the empty store. Call this function after a
 * server in an ensemble has opened its store. On failure, returns an ERR_*
 * value and writes the reason to error, which must hold at least 512 bytes. */
int own_data_discard_if_empty(const struct store_options *options,
                              struct store **store, char *error,
                              size_t error_size);
/* Implements corrald --quarantine, which quarantines a stopped server's data so
 * that the server resynchronizes from a snapshot at its next start. Unless
 * assume_yes is true, asks for confirmation if the other voters have no quorum
 * without this server. Returns the process's exit status. */
int own_data_quarantine(const struct config *config, bool assume_yes);

#endif
