/* Decides whether the event loop must be woken when appends become durable. */
#include "server/early_ack.h"

#include "replica/replica.h"
#include "server/disk.h"
#include "server/peers/peers.h"

static bool defer_append_result(void *arg, zxid_t zxid)
{
    (void)arg;
    (void)zxid;
    return true;
}

static bool send_early_ack(void *peers, zxid_t zxid)
{
    return net_peer_ack(peers, zxid);
}

bool early_ack_prepare_sleep(struct disk *disk, const struct replica *replica,
                             struct net_peer *peers)
{
    struct peer_msg ack;

    if (replica_can_defer_append_results(replica)) {
        return disk_prepare_loop_sleep(disk, defer_append_result, NULL);
    }
    if (disk_queued(disk) > 0 && replica_append_needs_only_ack(replica, &ack) &&
        net_peer_lend_leader_link(peers, &ack)) {
        return disk_prepare_loop_sleep(disk, send_early_ack, peers);
    }
    return disk_prepare_loop_sleep(disk, NULL, NULL);
}
