/* Tests how ensembles react to slow, frozen and full disks. */
#include <criterion/criterion.h>

#include "tests/unit/zab/slow_disk_fixture.h"
#include "zab/zab_internal.h"

static void set_low(unsigned id, bool low)
{
    net_input(&net, id,
              &(struct zab_input){.type = ZAB_IN_DISK_SPACE, .disk_low = low});
}

/* Checks that a write is committed without waiting for any slow disk. */
static void expect_fast_write(void)
{
    unsigned leader = net_leader(&net);
    zxid_t zxid;

    cr_assert_neq(leader, 0);
    zxid = net_propose(&net, leader);
    net_settle(&net);
    cr_assert(net_has_delivered(&net, leader, zxid));
}

Test(zab_health, latency_estimate_includes_the_sync_in_progress)
{
    unsigned id = start(1, 1);
    const struct zab *zab = net.servers[id].zab;

    run(SECOND, 1);
    cr_expect_eq(zab_sync_latency_ms(zab), 0);
    set_sync_time(id, 6);
    run(20, 10);
    cr_expect_eq(zab_sync_latency_ms(zab), 100);
    cr_expect_not(zab_disk_is_slow(zab));
    run(10, 10);
    cr_expect(zab_disk_is_slow(zab));
    run(61 * SECOND, 0);
    cr_expect_eq(zab_sync_latency_ms(zab), 0);
    cr_expect_not(zab_disk_is_slow(zab));
    set_sync_time(id, FROZEN);
    run(2 * SECOND + 1, 1);
    cr_expect_eq(zab_sync_latency_ms(zab), 2000);
    cr_expect(zab_disk_is_slow(zab));
    finish();
}

Test(zab_health, disk_is_declared_hung_sooner_if_another_disk_is_fast)
{
    unsigned follower = start(3, 1) % 3 + 1;
    const struct zab *zab = net.servers[follower].zab;

    set_sync_time(follower, FROZEN);
    run(4 * SECOND, 10);
    cr_expect(zab_disk_hangs(zab));
    set_sync_time(follower, 0);
    run(1, 0);
    cr_expect_not(zab_disk_hangs(zab));
    set_all_sync_times(FROZEN);
    run(9 * SECOND, 10);
    cr_expect_not(zab_disk_hangs(zab));
    run(2 * SECOND, 10);
    cr_expect(zab_disk_hangs(zab));
    finish();
}

/* Makes a server's memory for running ahead run out with the first write. */
static void limit_running_ahead(unsigned id)
{
    net.servers[id].zab->ahead_memory_max = 1;
}

/* Checks that every server delivers a write at once. */
static void expect_fast_write_everywhere(void)
{
    zxid_t zxid = net_propose(&net, net_leader(&net));

    net_settle(&net);
    for (unsigned id = 1; id <= net.count; id++) {
        cr_assert(net_serving(&net, id));
        cr_assert(net_has_delivered(&net, id, zxid));
    }
}

static unsigned count_voters_up(void)
{
    const struct zab *zab = net.servers[net_leader(&net)].zab;

    return (unsigned)__builtin_popcountll(zab_get_voter_status(zab).up);
}

Test(zab_health, one_slow_or_frozen_disk_delays_no_server)
{
    static const uint32_t times[] = {3, 5, 45, SECOND + 5, 8 * SECOND, FROZEN};

    for (unsigned i = 0; i < 6 * 3; i++) {
        start(3, i);
        set_sync_time(1 + i % 3, times[i / 3]);
        for (unsigned second = 0; second < 70; second++) {
            run(SECOND, 25);
            expect_fast_write_everywhere();
        }
        cr_expect_eq(net.reigns_count, 1);
        finish();
    }
}

Test(zab_health, a_voter_with_a_frozen_disk_is_not_counted_as_up)
{
    for (unsigned id = 1; id <= 3; id++) {
        start(3, 1);
        set_sync_time(id, FROZEN);
        run(4 * SECOND, 4 * SECOND);
        cr_expect_eq(count_voters_up(), 2);
        cr_expect(zab_disk_hangs(net.servers[id].zab));
        set_sync_time(id, 0);
        run(1, 0);
        cr_expect_eq(count_voters_up(), 3);
        finish();
    }
}

Test(zab_health, a_frozen_disk_is_noticed_without_writes)
{
    for (unsigned id = 1; id <= 3; id++) {
        unsigned leader = start(3, 1);

        set_sync_time(id, FROZEN);
        run(14 * SECOND, 0);
        cr_expect_eq(count_voters_up(), 2);
        cr_expect(zab_disk_hangs(net.servers[id].zab));
        set_sync_time(id, 0);
        run(SECOND / 5, 0);
        cr_expect_eq(count_voters_up(), 3);
        cr_expect_eq(net_leader(&net), leader);
        finish();
    }
}

