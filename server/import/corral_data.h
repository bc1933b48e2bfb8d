/* Loads the data directory of a stopped Corral server into memory. */
#ifndef CORRAL_SERVER_IMPORT_CORRAL_DATA_H
#define CORRAL_SERVER_IMPORT_CORRAL_DATA_H

#include "server/import/import.h"
#include "server/import/load.h"

struct store;

/* Loads the data, checking and repairing it as a normal start does. Returns
 * ERR_NOT_FOUND if there is no data, ERR_BUSY if a server is using it, or
 * another error from store_open(), and writes the reason to text. The caller
 * must release loaded with loaded_data_deinit(). */
int load_corral_data(const struct import_location *location,
                     struct loaded_data *loaded, char text[APACHE_TEXT_SIZE]);
/* Returns true if the open store contains any user-created znode. A store that
 * is unreadable or larger than 1 MB is assumed to contain one. No other
 * operation may run on the store during the call. */
bool corral_data_has_znodes(struct store *store, const char *data_dir);
/* Returns true if /zookeeper/config lists several servers, or if the open store
 * is unreadable. Loads all data, so the same restriction applies. */
bool corral_data_lists_servers(struct store *store, const char *data_dir);

#endif
