/* corral top: what the servers do, how long it takes, and who asks most. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_TOP_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_TOP_H

#include "base/slice.h"
#include "tools/corral/cli.h"

/* Prints what load_merge() of client-lib/admin/load_merge.h has written. height
 * and width of the terminal; 0: no limit. The last lines say what stands
 * out. */
void top_print(const struct cli *cli, struct slice json, size_t height,
               size_t width);

#endif
