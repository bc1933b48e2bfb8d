/* Finds the server from which an ensemble without a quorum could be recovered,
 * and describes the wait for locks that follows a recovery. This module
 * performs no I/O. */
#ifndef CORRAL_ADMIN_RECOVERY_H
#define CORRAL_ADMIN_RECOVERY_H

#include "admin/health/servers.h"
#include "base/json.h"

/* Returns true if two complete copies of the data belong to the same ensemble,
 * or to ensembles that were recovered from the same ensemble. */
bool recovery_data_is_related(const struct server_data *a,
                              const struct server_data *b);
/* Returns true if a is newer than b. Both must be complete and related. The
 * data of a recovered ensemble is newer than that of the replaced ensemble.
 * Otherwise, as in an election, the epoch and then the zxid decide. */
bool recovery_data_is_newer(const struct server_data *a,
                            const struct server_data *b);

/* Appends lines that name the server with the newest data and the next
 * step. Appends nothing if there is a quorum or no such server is known. */
void recovery_describe_newest_data(const struct servers *servers,
                                   struct buf *text);
/* Appends lines about the wait for locks, if the wait is in progress. */
void recovery_describe_lock_wait(const struct servers *servers,
                                 struct buf *text);
/* Writes the fields newest_data and lock_wait into the open JSON object. */
void recovery_write_json(const struct servers *servers, struct json *json);

#endif
