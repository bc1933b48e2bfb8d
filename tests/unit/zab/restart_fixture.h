/* The ensemble and helper functions that the tests of the restart wait share.
 */
#ifndef CORRAL_TESTS_UNIT_ZAB_RESTART_FIXTURE_H
#define CORRAL_TESTS_UNIT_ZAB_RESTART_FIXTURE_H

#include <criterion/criterion.h>

#include "tests/unit/zab/net_internal.h"
#include "zab/zab_internal.h"

#define WAIT 500U
/* More ticks than an election needs, and far fewer than WAIT. */
#define ELECTION 100U

static struct net net;
static unsigned leader, follower, third; /* The roles after begin(). */

static inline void start_ensemble(struct net *on,
                                  const struct net_options *options,
                                  const uint32_t *weights,
                                  const uint32_t *groups)
{
    net_init(on, options);
    for (unsigned i = 0; i < options->voters; i++) {
        on->members[i].weight = weights != NULL ? weights[i] : 1;
        on->members[i].group = groups != NULL ? groups[i] : 0;
    }
    net_start_all(on);
    net_run_until(on, net_all_serve, ELECTION);
    cr_assert_neq(net_propose(on, net_leader(on)), 0);
    net_run(on, 2);
}

static inline void begin_with(struct net_options options)
{
    start_ensemble(&net, &options, NULL, NULL);
    leader = net_leader(&net);
    follower = leader % options.voters + 1;
    third = follower % options.voters + 1;
}

static inline void begin(unsigned voters)
{
    begin_with(
        (struct net_options){.voters = voters, .ticks_restart_wait = WAIT});
}

/* Returns a stopped server's disk to its state after begin(). The old disk
 * comes from a second ensemble that repeats the same steps. */
static inline void revert_disk(unsigned id)
{
    static struct net twin;
    struct fake_disk *newer = net.servers[id].disk;

    start_ensemble(&twin, &net.options, NULL, NULL);
    net_crash(&twin, id);
    net.servers[id].disk = twin.servers[id].disk;
    net.servers[id].promised = twin.servers[id].promised;
    twin.servers[id].disk = newer;
    net_finish(&twin);
}

static inline void stop(unsigned id)
{
    net_crash(&net, id);
    net_settle(&net);
}

static inline void stop_all(void)
{
    for (unsigned id = 1; id <= net.count; id++) {
        if (net.servers[id].zab != NULL) {
            net_crash(&net, id);
        }
    }
}

static inline void write_value(void)
{
    size_t before = net.order_count;

    net_run_until(&net, net_all_equal, ELECTION);
    cr_assert_neq(net_propose(&net, net_leader(&net)), 0);
    net_settle(&net);
    cr_assert_eq(net.order_count, before + 1);
}

static inline struct wait_reason reason_of(unsigned id)
{
    struct wait_reason reason;

    zab_get_wait_reason(net.servers[id].zab, &reason);
    return reason;
}

/* Checks that a server still waits shortly before the wait would expire. */
static inline void expect_wait(unsigned id)
{
    for (unsigned i = 0; i < WAIT - ELECTION; i++) {
        net_run(&net, 1);
        cr_assert_not(net_serving(&net, id));
    }
    cr_assert_eq(reason_of(id).code, WAIT_CODE_RESTART_WAIT);
}

/* Checks that the ensemble recovers with all data once all servers are back. */
static inline void finish(void)
{
    net_join_all(&net);
    net_start_all(&net);
    write_value();
    net_finish(&net);
}

/* Leaves the third voter running without a write that the other two have, and
 * then stops those two. */
static inline void commit_without_third(void)
{
    net_isolate(&net, third);
    net_run(&net, 2);
    cr_assert_neq(net_propose(&net, leader), 0);
    net_settle(&net);
    stop(leader);
    stop(follower);
}

#endif