Test(zab_health, an_idle_leader_does_not_look_fast_while_all_disks_are_frozen)
{
    unsigned leader = start(3, 1);

    set_sync_time(leader % 3 + 1, FROZEN);
    run(1, 1);
    set_all_sync_times(FROZEN);
    run(3 * SECOND, 0);
    cr_expect_gt(zab_sync_latency_ms(net.servers[leader].zab), 2000);
    finish();
}

Test(zab_health, followers_of_a_stalled_leader_probe_once_per_second)
{
    unsigned leader = start(3, 1), probes = 0;
    const struct zab *follower = net.servers[leader % 3 + 1].zab;

    set_sync_time(leader, FROZEN);
    run(20 * SECOND, 0);
    for (unsigned tick = 0; tick < 10 * SECOND; tick++) {
        uint64_t sampled = follower->health.sampled;

        run(1, 0);
        probes += follower->health.sampled != sampled ? 1 : 0;
    }
    cr_expect(probes >= 5 && probes <= 10, "%u probes", probes);
    finish();
}

Test(zab_health, periodic_probes_do_not_make_a_disk_slow)
{
    unsigned leader = start(3, 1);

    set_all_sync_times(6);
    run(50 * SECOND, 0);
    cr_expect_not(zab_disk_is_slow(net.servers[leader].zab));
    finish();
}

Test(zab_health, a_leader_that_cannot_run_ahead_hands_over_at_once)
{
    unsigned old = start(3, 1);

    limit_running_ahead(old);
    set_sync_time(old, FROZEN);
    run(SECOND * 2 / 5, 1);
    cr_assert_neq(net_leader(&net), old);
    cr_expect_eq(net_marks(&net, ZAB_MARK_SUCCESSOR), 1);
    expect_fast_write();
    finish();
}

Test(zab_health, a_leader_that_cannot_run_ahead_hands_over_without_more_writes)
{
    unsigned old = start(3, 1);
    zxid_t zxid;

    limit_running_ahead(old);
    set_sync_time(old, 2 * SECOND);
    expect_fast_write();
    zxid = net_propose(&net, old);
    run(SECOND * 18 / 10, 0);
    cr_assert_neq(net_leader(&net), old);
    cr_expect(net_has_delivered(&net, net_leader(&net), zxid));
    finish();
}

Test(zab_health, a_slow_leader_that_cannot_run_ahead_hands_over)
{
    unsigned old = start(3, 1);

    limit_running_ahead(old);
    set_sync_time(old, SECOND / 4);
    run(SECOND * 15 / 10, 2);
    cr_assert_neq(net_leader(&net), old);
    expect_fast_write();
    finish();
}

