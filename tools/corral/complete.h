/* Completes command names, options and znode paths. The interactive shell calls
 * this module directly, and bash uses it through `corral _complete`. */
#ifndef CORRAL_TOOLS_CORRAL_COMPLETE_H
#define CORRAL_TOOLS_CORRAL_COMPLETE_H

#include "tools/corral/pipeline.h"

/* Collects the sorted, distinct candidates for a word that starts with partial
 * and follows words. If the only candidate is a znode with children, "/" is
 * appended to it. */
void cli_complete(struct cli *cli, char *const *words, int count,
                  const char *partial, struct cli_paths *candidates);
/* Returns the length of the longest common prefix of the candidates. */
size_t cli_common_prefix_length(const struct cli_paths *candidates);

#endif
