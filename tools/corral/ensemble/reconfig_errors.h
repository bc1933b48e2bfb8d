/* Declares the checks that explain an invalid reconfig request. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_RECONFIG_ERRORS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_RECONFIG_ERRORS_H

#include <corral/corral.h>

#include "base/buf.h"
#include "proto/members.h"
#include "tools/corral/cli.h"

/* Returns true if two servers in the joining list have the same number. */
bool cli_reconfig_has_duplicate_id(const char *joining);
/* Appends to why the reason that the servers rejected a reconfig with this
 * code. The reply contains no explanation, so the request is validated with the
 * same parser that the servers use. Appends nothing if the code does not
 * indicate an invalid request. */
void cli_reconfig_explain(const struct corral_reconfig *change, int code,
                          struct buf *why);
/* Explains which lines the only voter in list needs in its zoo.cfg before it
 * can get other voters. what is the command name. Returns the exit status. */
int cli_report_unsafe_growth(const struct cli *cli, const char *what,
                             const struct member_list *list);

#endif
