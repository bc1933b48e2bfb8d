/* A blocking connection to a ZooKeeper server, used by the migration thread.
 * Each call blocks until it completes, times out, or is cancelled through
 * stop_fd. */
#ifndef CORRAL_SERVER_MIGRATE_LINK_H
#define CORRAL_SERVER_MIGRATE_LINK_H

#include "base/buf.h"
#include "io/stream.h"
#include "proto/apache/quorum.h"

struct server_line;

struct link {
    struct stream stream;
    int stop_fd; /* borrowed; cancels blocking calls when it becomes readable */
    /* If set, checks the server's key whenever input has arrived. */
    bool (*is_revoked)(void *arg, const struct tls_stream *stream);
    void *arg;
    struct buf input;
    size_t taken; /* bytes of input already consumed */
    struct buf output;
    char why[192]; /* reason for the last failure */
};

/* Connects to the server's quorum port, using TLS unless tls is NULL. link must
 * be zeroed except for stop_fd, is_revoked and arg. If check_name is true, the
 * server's certificate must match its host name. Returns ERR_IO with the reason
 * in link->why, or ERR_CLOSED if cancelled. */
int link_open(struct link *link, const struct server_line *server,
              const struct tls_context *tls, bool check_name);
/* Closes the link. It is safe to call this on a link that is not open. */
void link_close(struct link *link);

/* Waits for more input. Returns ERR_BUSY on timeout, ERR_IO on failure, or
 * ERR_CLOSED if cancelled. */
int link_fill(struct link *link, int timeout_ms);
/* Returns the unconsumed input, which is valid until the next link_fill(). */
struct slice link_bytes(const struct link *link);
void link_consume(struct link *link, size_t n);

/* Receives the next packet, whose data is valid until the next call. Returns
 * the same errors as link_fill(). */
int link_receive(struct link *link, struct quorum_packet *packet,
                 int timeout_ms);
int link_send(struct link *link, const struct quorum_packet *packet);
int link_write(struct link *link, struct slice left);

#endif
