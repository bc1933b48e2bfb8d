/* Lets the disk thread acknowledge log appends to the leader while the loop
 * sleeps, because waking the loop takes longer than sending the ACK. The loop
 * lends the leader link's socket to the disk thread, and reclaims it before
 * writing to it or closing it. */
#include <sys/socket.h>

#include "base/check.h"
#include "base/clock.h"
#include "server/peers/peers_internal.h"

/* Returns the leader link if an ACK can be written directly to its socket, or
 * NULL if it is down, uses TLS or has pending output. */
static struct peer_conn *idle_leader_link(const struct net_peer *net)
{
    for (size_t i = 0; i < net->members_count; i++) {
        struct peer_conn *conn = net->members[i].links[PEER_LINK_LEADER];

        if (conn != NULL && conn->stage == PEER_UP && !conn->send_blocked &&
            conn->stream.tls == NULL &&
            evbuffer_get_length(conn->output) == 0) {
            return conn;
        }
    }
    return NULL;
}

void peer_early_ack_reclaim_link(struct peer_conn *conn)
{
    struct peer_early_ack *early = &conn->net->early_ack;

    if (early->lent != conn) {
        return;
    }
    CHECK(pthread_mutex_lock(&early->mutex) == 0);
    early->lent = NULL;
    CHECK(pthread_mutex_unlock(&early->mutex) == 0);
    if (early->sent > 0) {
        conn->sent_ms = clock_monotonic_ms();
        conn->net->members[conn->member].bytes_out += early->sent;
    }
    if (early->rest > 0) {
        (void)evbuffer_prepend(
            conn->output, early->bytes.data + early->bytes.len - early->rest,
            early->rest);
    }
    early->sent = 0;
    early->rest = 0;
}

bool net_peer_lend_leader_link(struct net_peer *net, const struct peer_msg *ack)
{
    struct peer_conn *conn;

    if (net == NULL) {
        return false;
    }
    if (net->early_ack.lent != NULL) {
        peer_early_ack_reclaim_link(net->early_ack.lent);
    }
    conn = idle_leader_link(net);
    if (conn == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&net->early_ack.mutex) == 0);
    net->early_ack.lent = conn;
    net->early_ack.ack = *ack;
    CHECK(pthread_mutex_unlock(&net->early_ack.mutex) == 0);
    return true;
}

static bool send_ack(struct peer_early_ack *early, zxid_t zxid)
{
    struct buf *bytes = &early->bytes;
    ssize_t n;

    if (early->lent == NULL || early->rest > 0) {
        return false;
    }
    early->ack.zxid = zxid;
    buf_clear(bytes);
    peer_msg_encode_head(&early->ack, bytes);
    n = send(early->lent->stream.fd, bytes->data, bytes->len,
             MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n <= 0) {
        early->ack.zxid = 0;
        return false;
    }
    early->sent += (size_t)n;
    early->rest = bytes->len - (size_t)n;
    return early->rest == 0;
}

bool net_peer_ack(struct net_peer *net, zxid_t zxid)
{
    bool sent;

    CHECK(pthread_mutex_lock(&net->early_ack.mutex) == 0);
    sent = send_ack(&net->early_ack, zxid);
    CHECK(pthread_mutex_unlock(&net->early_ack.mutex) == 0);
    return sent;
}

bool peer_early_ack_sent(struct net_peer *net, const struct peer_msg *msg)
{
    struct peer_early_ack *early = &net->early_ack;
    bool sent;

    if (early->lent == NULL || msg->type != early->ack.type) {
        return false;
    }
    CHECK(pthread_mutex_lock(&early->mutex) == 0);
    sent = early->rest == 0 && early->ack.zxid == msg->zxid &&
           early->ack.epoch == msg->epoch;
    CHECK(pthread_mutex_unlock(&early->mutex) == 0);
    return sent;
}
