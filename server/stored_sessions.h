/* Closes the sessions in the data of a stopped server. */
#ifndef CORRAL_SERVER_STORED_SESSIONS_H
#define CORRAL_SERVER_STORED_SESSIONS_H

#include <stddef.h>
#include <stdint.h>

#include "proto/store_op.h"
#include "proto/txn.h"

/* Executes store operations synchronously, as store_run() does. */
struct store_runner {
    void (*run)(void *context, const struct store_op *ops, size_t count,
                struct store_result *results);
    void *context;
};

/* Appends a closeSession transaction to the log for every open session, so that
 * the next start also deletes their ephemeral znodes. The transactions get the
 * zxids after *last, which is updated. *closed is the number of sessions,
 * excluding the placeholder of an earlier recovery. Returns 0 or an ERR_*
 * value.
 *
 * If placeholder is not NULL, this createSession transaction gets an ID and at
 * least the longest timeout of the open sessions. It is appended first, so that
 * a crash cannot lose that timeout. If closed is NULL, only the placeholder is
 * appended. */
int stored_sessions_close(const struct store_runner *store,
                          const struct durable_state *durable, int64_t time_ms,
                          zxid_t *last, struct txn *placeholder,
                          size_t *closed);

#endif
