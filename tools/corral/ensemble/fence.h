/* The fence commands, and what other commands say about fences. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_FENCE_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_FENCE_H

#include "client-lib/admin/fence_list.h"
#include "tools/corral/cli.h"

/* Reads the fences above, at and below a path of the chroot, as
 * fence_list_read() does. A failure of that is not reported. */
int cli_fences_read(struct cli *cli, const char *path, struct fence_list *list);
/* Is a node of a backup an enforced fence? *fenced is in the arena. */
bool cli_fence_of_node(struct slice node, struct arena *arena,
                       struct slice *fenced);

#endif
