/* Completes a line: commands, options, and paths of the server. For the shell,
 * and through `corral _complete` for bash. */
#ifndef CORRAL_TOOLS_CORRAL_COMPLETE_H
#define CORRAL_TOOLS_CORRAL_COMPLETE_H

#include "tools/corral/pipeline.h"

/* Candidates for a word that begins with partial and follows words: in order,
 * without duplicates. A path with children ends in "/" if it is the only
 * one. */
void cli_complete(struct cli *cli, char *const *words, int count,
                  const char *partial, struct cli_paths *candidates);
/* The length of the candidates' common beginning. */
size_t cli_common_length(const struct cli_paths *candidates);

#endif
