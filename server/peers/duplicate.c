/* Chooses between two connections of the same kind from the same member.
 *
 * Usually, the member has lost the first connection and we have not noticed
 * yet. However, two servers may share an id, or an attacker may impersonate the
 * member, so a hello alone must not displace a working link. The second
 * connection therefore waits until the first fails or misses its keepalives. If
 * the first receives data in the meantime, the second is refused. */
#include "base/clock.h"
#include "server/peers/peers_internal.h"

/* Data received at least this long after the duplicate arrived proves that the
 * first link is alive. */
#define PROOF_AFTER_MS 100

static struct peer_conn *find_working_link(const struct peer_conn *duplicate)
{
    struct peer_conn *first =
        duplicate->net->members[duplicate->member].links[duplicate->link];

    if (first == NULL || first->stage != PEER_UP || first->send_blocked) {
        return NULL;
    }
    return first;
}

bool peer_park_if_duplicate(struct peer_conn *conn)
{
    struct peer_conn *first = find_working_link(conn);
    struct peer_conn *other =
        conn->net->members[conn->member].duplicates[conn->link];
    int64_t since_ms = clock_monotonic_ms();

    if (first != NULL && first->reads) {
        /* Read from the existing link first, because the peer may have closed
         * it without our noticing yet. */
        peer_link_read(first);
        first = find_working_link(conn);
    }
    if (other != NULL) {
        /* Keep the start time of the earliest of the repeated attempts. */
        since_ms = other->since_ms;
        peer_link_fail(
            other, "replaced by a newer connection with the same server ID");
    }
    if (first == NULL) {
        return false;
    }
    peer_link_set_events(conn, false, false);
    peer_link_set_stage(conn, PEER_DUPLICATE);
    conn->since_ms = since_ms;
    return true;
}

void peer_resolve_duplicate(struct peer_conn *duplicate, int64_t now_ms,
                            int64_t late_ms)
{
    struct peer_conn *first = find_working_link(duplicate);

    duplicate->since_ms =
        peer_postpone_time(duplicate->since_ms, late_ms, now_ms);
    if (first != NULL && now_ms - duplicate->since_ms < PEER_DUPLICATE_MS) {
        return;
    }
    if (first != NULL && first->reads &&
        first->received_ms - duplicate->since_ms >= PROOF_AFTER_MS) {
        peer_hello_refuse(duplicate,
                          "another server with this ID is already connected");
    } else {
        peer_hello_accept(duplicate);
    }
}
