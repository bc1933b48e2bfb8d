/* A connection to one of ZooKeeper's servers, for the thread that follows them:
 * its calls block, until the bytes are there, the time is over, or the thread
 * is to stop. */
#ifndef CORRAL_SERVER_MIGRATE_LINK_H
#define CORRAL_SERVER_MIGRATE_LINK_H

#include "base/buf.h"
#include "io/stream.h"
#include "proto/apache/quorum.h"

struct server_line;

struct link {
    struct stream stream;
    int stop_fd; /* cancels the calls when it is readable; borrowed */
    struct buf input;
    size_t taken; /* of input */
    struct buf output;
    char why[192]; /* the last call failed */
};

/* Connects to the server's quorum port, with TLS unless tls is NULL. Begins
 * with a zeroed link but for stop_fd. check_name: its certificate must be for
 * its host. ERR_IO: see why; ERR_CLOSED: stopped. */
int link_open(struct link *link, const struct server_line *server,
              const struct tls_context *tls, bool check_name);
void link_close(struct link *link); /* also one that is not open */

/* Waits until more bytes are there. ERR_BUSY: not in time; ERR_IO; ERR_CLOSED:
 * stopped. */
int link_fill(struct link *link, int timeout_ms);
/* What was received and not taken; valid until the next link_fill(). */
struct slice link_bytes(const struct link *link);
void link_take(struct link *link, size_t n);

/* The next packet, borrowed until the next call. Errors as of link_fill(). */
int link_receive(struct link *link, struct quorum_packet *packet,
                 int timeout_ms);
int link_send(struct link *link, const struct quorum_packet *packet);
int link_write(struct link *link, struct slice left);

#endif
