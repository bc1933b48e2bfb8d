/* Declares the helpers that the history handlers in log.c, history_reads.c,
 * plans.c and api_forget.c share. */
#ifndef CORRAL_HTTP_GATEWAY_HISTORY_CALLS_H
#define CORRAL_HTTP_GATEWAY_HISTORY_CALLS_H

#include "client-lib/history/moment_text.h"
#include "http/gateway/gateway_internal.h"

/* How long a query waits for a server's history index to catch up. This is
 * shorter than common proxy timeouts. */
#define HISTORY_WAIT_MS 20000

/* Parses the query parameter name as a time or zxid. Leaves *moment unchanged
 * if the parameter is absent. If it is invalid, replies with 400 and returns
 * false. */
bool call_parse_point_in_time(struct call *call, const char *name,
                              struct moment *moment);
/* Returns CORRAL_ALL_DEPTHS if the request has the "recursive" parameter, and
 * otherwise 0. */
int call_recursion_depth(const struct call *call);
/* Returns true if the history query succeeded. Otherwise, replies with the
 * page's error and returns false. */
bool call_check_page(struct call *call, const struct corral_page *page);

#endif