Test(zab_health, occasional_slow_syncs_do_not_move_the_leader)
{
    unsigned leader = start(3, 1);

    for (unsigned i = 0; i < 5; i++) {
        set_sync_time(leader, SECOND * 9 / 10);
        run(10 * SECOND, 10 * SECOND);
        set_sync_time(leader, 0);
        run(SECOND, SECOND);
    }
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, the_leader_stays_if_all_disks_are_slow)
{
    start(3, 1);
    for (uint32_t ticks = 5; ticks <= 8 * SECOND; ticks *= 3) {
        /* The leader's disk is the slowest, but not by much. */
        for (unsigned id = 1; id <= 3; id++) {
            set_sync_time(id, net_role(&net, id) == ZAB_LEADING ? 2 * ticks
                                                                : ticks);
        }
        run(30 * SECOND, 10);
        cr_assert(net_all_serve(&net));
    }
    set_all_sync_times(0);
    run(10 * SECOND, 10);
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, the_leader_stays_if_all_disks_freeze_after_the_acks)
{
    unsigned leader = start(3, 1);

    limit_running_ahead(leader);
    set_sync_time(leader, FROZEN);
    expect_fast_write();
    cr_assert_neq(net_propose(&net, leader), 0);
    net_settle(&net);
    set_all_sync_times(FROZEN);
    run(60 * SECOND, 0);
    cr_assert(net_all_serve(&net));
    set_all_sync_times(0);
    run(5 * SECOND, 0);
    run(5 * SECOND, 10);
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, the_leader_stays_if_its_disk_is_the_last_to_recover)
{
    unsigned leader = start(3, 1);

    set_all_sync_times(FROZEN);
    run(30 * SECOND, 10);
    set_all_sync_times(0);
    set_sync_time(leader, FROZEN);
    run(SECOND, 1);
    set_sync_time(leader, 0);
    run(10 * SECOND, 10);
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, the_leader_continues_if_only_the_other_disks_recover)
{
    unsigned leader = start(3, 1);

    set_all_sync_times(FROZEN);
    cr_assert_neq(net_propose(&net, leader), 0);
    run(30 * SECOND, 0);
    set_all_sync_times(0);
    set_sync_time(leader, FROZEN);
    run(6 * SECOND, 0);
    expect_fast_write_everywhere();
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

/* Runs the ensemble with a write per tick. One server gets the given tick. */
static void run_with_tick(unsigned id, struct zab_input tick, unsigned ticks)
{
    tick.type = ZAB_IN_TICK;
    for (; ticks > 0; ticks--) {
        if (net_leader(&net) != 0) {
            (void)net_propose(&net, net_leader(&net));
        }
        net_input(&net, id, &tick);
        net.servers[id].paused = true;
        net_tick(&net);
        net.servers[id].paused = false;
        net_settle(&net);
    }
}

/* Returns the tick of a server that stops applying transactions now. */
static struct zab_input stop_applying(unsigned id)
{
    expect_fast_write_everywhere();
    return (struct zab_input){.applied = net.servers[id].zab->delivered};
}

Test(zab_health, a_blocked_checkpoint_causes_a_handover_only_if_writes_wait)
{
    unsigned old = start(3, 1);
    struct zab_input tick = {.checkpoint_blocked = true};

    run_with_tick(old, tick, 15 * SECOND);
    cr_expect_eq(net.reigns_count, 1);
    cr_expect_eq(count_voters_up(), 2);
    tick.applied = stop_applying(old).applied;
    run_with_tick(old, tick, SECOND / 2);
    cr_expect_neq(net_leader(&net), old);
    expect_fast_write();
    finish();
}

Test(zab_health, a_leader_that_applies_slowly_hands_over_to_its_only_follower)
{
    unsigned old = start(3, 1), absent = old % 3 + 1;
    struct zab_input tick = stop_applying(old);

    net_crash(&net, absent);
    run_with_tick(old, tick, 9 * SECOND);
    cr_expect_eq(net.reigns_count, 1);
    run_with_tick(old, tick, 20 * SECOND);
    cr_expect_eq(net.reigns_count, 2);
    cr_expect_neq(net_leader(&net), old);
    expect_fast_write();
    finish();
}

Test(zab_health, a_follower_that_applies_slowly_does_not_become_the_leader)
{
    for (unsigned i = 0; i < 4; i++) {
        unsigned old = start(3, 1), slow = (old + i % 2) % 3 + 1;
        struct zab_input tick = stop_applying(slow);

        run_with_tick(slow, tick, 2 * SECOND);
        if (i < 2) {
            net_input(&net, old, &(struct zab_input){.type = ZAB_IN_RESIGN});
        } else {
            net_crash(&net, old);
        }
        run_with_tick(slow, tick, SECOND);
        cr_assert_eq(net.reigns_count, 2);
        cr_expect_neq(net.reigns[1].leader, slow);
        finish();
    }
}

Test(zab_health, a_server_that_is_elected_with_a_backlog_hands_over)
{
    unsigned old = start(3, 1), slow = old % 3 + 1;
    struct zab_input tick = stop_applying(slow);

    run_with_tick(slow, tick, SECOND);
    net_input(&net, old,
              &(struct zab_input){.type = ZAB_IN_RESIGN, .peer_id = slow});
    run_with_tick(slow, tick, SECOND);
    cr_assert_eq(net_leader(&net), slow);
    run_with_tick(slow, tick, 2 * SECOND);
    cr_expect_neq(net_leader(&net), slow);
    finish();
}

static void expect_slow_follower_to_return(bool crashes)
{
    unsigned leader = start(3, 1), slow = leader % 3 + 1;
    struct zab_input tick = stop_applying(slow);

    run_with_tick(slow, tick, 9 * SECOND);
    cr_expect(net_serving(&net, slow));
    cr_expect_eq(zab_client_advice(net.servers[slow].zab), ZAB_ADVICE_MOVE);
    run_with_tick(slow, tick, 2 * SECOND);
    for (unsigned i = 0; i < 30 * SECOND; i++) {
        cr_assert_not(net_serving(&net, slow));
        run_with_tick(slow, tick, 1);
    }
    if (crashes) {
        net_crash(&net, slow % 3 + 1);
    } else {
        set_sync_time(slow % 3 + 1, FROZEN);
    }
    run_with_tick(slow, tick, crashes ? SECOND : 4 * SECOND);
    cr_expect_eq(net.reigns_count, 1);
    expect_fast_write();
    finish();
}

Test(zab_health, a_follower_that_applies_slowly_leaves_until_it_is_needed)
{
    expect_slow_follower_to_return(true);
    expect_slow_follower_to_return(false);
}

/* The followers finish a second before the leader. */
Test(zab_health, a_transaction_that_takes_long_everywhere_changes_no_role)
{
    unsigned leader = start(3, 1);
    struct zab_input tick = stop_applying(leader);

    expect_fast_write_everywhere();
    tick.type = ZAB_IN_TICK;
    for (unsigned i = 0; i < 16 * SECOND; i++) {
        for (unsigned id = 1; id <= 3; id++) {
            net_input(&net, id,
                      id == leader || i < 15 * SECOND
                          ? &tick
                          : &(struct zab_input){.type = ZAB_IN_TICK});
            net_settle(&net);
        }
        cr_assert(net_all_serve(&net));
    }
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, a_leader_with_a_frozen_disk_leaves_if_a_learner_needs_its_log)
{
    unsigned old = start(5, 1), late = old % 5 + 1;

    net_crash(&net, late);
    net.servers[old].zab->config.history_bytes_max = 1;
    run(SECOND, 1);
    set_sync_time(old, FROZEN);
    run(20 * SECOND, 10);
    cr_assert_eq(net_leader(&net), old);
    net_start(&net, late);
    run(3 * SECOND, 10);
    cr_expect(net_serving(&net, late));
    expect_fast_write();
    finish();
}

Test(zab_health, a_pause_of_all_disks_disconnects_no_lagging_follower)
{
    unsigned follower = start(3, 1) % 3 + 1;

    limit_running_ahead(follower);
    set_sync_time(follower, FROZEN);
    run(SECOND / 5, 1);
    set_all_sync_times(FROZEN);
    for (unsigned i = 0; i < 40; i++) {
        run(SECOND, SECOND);
        cr_assert(net_all_serve(&net));
    }
    set_all_sync_times(0);
    set_sync_time(follower, FROZEN);
    run(SECOND / 2, 1);
    cr_assert(net_all_serve(&net));
    finish();
}

Test(zab_health,
     the_leader_stays_if_the_servers_with_faster_disks_are_not_a_quorum)
{
    unsigned leader = start(3, 1);

    net_crash(&net, leader % 3 + 1);
    set_sync_time(leader, FROZEN);
    run(30 * SECOND, 10);
    cr_expect_eq(net_role(&net, leader), ZAB_LEADING);
    cr_expect_eq(net.reigns_count, 1);
    finish();
}

Test(zab_health, a_leader_is_elected_although_all_disks_are_slow)
{
    unsigned old = start(3, 1);

    set_all_sync_times(4 * SECOND);
    run(5 * SECOND, 10);
    net_crash(&net, old);
    run(30 * SECOND, 0);
    cr_expect(net_all_serve(&net));
    finish();
}

Test(zab_health, leadership_transfers_back_off_if_every_leader_becomes_slow)
{
    start(3, 1);
    for (unsigned i = 0; i < 300; i++) {
        for (unsigned id = 1; id <= 3; id++) {
            limit_running_ahead(id);
            set_sync_time(id, net_role(&net, id) == ZAB_LEADING ? 15 : 0);
        }
        run(SECOND, 5);
    }
    /* Without the backoff, there would be a transfer every few seconds. */
    cr_expect_gt(net.reigns_count, 3);
    cr_expect_lt(net.reigns_count, 22);
    finish();
}

Test(zab_health, a_follower_stops_serving_once_it_cannot_run_ahead)
{
    unsigned follower = start(3, 1) % 3 + 1;

    set_sync_time(follower, FROZEN);
    run(20 * SECOND, 10);
    cr_expect(net_serving(&net, follower));
    limit_running_ahead(follower);
    run(SECOND / 2, 1);
    cr_expect_not(net_serving(&net, follower));
    finish();
}

Test(zab_health, an_election_prefers_a_healthy_server)
{
    for (unsigned i = 0; i < 2 * SEEDS; i++) {
        unsigned old = start(5, i), unhealthy = old == 5 ? 4 : 5;

        if (i % 2 == 0) {
            set_low(unhealthy, true);
        } else {
            set_sync_time(unhealthy, 5);
        }
        run(SECOND, 10);
        net_crash(&net, old);
        run(SECOND, 0);
        cr_expect_eq(net.reigns_count, 2);
        cr_expect_neq(net.reigns[1].leader, unhealthy);
        finish();
    }
}

/* Crashes the leader after a proposal that has reached only one follower. */
static zxid_t crash_after_proposal(unsigned leader, unsigned follower)
{
    zxid_t zxid;

    for (unsigned id = 1; id <= net.count; id++) {
        if (id != leader && id != follower) {
            net_hold(&net, leader, id, true);
        }
    }
    zxid = net_propose(&net, leader);
    net_settle(&net);
    net_crash(&net, leader);
    return zxid;
}

Test(zab_health,
     server_with_the_longest_log_but_a_full_disk_is_elected_then_hands_over)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        unsigned old = start(5, seed), low = old % 5 + 1;
        zxid_t zxid;

        set_low(low, true);
        zxid = crash_after_proposal(old, low);
        for (unsigned tick = 0; tick < SECOND; tick++) {
            net_tick(&net);
            while (net_step(&net)) {
                cr_assert_not(zab_can_propose(net.servers[low].zab));
            }
        }
        cr_assert_eq(net.reigns_count, 3);
        cr_expect_eq(net.reigns[1].leader, low);
        cr_expect(net_has_delivered(&net, net_leader(&net), zxid));
        net_finish(&net);
    }
}

