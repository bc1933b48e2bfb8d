/* What the calls about the history share: log.c, past.c, plans.c and
 * api_forget.c. */
#ifndef CORRAL_HTTP_GATEWAY_HISTORY_CALLS_H
#define CORRAL_HTTP_GATEWAY_HISTORY_CALLS_H

#include "client-lib/history/moment_text.h"
#include "http/gateway/gateway_internal.h"

/* For a server whose index is behind: less than proxies wait. */
#define HISTORY_WAIT_MS 20000

/* Of ?name=; leaves *moment where there is none. False: refused. */
bool call_moment(struct call *call, const char *name, struct moment *moment);
int call_depth(const struct call *call); /* by ?recursive */
/* False: the page has an error, and the call has failed. */
bool call_check_page(struct call *call, const struct corral_page *page);

#endif
