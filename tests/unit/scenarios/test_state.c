/* Tests of historical bugs 46 to 70: sessions, ephemerals, watches, and state
 * that differs between servers. */
#include <criterion/criterion.h>

#include "tests/sim/sim_internal.h"
#include "tests/unit/scenarios/scenario.h"

/* 46, ZOOKEEPER-2355: a follower crashes while a session is being closed, and
 * keeps the session's ephemeral znode forever. */
Test(scenario_46, a_crash_in_the_close_of_a_session_leaves_no_ephemeral)
{
    for (unsigned after = 0; after < 60; after += 2) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned leader = sim_leader(sim);
        unsigned dies = scenario_other_server(sim, leader, 0);

        scenario_connect(sim, 0, scenario_other_server(sim, leader, dies));
        scenario_request(sim, 0, "create -e /e x", "create /e\n");
        scenario_send(sim, 0, "close");
        scenario_run_steps(sim, after);
        sim_crash(sim, dies);
        scenario_run_ms(sim, 10);
        sim_restart(sim, dies);
        scenario_wait_serving(sim, dies);
        scenario_connect(sim, 1, dies);
        scenario_request(sim, 1, "sync /\nexists /e",
                         "sync /\nexists /e: no node\n");
        scenario_finish(sim);
    }
}

/* 48 and 49, ZOOKEEPER-2926, -1208: a session creates ephemeral znodes while it
 * is being closed. */
Test(scenario_48_and_49, a_closing_session_leaves_no_ephemeral)
{
    for (unsigned after = 0; after < 30; after++) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned leader = sim_leader(sim);

        scenario_connect(sim, 0, scenario_other_server(sim, leader, 0));
        scenario_send(sim, 0, "create -e /e1 x\ncreate -e /e2 x\nclose");
        scenario_run_steps(sim, after);
        scenario_connect(sim, 1, leader);
        scenario_run_ms(sim, 50);
        scenario_request(sim, 1, "sync /\nls /",
                         "sync /\ngetChildren / zookeeper\n");
        scenario_finish(sim);
    }
}

/* 50, ZOOKEEPER-417: a slow server forwards a request after the client has
 * moved to another server, and the request is executed. */
Test(scenario_50, late_request_from_an_old_connection_is_not_executed)
{
    for (unsigned after = 0; after < 12; after++) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned leader = sim_leader(sim);
        unsigned slow = scenario_other_server(sim, leader, 0);
        unsigned next = scenario_other_server(sim, leader, slow);

        scenario_connect(sim, 0, slow);
        scenario_request(sim, 0, "create /a x", "create /a\n");
        scenario_send(sim, 0, "set /a old");
        scenario_run_steps(sim, after);
        sim_pause(sim, slow, 3 * SIM_SECOND);
        scenario_connect(sim, 0, next);
        scenario_request(sim, 0, "delete /a", "delete /a\n");
        scenario_request(sim, 0, "create /a new", "create /a\n");
        scenario_run_ms(sim, 4000);
        scenario_request(sim, 0, "sync /\nget /a",
                         "sync /\ngetData /a 'new' v0\n");
        scenario_finish(sim);
    }
}

/* 50, ZOOKEEPER-710: after a reconnect, every request fails with "session
 * moved". */
Test(scenario_50, session_can_move_between_servers_repeatedly)
{
    struct sim *sim = scenario_start(3, 1, 1);
    char path[32], answer[48];

    for (unsigned i = 0; i < 20; i++) {
        scenario_connect(sim, 0, 1 + i % 4);
        (void)snprintf(path, sizeof(path), "create /n%u x", i);
        (void)snprintf(answer, sizeof(answer), "create /n%u\n", i);
        scenario_request(sim, 0, path, answer);
    }
    scenario_finish(sim);
}

/* 52, ZOOKEEPER-1412: a watch must fire exactly once for a change that occurred
 * while its client was moving to another server. */
