/* Renders the screen of "corral top": request rates, latencies and the busiest
 * clients. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_TOP_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_TOP_H

#include "base/slice.h"
#include "tools/corral/cli.h"

/* Prints the JSON load report that load_merge() produced
 * (admin/load_merge.h). height and width are the terminal's size, or
 * 0 for no limit. The last lines summarize anything unusual. */
void top_print(const struct cli *cli, struct slice json, size_t height,
               size_t width);

#endif
