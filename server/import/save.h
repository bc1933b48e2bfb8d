/* Writes a loaded tree as a Corral data directory. The files are written to a
 * staging directory first, and the import takes effect atomically when the
 * first state file is renamed into place. */
#ifndef CORRAL_SERVER_IMPORT_SAVE_H
#define CORRAL_SERVER_IMPORT_SAVE_H

#include "server/import/import.h"
#include "server/import/load.h"

struct save_options {
    const char *data_dir, *log_dir;
    uint64_t server_id; /* the server's id, or 0 if it is standalone */
    zxid_t zxid; /* zxid of the saved state; its epoch must be at least 1 */
    uint32_t epoch_accepted, epoch_current;
    uint64_t import_stamp; /* see struct durable_state */
};

/* Writes the data directory, after removing any files left by an interrupted
 * import. On failure, leaves no new files, writes the reason to text, and
 * returns ERR_IO, or ERR_BUSY if another import is running. */
int save_data_dir(const struct loaded_data *loaded,
                  const struct save_options *options,
                  char text[APACHE_TEXT_SIZE]);
/* Removes the data directory's fresh import and the named file, in such a way
 * that the directory counts as an interrupted import afterward. Reports errors
 * like save_data_dir(). */
int save_remove_fresh_import(const struct save_options *options,
                             const char *marker_name,
                             char text[APACHE_TEXT_SIZE]);

#endif
