/* The difference between two texts, line by line. Pure. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_LINE_DIFF_H
#define CORRAL_TOOLS_CORRAL_HISTORY_LINE_DIFF_H

#include "base/slice.h"

/* sign: '-', '+', ' ' for an unchanged line near a change, or '.' with an empty
 * line for those that are left out. line has its newline, if the text has. */
typedef void line_diff_fn(void *arg, char sign, struct slice line);

/* Calls nothing for equal texts. */
void line_diff(struct slice before, struct slice after, line_diff_fn *put,
               void *arg);

#endif
