/* The file DATA_DIR/end.record, which holds the zxid of the last durable log
 * record. The log alone cannot show that its end is missing, because a damaged
 * end looks like a torn write.
 *
 * The file is written after each sync of the log and before the records are
 * acknowledged, but a write never waits for a sync of this file. The zxid is
 * therefore exact after a crash of the process, and can be too low after a
 * power failure. It is never too high.
 *
 * The record updates the field log_end in one version of the state files, and
 * any later state_write() invalidates it. Every release writes the state files
 * before it removes records from the end of the log, so releases that ignore
 * the file cannot leave a false record behind. */
#ifndef CORRAL_STORE_END_RECORD_H
#define CORRAL_STORE_END_RECORD_H

#include "store/state.h"

#define END_RECORD_NAME "end.record"
enum { END_RECORD_SIZE = 28 };

struct end_record {
    int fd;      /* The file, or -1 if it is not open. */
    zxid_t zxid; /* The zxid that was last written. */
    /* True if the file has changed since it was last synced, and since its
     * writeback was last started. */
    bool needs_sync, needs_writeback;
    char path[STORE_PATH_SIZE];
};

/* Updates state->log_end from the file. Ignores a record that is missing,
 * invalid or obsolete. Returns 0 or ERR_IO. */
int end_record_load(struct store_fs *fs, struct state *state);
/* Writes state->log_end to the file if it has changed, and creates the file if
 * necessary. Returns 0 or ERR_IO. A full disk is not an error, and the next
 * call tries again. */
int end_record_write(struct end_record *record, struct store_fs *fs,
                     const struct state *state);
/* Starts writing the record to disk, without waiting for the disk. */
int end_record_start_writeback(struct end_record *record, struct store_fs *fs);
int end_record_sync(struct end_record *record, struct store_fs *fs);
void end_record_close(struct end_record *record);

#endif
