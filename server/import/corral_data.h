/* Loads a data directory of ours, whose server is stopped. */
#ifndef CORRAL_SERVER_IMPORT_CORRAL_DATA_H
#define CORRAL_SERVER_IMPORT_CORRAL_DATA_H

#include "server/import/import.h"
#include "server/import/load.h"

struct store;

/* Checks and repairs it as a start does. ERR_NOT_FOUND: there are no data.
 * ERR_BUSY: a server has it. Otherwise as store_open(). text has the reason. */
int load_corral_data(const struct import_place *place, struct loaded *loaded,
                     char text[APACHE_TEXT_SIZE]);
/* Has an open store, which does nothing else meanwhile, any znode that somebody
 * made? */
bool corral_data_is_used(struct store *store, const char *data_dir);

#endif
