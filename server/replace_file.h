/* Replaces small files, such as zoo.cfg, atomically and durably. */
#ifndef CORRAL_SERVER_REPLACE_FILE_H
#define CORRAL_SERVER_REPLACE_FILE_H

#include <sys/stat.h>

#include "base/buf.h"

#define TEMPORARY_SUFFIX ".corral-tmp"

/* Atomically replaces the file at path, copying the owner and mode from `like`.
 * Returns 0 or an errno value. */
int replace_file(const char *path, const struct buf *bytes,
                 const struct stat *like);

#endif
