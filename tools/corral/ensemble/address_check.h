/* Detects a mistyped server ID before the membership is changed. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_ADDRESS_CHECK_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_ADDRESS_CHECK_H

#include "proto/members.h"
#include "tools/corral/cli.h"

/* Refuses an address at which a server with another ID is running, and refuses
 * to move a running voter to an address where no server answers. what is the
 * command name, and list is the current membership. Reports any error and
 * returns the exit status. */
int cli_check_address(struct cli *cli, const char *what,
                      const struct member_list *list,
                      const struct member *member);

#endif
