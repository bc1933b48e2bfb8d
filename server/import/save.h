/* Writes a loaded tree as a data directory of ours: in a directory beside it,
 * which becomes the real one by a single rename. */
#ifndef CORRAL_SERVER_IMPORT_SAVE_H
#define CORRAL_SERVER_IMPORT_SAVE_H

#include "server/import/import.h"
#include "server/import/load.h"

struct save_options {
    const char *data_dir, *log_dir;
    uint64_t server_id; /* of an ensemble's member; 0: standalone */
    zxid_t zxid;        /* of the whole; its epoch is at least 1 */
    uint32_t epoch_accepted, epoch_current;
};

/* ERR_IO, ERR_BUSY (another import runs): text has the reason, and nothing is
 * left. What an interrupted import left is removed first. */
int save(const struct loaded *loaded, const struct save_options *options,
         char text[APACHE_TEXT_SIZE]);

#endif
