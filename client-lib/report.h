/* Fetches reports from the connected server and closes other clients' sessions,
 * for the command-line tool and the HTTP API. These requests require a Corral
 * server and administrator permissions. The functions are not exported. */
#ifndef CORRAL_CLIENT_LIB_REPORT_H
#define CORRAL_CLIENT_LIB_REPORT_H

#include <corral/corral.h>

#include "proto/client_op.h"

/* Fetches one page of a report. op is ZK_OP_SESSIONS or ZK_OP_LOAD, and query
 * is NULL or a query as described in docs/internals/wire-protocol.md. after is
 * NULL for the first page, or the path field of the previous result. The
 * result's data consists of JSON lines, and its path is NULL on the last page.
 * After OPERATION_TIMEOUT, start again from the first page. */
int client_report_wait(struct corral *client, enum zk_op op, const char *query,
                       const char *after, struct corral_result **result);
/* Requests only the first page of a report, asynchronously. */
int client_report(struct corral *client, enum zk_op op, const char *query,
                  corral_done_fn *done, void *arg);

/* Closes the session with the given ID. Fails with NO_NODE if the session does
 * not exist or is known only to another server. */
int client_end_session(struct corral *client, int64_t id, corral_done_fn *done,
                       void *arg);
int client_end_session_wait(struct corral *client, int64_t id);

/* Works like corral_change_members_wait(), but fails with BAD_VERSION unless
 * the membership has the given version. */
int client_change_members_if_wait(struct corral *client,
                                  enum corral_members_action action,
                                  const char *servers, int64_t version);

#endif
