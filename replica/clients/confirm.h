/* Confirms to clients that the leader has extended their sessions, which is
 * what a lock holder must know (docs/internals/zab.md#session-confirmations).
 *
 * A client requests a confirmation with a ping that has the xid ZK_XID_CONFIRM.
 * The client's server collects the sessions of such clients and sends them to
 * the leader, one batch at a time. The leader extends the sessions, and replies
 * once a quorum has confirmed its leadership. Any later leader starts after
 * that point, and gives every session a full timeout. None of these steps waits
 * for a disk, a transaction or a queued request. */
#ifndef CORRAL_REPLICA_CLIENTS_CONFIRM_H
#define CORRAL_REPLICA_CLIENTS_CONFIRM_H

#include "replica/clients/conns.h"

struct confirmations {
    /* The confirmations that this server's clients are waiting for, oldest
     * first. The first batch_size entries have been sent to the leader. */
    struct ring waiting;
    size_t batch_size;
    uint64_t batch_number;
    int64_t batch_sent_ms;
    /* On the leader, the replies that are waiting for a PING round. There is at
     * most one reply for each server. */
    struct ring replies;
};

static inline bool confirm_is_pending(const struct confirmations *confirmations)
{
    return confirmations->waiting.count > 0 || confirmations->replies.count > 0;
}

void confirm_init(struct replica *r);
void confirm_deinit(struct replica *r);
/* Handles a ping that has the xid ZK_XID_CONFIRM. */
void confirm_handle_ping(struct replica *r, struct conn *conn);
/* Confirms the session of a connection whose pings the server is not reading,
 * provided that the client has asked for a confirmation before. */
void confirm_stalled_conn(struct replica *r, struct conn *conn);
/* Sends the next batch if it is full or if `tick` is true, and sends the
 * leader's replies that are due. Called at the end of a step. */
void confirm_advance(struct replica *r, bool tick);
/* Handles a CONFIRM message from server_id, which arrived on the link to `via`.
 */
void confirm_on_request(struct replica *r, uint64_t server_id, uint64_t via,
                        const struct peer_msg *msg);
void confirm_on_reply(struct replica *r, const struct peer_msg *msg);
/* Gives up on the batch in flight when a role ends. The waiting confirmations
 * are sent to the next leader. */
void confirm_abandon_batch(struct replica *r);

#endif
