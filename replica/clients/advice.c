/* Advises clients to move to another server while this server cannot serve them
 * well. It is only advice, because a client may know no better server. */
#include "replica/replica_internal.h"

enum zab_advice advice_get(const struct replica *r)
{
    enum zab_advice advice = zab_client_advice(r->zab);

    if (r->drain != DRAIN_NONE || (r->members.removed && !r->service.serving) ||
        (r->role.leading && leader_rejects_clients(r)) || tree_is_corrupt(r)) {
        return ZAB_ADVICE_MOVE;
    }
    return advice == ZAB_ADVICE_STAY && !r->service.serving ? ZAB_ADVICE_UNSURE
                                                            : advice;
}

void advice_notify(struct replica *r, struct conn *conn)
{
    if (r->resume.advice_due_ms != 0 && conn->resumable &&
        conn->output < r->config.output_mark) {
        buf_clear(&r->scratch);
        resume_notice_encode(RESUME_MOVE_ADVISED, 0, &r->scratch);
        packet_send_copy(r, conn, buf_bytes(&r->scratch));
    }
}

static bool awaits_reply(const struct conn *conn)
{
    return !conn_reply_queue_is_empty(conn) || !list_empty(&conn->inbox) ||
           conn->history_in_flight || conn->confirming_ping;
}

void advice_tick(struct replica *r)
{
    if (advice_get(r) != ZAB_ADVICE_MOVE) {
        r->resume.advice_due_ms = 0;
        return;
    }
    if (r->now_ms < r->resume.advice_due_ms) {
        return;
    }
    r->resume.advice_due_ms = r->now_ms + RESUME_ADVICE_INTERVAL_MS;
    /* Any packet may postpone the reply deadline of a client, which could then
     * stay until its session is lost. Send unrequested advice only without a
     * leader, when the server will soon close the connections itself. */
    if (r->service.serving) {
        return;
    }
    CONNS_EACH (r, conn, after) {
        if (!awaits_reply(conn)) {
            advice_notify(r, conn);
        }
    }
}
