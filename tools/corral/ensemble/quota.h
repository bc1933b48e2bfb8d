/* Declares the options and handlers of the quota commands for the command table
 * in service.c. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_QUOTA_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_QUOTA_H

#include "client-lib/quota_text.h"
#include "tools/corral/cli.h"

extern const struct cli_option cli_quota_options[];
extern const struct cli_option cli_quota_delete_options[];
int cli_quota_set(struct cli *cli, const struct cli_args *args);
int cli_quota_list(struct cli *cli, const struct cli_args *args);
int cli_quota_delete(struct cli *cli, const struct cli_args *args);

#endif
