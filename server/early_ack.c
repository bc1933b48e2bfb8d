/* Decides whether the event loop must be woken when appends become durable. */
#include "server/early_ack.h"

#include "replica/replica.h"
#include "server/disk.h"
#include "server/peers/peers.h"

static bool leave(void *arg, zxid_t zxid)
{
    (void)arg;
    (void)zxid;
    return true;
}

static bool acknowledge(void *peers, zxid_t zxid)
{
    return net_peer_ack(peers, zxid);
}

bool asleep_begin(struct disk *disk, const struct replica *replica,
                  struct net_peer *peers)
{
    struct peer_msg ack;

    if (replica_appends_may_wait(replica)) {
        return disk_may_sleep(disk, leave, NULL);
    }
    if (disk_queued(disk) > 0 && replica_only_acks_appends(replica, &ack) &&
        net_peer_lend(peers, &ack)) {
        return disk_may_sleep(disk, acknowledge, peers);
    }
    return disk_may_sleep(disk, NULL, NULL);
}
