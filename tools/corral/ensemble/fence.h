/* Provides the lookups of fences (subtree ACLs) that other commands need. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_FENCE_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_FENCE_H

#include "admin/fence_list.h"
#include "tools/corral/cli.h"

/* Returns path prefixed with the client's chroot. The caller must free the
 * result. */
char *cli_prepend_chroot(const struct cli *cli, const char *path);
/* Reads the fences above, at and below path, which is relative to the chroot,
 * as fence_list_read() does. Returns the client's result code without reporting
 * a failed read. */
int cli_fences_read(struct cli *cli, const char *path, struct fence_list *list);

#endif
