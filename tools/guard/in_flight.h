/* The requests that the proxy has forwarded and that have no reply yet, in
 * order. Each request gets a new xid, because a replayed result is identified
 * by its xid, and some clients reuse xids. This module performs no I/O. */
#ifndef CORRAL_TOOLS_GUARD_IN_FLIGHT_H
#define CORRAL_TOOLS_GUARD_IN_FLIGHT_H

#include "base/ring.h"
#include "client-lib/resume_tracker.h"

/* Higher xids are reserved for the requests of link.c and login.c. */
#define IN_FLIGHT_XID_MAX 0x7f000000

struct sent_request {
    int32_t xid, client_xid, op;
    bool repeatable;
    struct resume_stamp stamp;
    /* The request as it was sent, with its length prefix. Of a large request,
     * only the head is stored. */
    uint8_t *packet;
    size_t size;
};

struct in_flight {
    struct ring requests;
    int32_t last_xid;
    size_t bytes;        /* The memory that the requests use. */
    size_t unrepeatable; /* The number of requests that cannot be resent. */
};

static inline struct slice sent_request_packet(const struct sent_request *sent)
{
    return slice_make(sent->packet, sent->size);
}

static inline bool is_set_watches(int32_t op)
{
    return op == ZK_OP_SET_WATCHES || op == ZK_OP_SET_WATCHES2;
}

/* The random number selects the first xid, so that the results of an earlier
 * connection of the same session are not mistaken for results of this one. */
void in_flight_init(struct in_flight *queue, uint64_t random);
void in_flight_deinit(struct in_flight *queue);
/* Stores a copy of a request with the next xid. `packet` includes the length
 * prefix and at least the header. The result is valid until the next change. */
const struct sent_request *in_flight_add(struct in_flight *queue,
                                         struct slice packet,
                                         struct resume_stamp stamp);
void in_flight_remove_oldest(struct in_flight *queue);
/* Returns true if a request with this xid is in flight. */
bool in_flight_contains(const struct in_flight *queue, int32_t xid);
/* Returns true if a request may have a result that a server could replay. */
bool in_flight_has_write(const struct in_flight *queue);

#endif
