/* Asks a server a four-letter word, on a connection of its own. */
#ifndef CORRAL_CLIENT_WORD_H
#define CORRAL_CLIENT_WORD_H

#include "base/buf.h"
#include "client-lib/hosts.h"

struct secure;

struct word_server {
    const struct host_address *address;
    const struct secure *secure; /* NULL: a plain connection */
    const char *host;            /* for its certificate */
};

/* Blocks, for at most timeout_ms; any thread. Appends the whole answer. ERR_IO:
 * there is none, and *why says it until this thread's next call. */
int word_ask(const struct word_server *server, const char *word, int timeout_ms,
             struct buf *answer, const char **why);

/* The same of a server by its name: the first of its addresses that answers. */
int word_ask_host(const struct host_name *name, const struct secure *secure,
                  const char *word, int timeout_ms, struct buf *answer,
                  const char **why);
/* The same with any bytes, for other servers that close the connection after
 * their answer. */
int word_exchange(const struct host_name *name, const struct secure *secure,
                  struct slice question, int timeout_ms, struct buf *answer,
                  const char **why);

#endif
