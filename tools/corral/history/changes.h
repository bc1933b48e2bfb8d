/* Changes of nodes as text for people: in log, diff, undo and revert. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_CHANGES_H
#define CORRAL_TOOLS_CORRAL_HISTORY_CHANGES_H

#include <corral/revert.h>

#include "tools/corral/cli.h"

/* Prints a line: when, the zxid, what, the path, and who if that is known. */
void cli_put_change(const struct cli *cli, const struct corral_entry *entry);
/* Prints indented lines with - and + for what differs in the data and the ACL.
 * NULL: the node is not there. differs: the bits of enum corral_differs to
 * show. */
void cli_put_patch(const struct cli *cli, const struct corral_entry *from,
                   const struct corral_entry *to, int differs);

#endif
