/* Drains the client connections. drain.h describes the design. */
#include "replica/replica_internal.h"

#define SHUTTING_DOWN "the server is shutting down"
/* Reads can be repeated, so one client's long or unread replies must not delay
 * the other clients for longer than this. */
#define READS_MS_MAX 100
/* A client is assumed to have read the replies that are older than this. */
#define UNREAD_MS_MAX 1000

/* Returns true if the client has not received the outcome of a request that may
 * change something. The reply to an applied write never waits for a read. */
static bool has_write_in_progress(const struct conn *conn)
{
    struct reply_queue_head head;
    size_t index = 0;
    uint64_t request;

    return conn->state == CONN_HANDSHAKE || conn->redaction != NULL ||
           conn_is_upgrading(conn) ||
           (conn->replies != NULL && reply_queue_head(conn->replies, &head) &&
            (head.type == REPLY_QUEUE_REPLY ||
             reply_queue_next_placeholder(conn->replies, &index, &request)));
}

/* Returns true if the server has started a request and not yet answered it. */
static bool has_request_in_progress(const struct conn *conn)
{
    return !conn_reply_queue_is_empty(conn) || conn->history_in_flight ||
           has_write_in_progress(conn);
}

/* Returns true if the client may still be sending requests when replies to
 * earlier ones arrive. A closed socket would answer with a reset, and the
 * client would then discard the replies that it has not read. */
static bool needs_lingering_close(const struct replica *r,
                                  const struct conn *conn)
{
    return has_request_in_progress(conn) || !list_empty(&conn->inbox) ||
           (conn->pipelines &&
            r->now_ms - conn->counts.last_response_ms < UNREAD_MS_MAX);
}

void drain_begin(struct replica *r)
{
    r->drain = DRAIN_HOLDING;
    r->drain_began_ms = r->now_ms;
    CONNS_EACH (r, conn, after) {
        conn->lingers = needs_lingering_close(r, conn);
    }
}

bool drain_intercept_frame(struct replica *r, struct conn *conn,
                           enum frame_outcome *outcome)
{
    /* A redaction keeps its frame in the inbox until it is complete. */
    if (conn->internal || conn->redaction != NULL) {
        return false;
    }
    if (conn->state == CONN_NEW) {
        r->counts.connections_refused++;
        conn_close(r, conn, SHUTTING_DOWN);
        *outcome = FRAME_HANDLED;
    } else {
        (void)conn_wait(r, conn, WAIT_CONNECTION);
        *outcome = FRAME_THROTTLED;
    }
    return true;
}

bool replica_is_drained(const struct replica *r)
{
    bool awaits_reads = r->now_ms - r->drain_began_ms < READS_MS_MAX;

    CONNS_EACH (r, conn, after) {
        if (awaits_reads ? has_request_in_progress(conn)
                         : has_write_in_progress(conn)) {
            return false;
        }
    }
    return true;
}

bool replica_is_disconnecting(const struct replica *r)
{
    return r->drain == DRAIN_DISCONNECTING;
}

void drain_disconnect(struct replica *r)
{
    if (r->delivery.active) {
        return;
    }
    r->drain = DRAIN_HOLDING;
    CONNS_EACH (r, conn, after) {
        if (conn->state == CONN_NEW) {
            continue; /* The client may be sending a four-letter command. */
        }
        if (!has_request_in_progress(conn)) {
            resume_notify(r, conn, RESUME_DRAINED);
        }
        conn->lingers |= needs_lingering_close(r, conn);
        conn_close(r, conn, SHUTTING_DOWN);
    }
}
