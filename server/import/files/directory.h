/* Lists the snapshots, transaction logs and epochs in a ZooKeeper data
 * directory. */
#ifndef CORRAL_APACHE_DIRECTORY_H
#define CORRAL_APACHE_DIRECTORY_H

#include <stddef.h>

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

#define APACHE_STAMP_NO_FILES 1
/* Returns a number that changes whenever ZooKeeper writes to the directories,
 * regardless of how its clock is set. */
uint64_t apache_directory_stamp(const char *data_dir, const char *log_dir);

#endif
