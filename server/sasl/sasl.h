/* Processes clients' SASL tokens on a dedicated thread, so that the event loop
 * is not blocked while Kerberos reads files or resolves a host name.
 *
 * All functions must be called on the loop thread. */
#ifndef CORRAL_SERVER_SASL_SASL_H
#define CORRAL_SERVER_SASL_SASL_H

#include "server/sasl/exchange.h"

struct sasl;
struct event_base;
struct loop;

/* Starts the SASL thread. The loop will receive a REPLICA_AUTHENTICATED input
 * for each token. config must outlive the thread. Logs the reason and returns
 * ERR_INVALID on failure. */
int sasl_start(struct event_base *base, const struct config_sasl *config,
               struct loop *loop, struct sasl **sasl);
/* Stops the thread and frees sasl, which may be NULL. */
void sasl_stop(struct sasl *sasl);
/* Reloads jaas.conf for future authentications. sasl may be NULL. */
void sasl_reload(struct sasl *sasl);
/* Copies and queues a connection's next token. The previous token must have
 * been answered. If token.ptr is NULL, the connection has closed, and its
 * exchange is discarded without a reply. */
void sasl_submit_token(struct sasl *sasl, uint64_t conn_id, struct slice token);

#endif
