/* Formats znode changes as human-readable text for the log, diff, undo and
 * revert commands. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_CHANGES_H
#define CORRAL_TOOLS_CORRAL_HISTORY_CHANGES_H

#include <corral/revert.h>

#include "tools/corral/cli.h"

/* Prints one line with the time, zxid, kind and path of a change, followed by
 * its author if known. */
void cli_print_change(const struct cli *cli, const struct corral_entry *entry);
/* Prints the differences in data and ACL between two states of a znode as
 * indented lines marked with - and +. from or to is NULL if the znode does not
 * exist in that state. differs is a mask of enum corral_differs that selects
 * what to print. */
void cli_print_patch(const struct cli *cli, const struct corral_entry *from,
                     const struct corral_entry *to, int differs);

#endif
