/* What a ZooKeeper server's data directory has. */
#ifndef CORRAL_APACHE_DIRECTORY_H
#define CORRAL_APACHE_DIRECTORY_H

#include <stddef.h>

#include "proto/zxid.h"
#include "server/import/files/file.h"

struct apache_name {
    char *path;
    zxid_t zxid; /* snapshot: what it has for certain; log: its first one */
};

struct apache_directory {
    struct apache_name *snapshots; /* newest first */
    size_t snapshots_count;
    struct apache_name *logs; /* oldest first */
    size_t logs_count;
    uint32_t epoch_accepted, epoch_current; /* 0: not there, as in a standalone
                                             * server's */
};

/* data_dir is dataDir or its version-2, log_dir the same of dataLogDir; NULL:
 * the same one. Files of other names are ignored. ERR_IO: text has the reason.
 */
int apache_directory_read(const char *data_dir, const char *log_dir,
                          struct apache_directory *directory,
                          char text[APACHE_TEXT_SIZE]);
void apache_directory_finish(struct apache_directory *directory);

#endif
