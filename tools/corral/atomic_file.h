/* Writes a command's output file.
 *
 * A regular file is replaced atomically when the new contents are on disk, so a
 * failure leaves the old file intact. The new file has mode 0600, because it
 * holds znode data. A symbolic link is followed and kept. A pipe, a character
 * device or an inherited descriptor such as /dev/stdout receives the data
 * directly. */
#ifndef CORRAL_TOOLS_CORRAL_ATOMIC_FILE_H
#define CORRAL_TOOLS_CORRAL_ATOMIC_FILE_H

#include <stdio.h>

#include "tools/corral/cli.h"

struct atomic_file {
    FILE *file;
    /* Name given by the user, or "-" for stdout; not owned. */
    const char *name;
    char *target;   /* the name with symbolic links resolved */
    char *part;     /* the temporary file; NULL when writing to a stream */
    uint64_t count; /* the number of units written, which the caller sets */
};

/* Opens the output. Returns the exit status. After an error, which has been
 * reported, the caller must not call atomic_file_finish(). */
int atomic_file_open(const struct cli *cli, const char *name,
                     struct atomic_file *file);
/* Renames the temporary file to the target if status is CLI_OK, and removes the
 * temporary file otherwise. With --json, prints {"file":name,unit:count} after
 * a success, unless the data went to stdout. Returns the exit status. */
int atomic_file_finish(const struct cli *cli, struct atomic_file *file,
                       const char *unit, int status);

#endif
