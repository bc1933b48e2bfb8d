/* Reads the checkpoint of releases that stored it in LevelDB. The first start
 * converts the checkpoint to runs, and downgrade.h converts it back. */
#ifndef CORRAL_STORE_OLD_CHECKPOINT_H
#define CORRAL_STORE_OLD_CHECKPOINT_H

#include "store/store_fs.h"

/* The length of a key's prefix in the LevelDB format. The prefix consists of
 * the record type (1 byte) and the generation (4 bytes). */
enum { OLD_KEY_HEADER = 5 };

/* Converts the database in `from` to a base run in the new directory `to`,
 * without modifying `from`. The database must have passed leveldb_scan().
 * Returns ERR_BUSY if the disk is full. */
int old_checkpoint_convert(struct store_fs *fs, const char *from,
                           const char *to, uint32_t generation);
/* Converts a LevelDB error message to an error code, and frees `text`. Returns
 * ERR_BUSY for a full disk. Otherwise records the message and returns
 * ERR_CORRUPT or ERR_IO. */
int old_checkpoint_report_error(struct store_fs *fs, const char *dir,
                                char *text);

#endif
