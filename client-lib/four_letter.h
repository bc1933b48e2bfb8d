/* Sends a four-letter command to a server over a separate, blocking
 * connection. */
#ifndef CORRAL_CLIENT_WORD_H
#define CORRAL_CLIENT_WORD_H

#include "base/buf.h"
#include "client-lib/hosts.h"

struct secure;

struct word_server {
    const struct host_address *address;
    const struct secure *secure; /* TLS settings; NULL without TLS */
    const char *host;            /* host name for certificate verification */
};

/* Sends a four-letter command and appends the complete response to answer.
 * Blocks for at most timeout_ms, and may be called on any thread. On failure,
 * returns ERR_IO and sets *why to a message that is valid until this thread's
 * next call. */
int word_ask(const struct word_server *server, const char *word, int timeout_ms,
             struct buf *answer, const char **why);

/* Like word_ask(), but resolves a host name and tries its addresses until one
 * responds. */
int word_ask_host(const struct host_name *name, const struct secure *secure,
                  const char *word, int timeout_ms, struct buf *answer,
                  const char **why);
/* Like word_ask_host(), but sends arbitrary bytes. Works with any server that
 * closes the connection after responding. */
int word_exchange(const struct host_name *name, const struct secure *secure,
                  struct slice question, int timeout_ms, struct buf *answer,
                  const char **why);

#endif
