/* Runs the SASL authentication exchange with one client. A step may take
 * milliseconds, because Kerberos reads files and resolves a host name. An
 * exchange may be used on any thread, but by only one thread at a time. */
#ifndef CORRAL_SERVER_SASL_EXCHANGE_H
#define CORRAL_SERVER_SASL_EXCHANGE_H

#include "base/buf.h"
#include "replica/replica.h"
#include "server/config/sasl.h"

/* The configuration and library state shared by all exchanges. */
struct sasl_server;
struct sasl_exchange;

/* The result of processing one client token. A zeroed struct is a valid empty
 * result. */
struct sasl_answer {
    enum replica_sasl_outcome outcome;
    bool has_token; /* token must be sent to the client */
    struct buf token;
    /* the authenticated user, or the claimed user after a failure */
    struct buf id;
    bool super;
    char why[256]; /* reason for a failure, for the log */
};
void sasl_answer_deinit(struct sasl_answer *answer);

/* Creates the shared state. ticket_set_up() must have been called, and config
 * must outlive the result. Returns ERR_INVALID and appends the reason to why if
 * no client would be able to authenticate. */
int sasl_server_create(const struct config_sasl *config,
                       struct sasl_server **server, struct buf *why);
/* Creates a new server from the current contents of jaas.conf, leaving the
 * existing server unchanged. Logs the reason and returns ERR_INVALID on
 * failure. */
int sasl_server_reload(const struct sasl_server *server,
                       struct sasl_server **fresh);
/* Frees the server, or defers that until its last exchange is destroyed. server
 * may be NULL. */
void sasl_server_destroy(struct sasl_server *server);

/* Creates an exchange. Must be called on the thread that will destroy
 * server. */
struct sasl_exchange *sasl_exchange_create(struct sasl_server *server);
/* Frees an exchange, which may be NULL. */
void sasl_exchange_destroy(struct sasl_exchange *exchange);
/* Processes the client's next token. Must not be called after the exchange has
 * succeeded or failed. answer must be empty, and the caller must release it
 * with sasl_answer_deinit(). */
void sasl_exchange_step(struct sasl_exchange *exchange, struct slice token,
                        struct sasl_answer *answer);

#endif
