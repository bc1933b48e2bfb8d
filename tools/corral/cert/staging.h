/* Writes the files of one certificate into a hidden temporary directory, and
 * then moves them into place. A command stages all of its files before it
 * commits any, so a full disk or a missing permission changes nothing.
 *
 * Functions that return an int report their errors and return an exit
 * status. */
#ifndef CORRAL_TOOLS_CORRAL_CERT_STAGING_H
#define CORRAL_TOOLS_CORRAL_CERT_STAGING_H

#include <sys/types.h>

#include "base/slice.h"
#include "tools/corral/cli.h"

#define STAGING_FILES_MAX 7

struct staging {
    const char *target; /* The final directory; not owned. */
    bool is_new;        /* False if files in target are being replaced. */
    char *temporary;    /* NULL if nothing is staged. */
    const char *names[STAGING_FILES_MAX]; /* Not owned. */
    size_t count;
};

/* Creates a directory and its missing parents. */
int staging_make_directory(const struct cli *cli, const char *path,
                           mode_t mode);
/* Creates the temporary directory. If is_new is true, the parent of target must
 * exist, and target will be created with the given mode. */
int staging_begin(const struct cli *cli, struct staging *staging,
                  const char *target, bool is_new, mode_t mode);
int staging_add(const struct cli *cli, struct staging *staging,
                const char *name, mode_t mode, struct slice contents);
/* Creates the target directory or replaces each file, atomically. A new
 * directory never replaces a directory that contains files. */
int staging_commit(const struct cli *cli, struct staging *staging);
/* Removes whatever has not been committed. Accepts a zeroed struct. */
void staging_deinit(struct staging *staging);

#endif
