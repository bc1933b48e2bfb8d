/* Closes the sessions in the data of a stopped server. */
#ifndef CORRAL_SERVER_STORED_SESSIONS_H
#define CORRAL_SERVER_STORED_SESSIONS_H

#include <stddef.h>
#include <stdint.h>

#include "proto/zxid.h"

struct store;

/* Appends a closeSession transaction to the log for every open session, so that
 * the next start also deletes their ephemeral znodes. The transactions get the
 * zxids after *last, which is updated. *count receives the number of closed
 * sessions. Returns 0 or an ERR_* value. */
int stored_sessions_close(struct store *store, int64_t time_ms, zxid_t *last,
                          size_t *count);

#endif