Test(zab_health,
     a_server_with_a_frozen_disk_abstains_despite_having_the_longest_log)
{
    unsigned old = start(5, 1), frozen = old % 5 + 1;
    zxid_t zxid;

    expect_fast_write();
    set_sync_time(frozen, FROZEN);
    zxid = crash_after_proposal(old, frozen);
    net_forget_events(&net);
    run(5 * SECOND, 0);
    cr_expect_gt(net_count(&net, NET_SAID, frozen, PEER_NEW_EPOCH), 0);
    /* The server never votes for a candidate with an older history. */
    for (size_t i = 0; i < net.events_count; i++) {
        const struct net_event *event = &net.events[i];

        if (event->what == NET_SAID && event->server == frozen &&
            event->type == PEER_VOTE && event->zxid != 0) {
            cr_expect_eq(event->zxid, zxid);
        }
    }
    expect_fast_write();
    finish();
}

Test(zab_health, a_leader_low_on_disk_hands_over_only_if_a_quorum_has_space)
{
    unsigned old = start(3, 1), other = old % 3 + 1;

    set_low(other, true);
    net_settle(&net);
    set_low(old, true);
    run(10 * SECOND, 10);
    cr_expect_eq(net.reigns_count, 1);
    set_low(other, false);
    run(10 * SECOND, 10);
    cr_expect_eq(net.reigns_count, 2);
    cr_expect_neq(net_leader(&net), old);
    finish();
}

