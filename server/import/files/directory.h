/* Lists the snapshots, transaction logs and epochs in a ZooKeeper data
 * directory. */
#ifndef CORRAL_APACHE_DIRECTORY_H
#define CORRAL_APACHE_DIRECTORY_H

#include <stddef.h>

#include "base/buf.h"
#include "proto/zxid.h"
#include "server/import/files/file.h"

struct apache_name {
    char *path;
    /* The last zxid that a snapshot is guaranteed to include, or the first zxid
     * of a log. */
    zxid_t zxid;
};

struct apache_directory {
    struct apache_name *snapshots; /* sorted newest first */
    size_t snapshots_count;
    struct apache_name *logs; /* sorted oldest first */
    size_t logs_count;
    /* Each epoch is 0 if its file is missing, as on a standalone server. */
    uint32_t epoch_accepted, epoch_current;
};

/* Lists ZooKeeper's files and ignores files with other names. data_dir and
 * log_dir are ZooKeeper's dataDir and dataLogDir, or their version-2
 * subdirectories. If log_dir is NULL, data_dir is used. On failure, returns
 * ERR_IO and writes the reason to text. */
int apache_directory_read(const char *data_dir, const char *log_dir,
                          struct apache_directory *directory,
                          char text[APACHE_TEXT_SIZE]);
void apache_directory_deinit(struct apache_directory *directory);

/* Returns true if log_dir/version-2 exists and contains no snapshots. ZooKeeper
 * creates such a directory at its first start with a separate dataLogDir. */
bool apache_directory_has_separate_logs(const char *log_dir);

#define APACHE_STAMP_NO_FILES 1
/* Returns a number that changes whenever ZooKeeper writes to the directories,
 * regardless of how its clock is set. */
uint64_t apache_directory_stamp(const char *data_dir, const char *log_dir);

/* Returns true if a process has the last log in log_dir open for writing, as a
 * running ZooKeeper does. Returns false if the file system cannot tell. */
bool apache_directory_log_is_open(const char *log_dir);

/* A lockout makes ZooKeeper exit at startup after Corral has taken over
 * (server/maintenance/takeover.h). In an ensemble, currentEpoch then begins
 * with APACHE_LOCKOUT_TEXT. A standalone server does not read that file, so the
 * lockout is an invalid log instead. */
#define APACHE_LOCKOUT_TEXT "Corral has replaced ZooKeeper"
#define APACHE_LOCKOUT_LOG "log.7fffffffffffffff"
#define APACHE_LOCKOUT_SAVED_EPOCH "currentEpoch.zookeeper"
/* Returns true if the directories have a lockout. Unless `undo` is NULL, the
 * shell command that removes the lockout is then appended to `undo`. */
bool apache_directory_is_locked_out(const char *data_dir, const char *log_dir,
                                    struct buf *undo);

#endif