Test(scenario_52, watch_fires_for_a_change_made_during_a_reconnect)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned leader = sim_leader(sim);
    unsigned old = scenario_other_server(sim, leader, 0);

    scenario_connect(sim, 1, leader);
    scenario_request(sim, 1, "create /w x", "create /w\n");
    scenario_connect(sim, 0, old);
    scenario_request(sim, 0, "sync /\nget /w w", "sync /\ngetData /w 'x' v0\n");
    sim_crash(sim, old);
    scenario_request(sim, 1, "set /w y", "setData /w v1\n");
    scenario_connect(sim, 0, leader);
    scenario_run_ms(sim, 50);
    scenario_request(sim, 0, "get /w", "event changed /w\ngetData /w 'y' v1\n");
    scenario_finish(sim);
}

/* 53, ZOOKEEPER-3306 and -4846: the counts of ACLs, sessions and children must
 * be rebuilt from a received snapshot. The digests and later deletions verify
 * this. */
Test(scenario_53, snapshot_restores_sequence_numbers_and_ephemeral_owners)
{
    unsigned leader, late;
    struct sim *sim = scenario_start_small(2, &leader, &late);

    scenario_request(sim, 0, "create -e /e x", "create /e\n");
    scenario_create_znodes(sim, 0, "/n", 20);
    scenario_request(sim, 0, "create -s /s- x", "create /s- /s-0000000021\n");
    sim_crash(sim, late);
    sim_wipe(sim, late);
    sim_restart(sim, late);
    scenario_wait_serving(sim, late);
    scenario_expect_same_txns(sim, late, leader);
    scenario_connect(sim, 1, late);
    scenario_request(sim, 1, "delete /n1", "delete /n1\n");
    scenario_request(sim, 1, "create -s /s- x", "create /s- /s-0000000022\n");
    scenario_send(sim, 0, "close");
    scenario_run_ms(sim, 50);
    scenario_request(sim, 1, "sync /\nexists /e",
                     "sync /\nexists /e: no node\n");
    scenario_expect_same_txns(sim, late, leader);
    scenario_finish(sim);
}

/* 60, etcd 20418 and raft 397: a leader that was frozen replies to a sync based
 * on an earlier quorum confirmation. */
Test(scenario_60, resumed_old_leader_returns_no_stale_read_after_sync)
{
    for (unsigned early = 0; early < 6; early++) {
        struct sim *sim = scenario_start(3, 0, 2);
        unsigned old = sim_leader(sim), leader;

        scenario_connect(sim, 0, old);
        scenario_request(sim, 0, "create /a x", "create /a\n");
        scenario_send(sim, 0, "sync /\nget /a");
        scenario_run_steps(sim, early);
        sim_pause(sim, old, 5 * SIM_SECOND);
        leader = scenario_wait_other_leader(sim, old);
        scenario_connect(sim, 1, leader);
        scenario_request(sim, 1, "set /a y", "setData /a v1\n");
        /* The checkers compare each sync reply with the writes that had been
         * acknowledged when the sync was sent. */
        scenario_run_ms(sim, 6000);
        scenario_finish(sim);
    }
}

/* 61, etcd 15271: a lagging server must not return older state than the client
 * has already seen. */
Test(scenario_61, client_never_reads_older_state_from_a_lagging_server)
{
    struct sim *sim = scenario_start(3, 0, 2);
    unsigned leader = sim_leader(sim);
    unsigned behind = scenario_other_server(sim, leader, 0);

    scenario_connect(sim, 0, leader);
    sim_cut_one_way(sim, leader, behind);
    scenario_create_znodes(sim, 0, "/n", 10);
    client_connect_to(sim_clients(sim), 0, behind);
    scenario_run_ms(sim, 300);
    sim_heal_all(sim);
    scenario_run_ms(sim, 1500);
    scenario_connect(sim, 0, behind);
    scenario_expect_znodes(sim, 0, "/n", 10);
    scenario_finish(sim);
}

/* 68, CH 114401: a session request is lost when the leader fails, and the
 * client waits for its whole timeout. */
