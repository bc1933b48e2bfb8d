/* Computes the line-by-line difference between two texts. This module performs
 * no I/O. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_LINE_DIFF_H
#define CORRAL_TOOLS_CORRAL_HISTORY_LINE_DIFF_H

#include "base/slice.h"

/* Receives one line of a diff. sign is '-' for a removed line, '+' for an added
 * line, ' ' for an unchanged context line, or '.' (with an empty line) for a
 * run of omitted lines. line includes its newline if it has one in the text. */
typedef void line_diff_fn(void *arg, char sign, struct slice line);

/* Calls put for each line of the diff from before to after. Does not call put
 * if the texts are equal. */
void line_diff(struct slice before, struct slice after, line_diff_fn *put,
               void *arg);

#endif
