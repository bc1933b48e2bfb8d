/* Downloads and restores the whole data tree for `corral backup` and `corral
 * restore`. Only Corral servers support these requests. The functions block
 * like the _wait functions of corral.h, and are not exported. */
#ifndef CORRAL_CLIENT_LIB_BACKUP_H
#define CORRAL_CLIENT_LIB_BACKUP_H

#include <corral/corral.h>

#include "base/slice.h"
#include "proto/client_op.h"

/* Fetches the next part of a backup (see proto/backup.h). Parts are numbered
 * from 1, and requesting part 1 starts a new backup. The result's data holds
 * the bytes, and its number field is 1 for the last part and 0 otherwise. After
 * OPERATION_TIMEOUT, start again from part 1. */
int client_backup_wait(struct corral *client, int32_t number,
                       struct corral_result **result);
/* Performs one step of a restore, which only the leader accepts. The result's
 * number field is -1 if the step was performed, or the leader's server ID
 * otherwise. The last step also returns the zxid of the new tree. */
int client_restore_wait(struct corral *client, enum zk_restore_step step,
                        struct slice records, struct corral_result **result);

#endif
