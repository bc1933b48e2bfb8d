/* Reports the servers that are connected to the ensemble without being members.
 * Such a server has been removed or is about to be added. Both are normal steps
 * of a membership change, so the ensemble remains healthy. */
#ifndef CORRAL_ADMIN_NON_MEMBERS_H
#define CORRAL_ADMIN_NON_MEMBERS_H

#include "admin/health/servers.h"

#define NON_MEMBERS_ADVICE                                                 \
    "Stop a removed server permanently (under systemd: systemctl disable " \
    "--now corral). If the ensemble sets reconfigEnabled, that server "    \
    "receives all data until you stop it or revoke its certificate."

/* Appends a line for each non-member, followed by the advice. Appends nothing
 * if there are no non-members. */
void non_members_describe(const struct servers *servers, struct buf *text);
/* Writes the field "non_members". */
void non_members_write_json(const struct servers *servers, struct json *json);

#endif