Test(scenario_68,
     client_connects_promptly_if_the_leader_crashes_during_its_handshake)
{
    for (unsigned after = 0; after < 40; after += 2) {
        struct sim *sim = scenario_start(3, 0, 1);
        unsigned old = sim_leader(sim);
        uint64_t began = sim_now_us(sim);

        client_connect_to(sim_clients(sim), 0,
                          scenario_other_server(sim, old, 0));
        scenario_run_steps(sim, after);
        sim_crash(sim, old);
        (void)scenario_wait_other_leader(sim, old);
        scenario_connect(sim, 0, scenario_other_server(sim, old, 0));
        cr_expect_lt(sim_now_us(sim) - began, 4 * SIM_SECOND);
        scenario_finish(sim);
    }
}

/* 68, CH 121361: the leader expires a session that only reads from a
 * follower. */
Test(scenario_68, local_reads_keep_a_session_alive)
{
    struct sim_options options;
    struct sim *sim;

    scenario_options(&options, 3, 1, 1);
    options.session_timeout_ms = 1000;
    sim = scenario_start_with(&options);
    scenario_connect(sim, 0, 4);
    scenario_request(sim, 0, "create -e /e x", "create /e\n");
    for (unsigned i = 0; i < 40; i++) {
        scenario_run_ms(sim, 300);
        scenario_request(sim, 0, "get /e", "getData /e 'x' v0\n");
    }
    scenario_finish(sim);
}

/* A new leader restarts the timeout of every session. */
Test(scenario_68, leader_change_does_not_expire_sessions)
{
    struct sim_options options;
    struct sim *sim;
    unsigned old;

    scenario_options(&options, 3, 0, 1);
    options.session_timeout_ms = 2000;
    sim = scenario_start_with(&options);
    old = sim_leader(sim);
    scenario_connect(sim, 0, scenario_other_server(sim, old, 0));
    scenario_request(sim, 0, "create -e /e x", "create /e\n");
    scenario_run_ms(sim, 1500);
    sim_crash(sim, old);
    (void)scenario_wait_other_leader(sim, old);
    scenario_run_ms(sim, 300);
    scenario_request(sim, 0, "sync /\nget /e", "sync /\ngetData /e 'x' v0\n");
    scenario_finish(sim);
}

/* 69, NuRaft e88e97d: late chunk acknowledgements crash the leader, and
 * snapshot installation restarts endlessly. */
Test(scenario_69, repeatedly_interrupted_snapshot_transfer_completes)
{
    unsigned leader, late;
    struct sim *sim = scenario_start_small(1, &leader, &late);

    scenario_create_znodes(sim, 0, "/n", 40);
    sim_crash(sim, late);
    sim_wipe(sim, late);
    sim_restart(sim, late);
    for (unsigned i = 0; i < 10; i++) {
        scenario_wait_phase(sim, late, "syncing");
        scenario_run_steps(sim, 2 * i);
        sim_cut(sim, leader, late);
        scenario_run_ms(sim, 1000);
        sim_join(sim, leader, late);
        if (sim_serving(sim, late)) {
            break;
        }
    }
    cr_expect_eq(sim_leader(sim), leader);
    scenario_wait_serving(sim, late);
    scenario_expect_same_txns(sim, late, leader);
    scenario_finish(sim);
}

/* Tests the simulated network. A server that is not reading from a closed
 * connection must learn of the close when it sends data. */
Test(network, sending_on_a_closed_connection_causes_a_reset)
{
    struct sim *sim = scenario_start(1, 0, 1);
    struct wire *wire;
    uint64_t conn_id;

    scenario_connect(sim, 0, 1);
    wire = wire_any(sim, 0);
    conn_id = wire->stamp;
    wire->paused = true;
    sim_hang_up(sim, conn_id);
    scenario_run_ms(sim, 100);
    cr_assert_not_null(wire_find(sim, conn_id));
    sim_conn_send_effect(
        sim, &(struct replica_effect){.conn_id = conn_id,
                                      .frame = SLICE_LITERAL("data")});
    scenario_run_ms(sim, 100);
    cr_assert_null(wire_find(sim, conn_id));
    scenario_stop(sim);
}
