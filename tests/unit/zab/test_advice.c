/* Tests when servers advise their clients to move to another server. */
#include <criterion/criterion.h>

#include "tests/unit/zab/slow_disk_fixture.h"
#include "zab/zab_internal.h"

static enum zab_advice advice(unsigned id)
{
    return zab_client_advice(net.servers[id].zab);
}

static unsigned count_advice(enum zab_advice wanted)
{
    unsigned count = 0;

    for (unsigned id = 1; id <= net.count; id++) {
        count += net.servers[id].zab != NULL && !net.servers[id].paused &&
                 advice(id) == wanted;
    }
    return count;
}

static void run_without_moves(unsigned ticks, unsigned write_every)
{
    for (unsigned tick = 0; tick < ticks; tick++) {
        run(1, write_every != 0 && tick % write_every == 0);
        cr_assert_eq(count_advice(ZAB_ADVICE_MOVE), 0, "tick %u", tick);
    }
}

static void expect_move_only_from(unsigned id)
{
    cr_assert_eq(advice(id), ZAB_ADVICE_MOVE);
    cr_assert_eq(count_advice(ZAB_ADVICE_STAY), net.count - 1);
}

static void finish_with_all_staying(void)
{
    set_all_sync_times(0);
    run(3 * SECOND, 10);
    cr_expect_eq(count_advice(ZAB_ADVICE_STAY), net.count);
    finish();
}

static void hold_all_messages(unsigned id, bool hold)
{
    for (unsigned peer = 1; peer <= net.count; peer++) {
        net_hold(&net, id, peer, hold);
        net_hold(&net, peer, id, hold);
    }
}

Test(zab_advice, a_leader_follower_or_observer_that_is_cut_off_advises_a_move)
{
    for (unsigned id = 1; id <= 4; id++) {
        net_init(&net,
                 &(struct net_options){.seed = 1, .voters = 3, .observers = 1});
        net_start_all(&net);
        net_run_until(&net, net_all_serve, 100);
        hold_all_messages(id, true);
        run_without_moves(net.servers[id].config.ticks_leader_timeout, 0);
        cr_expect_eq(advice(id), ZAB_ADVICE_UNSURE);
        run(SECOND * 3 / 5, 0);
        for (unsigned tick = 0; tick < 5 * SECOND; tick++) {
            expect_move_only_from(id);
            run(1, 0);
        }
        hold_all_messages(id, false);
        finish_with_all_staying();
    }
}

Test(zab_advice, an_election_causes_no_move_with_fast_or_slow_disks)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        unsigned old = start(seed % 2 == 0 ? 3 : 5, seed);

        set_all_sync_times(seed < SEEDS / 2 ? 0 : 4 * SECOND);
        run_without_moves(SECOND, 10);
        net.servers[old].paused = true;
        run_without_moves(30 * SECOND, 0);
        cr_expect_eq(count_advice(ZAB_ADVICE_STAY), net.count - 1);
        net.servers[old].paused = false;
        finish_with_all_staying();
    }
}

Test(zab_advice, a_follower_with_a_frozen_disk_advises_a_move)
{
    unsigned follower = start(3, 1) % 3 + 1;

    set_sync_time(follower, FROZEN);
    run_without_moves(SECOND, SECOND);
    run(SECOND / 5, 0);
    for (unsigned tick = 0; tick < 15 * SECOND; tick++) {
        expect_move_only_from(follower);
        run(1, 0);
    }
    finish_with_all_staying();
}

Test(zab_advice, a_leader_with_a_bad_disk_advises_a_move)
{
    for (unsigned frozen = 0; frozen < 2; frozen++) {
        unsigned leader = start(3, 1);

        set_sync_time(leader, frozen ? FROZEN : SECOND / 2);
        run_without_moves(SECOND, 1);
        run(SECOND + SECOND / 5, 1);
        cr_assert_eq(net_leader(&net), leader);
        expect_move_only_from(leader);
        finish_with_all_staying();
    }
}

/* Only one follower is still syncing when all disks become slow, so the other
 * disks are idle and look fast. That follower is also the last to recover. */
Test(zab_advice, slow_syncs_on_all_servers_cause_no_move)
{
    for (unsigned offset = 0; offset < 10; offset++) {
        unsigned follower = start(3, 1) % 3 + 1;

        run(offset, 0);
        set_sync_time(follower, 4 * SECOND);
        run(1, 1);
        set_all_sync_times(4 * SECOND);
        run_without_moves(5 * SECOND, 0);
        run_without_moves(10 * SECOND, 10);
        set_all_sync_times(0);
        set_sync_time(follower, FROZEN);
        run_without_moves(SECOND * 4 / 5, 1);
        finish_with_all_staying();
    }
}

Test(zab_advice, a_server_that_is_slow_to_join_advises_a_move)
{
    unsigned follower = start(3, 1) % 3 + 1;

    net_crash(&net, follower);
    net_raise(&net, net_leader(&net), 100);
    run(SECOND, 10);
    net_start(&net, follower);
    while (net.servers[follower].zab->phase != ZAB_PHASE_PROMISING) {
        if (!net_step(&net)) {
            net_tick(&net);
        }
    }
    set_sync_time(follower, FROZEN);
    run_without_moves(SECOND, 0);
    run(3, 0);
    cr_assert_not(health_disk_lags(net.servers[follower].zab));
    expect_move_only_from(follower);
    finish_with_all_staying();
}
