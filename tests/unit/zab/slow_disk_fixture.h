/* Runs an ensemble whose disks take a chosen time for each sync. Each file that
 * includes this header has its own ensemble. */
#ifndef CORRAL_TESTS_UNIT_ZAB_SLOW_DISK_FIXTURE_H
#define CORRAL_TESTS_UNIT_ZAB_SLOW_DISK_FIXTURE_H

#include "tests/unit/zab/net_internal.h"

#define SECOND 50U /* in ticks */
#define FROZEN UINT32_MAX
#define SEEDS 8

static struct net net;
/* The duration of each server's syncs, and the age of its current sync. */
static uint32_t sync_ticks[NET_SERVERS_MAX + 1], ages[NET_SERVERS_MAX + 1];

/* Starts an ensemble and returns its leader. */
static inline unsigned start(unsigned voters, uint64_t seed)
{
    net_init(&net, &(struct net_options){.seed = seed, .voters = voters});
    for (unsigned id = 1; id <= net.count; id++) {
        net.servers[id].config.ticks_init_max = 20 * SECOND;
        net.servers[id].config.ticks_disk_max = 10 * SECOND;
        sync_ticks[id] = ages[id] = 0;
    }
    net_start_all(&net);
    net_run_until(&net, net_all_serve, 100);
    return net_leader(&net);
}

static inline void set_sync_time(unsigned id, uint32_t ticks)
{
    sync_ticks[id] = ticks;
    net.servers[id].disk_held = ticks != 0;
}

static inline void set_all_sync_times(uint32_t ticks)
{
    for (unsigned id = 1; id <= net.count; id++) {
        set_sync_time(id, ticks);
    }
}

/* Runs the ensemble, with a write at the given interval unless that is 0. */
static inline void run(unsigned ticks, unsigned write_every)
{
    for (unsigned tick = 0; tick < ticks; tick++) {
        if (write_every != 0 && tick % write_every == 0 &&
            net_leader(&net) != 0) {
            (void)net_propose(&net, net_leader(&net));
        }
        net_run(&net, 1);
        for (unsigned id = 1; id <= net.count; id++) {
            struct net_server *server = &net.servers[id];

            ages[id] = fake_disk_waiting(server->disk) > 0 ? ages[id] + 1 : 0;
            if (server->disk_held && ages[id] >= sync_ticks[id]) {
                ages[id] = 0;
                server->disk_held = false;
                net_settle(&net);
                server->disk_held = true;
            }
        }
    }
}

static inline void finish(void)
{
    set_all_sync_times(0);
    net_run_until(&net, net_all_equal, 5 * SECOND);
    net_finish(&net);
}

#endif