Test(zab_health, slow_disks_do_not_turn_an_epoch_change_into_an_election)
{
    for (uint32_t own_ticks = 0; own_ticks <= 2 * SECOND;
         own_ticks += 2 * SECOND) {
        unsigned leader = start(3, 1);

        set_all_sync_times(2 * SECOND);
        set_sync_time(leader, own_ticks);
        run(5 * SECOND, 5 * SECOND);
        net_raise(&net, leader, 100);
        for (unsigned ticks = 0; ticks < 20 * SECOND; ticks++) {
            run(1, 0);
            cr_assert_eq(net_role(&net, leader), ZAB_LEADING);
        }
        cr_expect_gt(zab_epoch(net.servers[leader].zab), 100);
        finish();
    }
}

/* Here, 12 seconds stand for a batch of three syncs of 4 seconds each. */
Test(zab_health, a_slow_follower_rejoins_while_writes_continue)
{
    unsigned follower = start(3, 1) % 3 + 1;

    net_crash(&net, follower);
    run(SECOND, 10);
    net_start(&net, follower);
    while (net.servers[follower].zab->phase != ZAB_PHASE_SYNCING) {
        if (!net_step(&net)) {
            net_tick(&net);
        }
    }
    set_sync_time(follower, 12 * SECOND);
    for (unsigned ticks = 0; !net_serving(&net, follower); ticks += 10) {
        cr_assert_lt(ticks, 15 * SECOND);
        cr_assert_eq(net.servers[follower].zab->phase, ZAB_PHASE_SYNCING);
        run(10, 10);
    }
    finish();
}

Test(zab_health, a_slow_follower_keeps_serving_during_an_epoch_change)
{
    unsigned leader = start(3, 1), follower = leader % 3 + 1;

    set_sync_time(follower, 12 * SECOND);
    cr_assert_neq(net_propose(&net, leader), 0);
    net_raise(&net, leader, 100);
    for (unsigned ticks = 0; ticks < 13 * SECOND; ticks++) {
        run(1, 0);
        cr_assert(net_serving(&net, follower));
    }
    finish();
}
