/* Tests role changes and their effect on connected clients. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/epoch_table.h"
#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin(void)
{
    peers_init(&peers, 1, 3, 0);
}

static void end(void)
{
    peers_finish(&peers);
}

/* Returns the expiry deadline of the first session, or 0 if it has none. */
static int64_t deadline(void)
{
    struct inspect_session session;
    uint64_t cursor = 0;

    cr_assert(inspect_session_next(rig->replica, &cursor, &session));
    return session.deadline_ms;
}

TestSuite(replica_role, .init = begin, .fini = end);

Test(replica_role, a_leader_serves_clients)
{
    peers_lead(&peers);
    cr_assert_eq(rig_view(rig).role, ZAB_LEADING);
    rig_expect_log(rig, "leading epoch=2");
    rig_connect(rig);
    peers_expect(&peers, "");
}

Test(replica_role, a_follower_serves_clients)
{
    peers_follow(&peers, 2);
    cr_assert_eq(rig_view(rig).role, ZAB_FOLLOWING);
    rig_expect_log(rig, "following leader=2 epoch=2");
    peers_connect(&peers, 1);
    cr_assert_eq(rig_view(rig).sessions, 1);
}

Test(replica_role, an_observer_serves_clients)
{
    peers_finish(&peers);
    peers_init(&peers, 4, 3, 1);
    peers_follow(&peers, 2);
    cr_assert_eq(rig_view(rig).role, ZAB_OBSERVING);
    rig_expect_log(rig, "observing leader=2 epoch=2");
}

/* Connections stay open during the change of leader, whereas ZooKeeper closes
 * them all. See docs/internals/decisions.md#change-of-leader. */
Test(replica_role,
     follower_reports_its_sessions_to_a_new_leader_before_any_request)
{
    struct test_client *one, *two;

    peers_follow(&peers, 2);
    one = peers_connect(&peers, 1);
    two = peers_connect(&peers, 2);
    peers_lose_leader(&peers);
    rig_send(rig, two, request_create("/a", "", ZK_PERSISTENT));
    rig_expect(two, "");
    peers_expect(&peers, "");
    peers_gain_leader(&peers, 3);
    cr_assert_not(one->closed);
    cr_assert_not(two->closed);
    peers_expect(&peers, "3 reclaim bytes=40 (0x100000000000001 0 10000)"
                         " (0x100000000000002 1 10000)\n"
                         "3 request session=0x100000000000002 attachment=1"
                         " request=2 bytes=49\n");
    peers_pass(&peers, 100);
    peers_expect(&peers, "3 status\n");
}

Test(replica_role, a_reelected_leader_is_treated_as_a_new_leader)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    peers_change_leader(&peers, 2);
    cr_assert_not(client->closed);
    peers_expect(&peers, "2 reclaim bytes=20 (0x100000000000001 0 10000)\n");
}

/* The replica notices the change only after the new role has begun. */
Test(replica_role, a_leader_change_is_deferred_while_the_state_is_frozen)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    inspect_freeze_state(rig->replica); /* defers the role change */
    peers_cut(&peers, 2);
    peers.epoch++;
    for (int i = 0; i < 100 && !peers.peer[2].synced; i++) {
        peers_pass(&peers, 20);
        peers_vote(&peers);
    }
    cr_assert(peers.peer[2].synced);
    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    peers_expect(&peers, "");
    inspect_unfreeze_state(rig->replica);
    rig_settle(rig);
    cr_assert_not(client->closed);
    peers_expect(&peers, "2 reclaim bytes=20 (0x100000000000001 0 10000)\n"
                         "2 request session=0x100000000000001 attachment=0"
                         " request=1 bytes=49\n");
}

Test(replica_role, leader_loss_closes_only_connections_in_a_handshake)
{
    struct test_client *idle, *writes, *syncs, *opens;

    peers_follow(&peers, 2);
    idle = peers_connect(&peers, 1);
    writes = peers_connect(&peers, 2);
    syncs = peers_connect(&peers, 3);
    opens = rig_open(rig);
    rig_handshake(rig, opens);
    rig_send(rig, writes, request_create("/a", "", ZK_PERSISTENT));
    rig_send(rig, syncs, request_path(ZK_OP_SYNC, "/"));
    peers_lose_leader(&peers);
    cr_assert_not(idle->closed);
    cr_assert_not(writes->closed);
    cr_assert_not(syncs->closed);
    cr_assert_str_eq(opens->why, "lost the leader during the handshake");
    cr_assert_eq(rig_view(rig).outstanding, 2);
    peers_forget(&peers);
    peers_gain_leader(&peers, 3);
    peers_expect(&peers, "3 reclaim bytes=60 (0x100000000000001 0 10000)"
                         " (0x100000000000002 1 10000)"
                         " (0x100000000000003 2 10000)\n"
                         "3 sync-request session=0x100000000000002"
                         " attachment=1 request=6\n");
}

Test(replica_role, a_reply_to_an_old_request_id_is_ignored)
{
    struct test_client *client;
    uint64_t asked;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    asked = peers.asked;
    peers_change_leader(&peers, 3);
    peers_sync_reply(&peers, peers.asked, rig_view(rig).zxid);
    rig_settle(rig);
    peers_refuse(&peers, asked, ZK_NODE_EXISTS, rig_view(rig).zxid);
    rig_settle(rig);
    rig_expect(client, "");
    cr_assert_eq(rig_view(rig).role, ZAB_FOLLOWING);
}

Test(replica_role, without_a_leader_handshakes_are_held_for_a_second)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    peers_lose_leader(&peers);
    client = rig_open(rig);
    rig_handshake(rig, client);
    peers_pass(&peers, 900);
    cr_assert_not(client->closed);
    peers_pass(&peers, 300);
    cr_assert(client->closed);
    rig_expect(client, ""); /* clients then try the next server */
    client = rig_open(rig);
    rig_handshake(rig, client);
    peers_gain_leader(&peers, 3);
    peers_expect(&peers, "3 open-session timeout=10000 request=0\n");
}

Test(replica_role, leaderless_server_answers_pings_until_it_disconnects)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    peers_lose_leader(&peers);
    for (int i = 0; i < 27; i++) {
        peers_pass(&peers, 100);
        cr_assert_not(client->closed);
        rig_send(rig, client, request_plain(ZK_OP_PING));
    }
    cr_assert_eq(client->answers, 27);
    peers_pass(&peers, 400);
    cr_assert(client->closed);
    cr_assert_str_eq(client->why, "no contact with a leader");
}

/* After a stall, the server may receive a ping before its next tick. */
Test(replica_role, no_ping_is_answered_when_the_session_may_be_gone)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    peers_lose_leader(&peers);
    rig->now_ms += 10000;
    rig_send(rig, client, request_plain(ZK_OP_PING));
    rig_expect(client, "");
}

/* Pauses the server for more than a third of the session timeout, and then runs
 * ticks without messages. */
static void pause_and_tick(int ticks)
{
    rig->now_ms += 3400;
    rig_tick(rig, 170);
    for (int i = 0; i < ticks; i++) {
        rig->now_ms += 20;
        rig_tick(rig, 0);
    }
}

Test(replica_role, after_a_pause_clients_stay_only_if_a_heartbeat_follows)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    pause_and_tick(6);
    peers_pass(&peers, 1000);
    cr_assert_not(client->closed);
    /* The server would read from its clients again after ten ticks. */
    pause_and_tick(9);
    cr_assert(client->closed);
}

Test(replica_role, a_pause_before_the_last_heartbeat_does_not_extend_the_wait)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    pause_and_tick(0);
    peers_pass(&peers, 1000);
    peers_lose_leader(&peers);
    peers_pass(&peers, 2600);
    cr_assert_not(client->closed);
    peers_pass(&peers, 320);
    cr_assert(client->closed);
}

Test(replica_role, short_pauses_also_extend_the_wait_for_a_leader)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    peers_lose_leader(&peers);
    for (int i = 0; i < 10; i++) {
        rig->now_ms += 100;
        rig_tick(rig, 4);
    }
    peers_pass(&peers, 2100);
    cr_assert_not(client->closed);
    peers_pass(&peers, 240);
    cr_assert(client->closed);
}

Test(replica_role, repeated_pauses_do_not_keep_clients_without_a_leader)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    for (int i = 0; i < 5; i++) {
        pause_and_tick(0);
    }
    cr_assert(client->closed);
}

Test(replica_role, reads_wait_until_there_is_a_leader)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    peers_lose_leader(&peers);
    rig_ask(rig, client, request_watch(ZK_OP_EXISTS, "/", false));
    rig_expect(client, "");
    peers_gain_leader(&peers, 2);
    rig_expect(client, "1 exists z1 v0 c1\n");
}

Test(replica_role, a_deposed_leader_discards_its_uncommitted_proposals)
{
    struct test_client *idle, *writes;

    peers_lead(&peers);
    idle = rig_connect(rig);
    writes = rig_connect(rig);
    peers.peer[2].mute = true;
    peers.peer[3].mute = true;
    rig_ask(rig, writes, request_create("/a", "", ZK_PERSISTENT));
    peers.peer[2].mute = false;
    peers.peer[3].mute = false;
    peers_lose_leader(&peers);
    cr_assert_not(idle->closed);
    cr_assert_not(writes->closed);
    rig_expect(writes, "");
    rig_hang_up(rig, writes);
    cr_assert_eq(deadline(), 0);
    cr_assert_eq(rig_view(rig).role, ZAB_LOOKING);
    peers_gain_leader(&peers, 2);
    cr_assert_eq(rig_view(rig).znodes, 5); /* only the built-in znodes */
    cr_assert_eq(rig_view(rig).sessions, 2);
    peers_expect(&peers, "2 reclaim bytes=20 (0x100000200000001 0 10000)\n");
    /* No trace of the proposal remains when the server leads again. */
    peers_lose_leader(&peers);
    peers_be_led(&peers);
    rig_ask(rig, idle, request_create("/a", "", ZK_PERSISTENT));
    rig_expect(idle, "1 create z1 /a\n");
}

Test(replica_role, a_new_leader_restarts_all_session_timeouts)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    cr_assert_eq(deadline(), 0);
    peers_pass(&peers, 9000);
    peers_lose_leader(&peers);
    peers_be_led(&peers);
    cr_assert_eq(rig_view(rig).role, ZAB_LEADING);
    cr_assert_not(client->closed);
    cr_assert_geq(deadline(), rig->now_ms + 9000);
    rig_ask(rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_expect(client, "1 create z1 /a\n");
}

/* A close that was never committed must have no effect. */
Test(replica_role, an_uncommitted_expiry_is_forgotten_on_a_leader_change)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_connect(rig);
    rig_hang_up(rig, client);
    peers.peer[2].mute = true;
    peers.peer[3].mute = true;
    rig->now_ms += 20000;
    rig_tick(rig, 0); /* proposes the session's close */
    rig_settle(rig);
    cr_assert_eq(rig_view(rig).sessions_expired, 1);
    peers.peer[2].mute = false;
    peers.peer[3].mute = false;
    peers_lose_leader(&peers);
    peers_gain_leader(&peers, 3);
    peers_lose_leader(&peers);
    peers_be_led(&peers);
    rig_resume(rig, client);
    rig_settle(rig);
    rig_expect(client, "session 10000\n");
}

/* Replaces a follower with a migrated replica, which wins the election. */
static void migrate_and_lead(void)
{
    struct replica *before = rig->replica;

    peers_lose_leader(&peers);
    rig->replica = replica_create_migrated(
        &rig->config, before, fake_disk_durable(rig->disk)->cluster_id);
    replica_destroy(before);
    rig_tick(rig, 0);
    for (uint64_t id = 2; id <= peers.count; id++) {
        peers.peer[id].accepted = peers.peer[id].current = peers.epoch;
        rig_step(rig, &(struct replica_input){.type = REPLICA_PEER_UP,
                                              .peer_id = id,
                                              .link = PEER_LINK_ELECTION});
    }
    peers_be_led(&peers);
}

Test(replica_role, a_migrated_leader_replies_with_the_last_delivered_zxid)
{
    struct peer_msg sync = {.type = PEER_SYNC_REQUEST};
    struct txn txn = rig_txn_create("/a");
    zxid_t delivered;

    peers_follow(&peers, 2);
    delivered = peers_deliver(&peers, &txn);
    migrate_and_lead();
    peers_forget(&peers);

    sync.sync_request.origin_request = 101;
    peers_say(&peers, 2, &sync);
    /* The leader rejects this write because session 7 does not exist. */
    peers_request(&peers, 2, 7, 100, 102, request_delete("/a", -1));
    peers_settle(&peers);
    cr_expect_eq(peers.last[PEER_SYNC_REPLY].zxid, delivered);
    cr_expect_eq(peers.last[PEER_REFUSED].zxid, delivered);
    peers_expect_order(&peers, "2 sync-reply z1\n2 refused z1 -112\n");
}

static void (*deliver_to_peers)(struct rig *, const struct replica_effect *);
/* The end of the epoch table in the last NEW_EPOCH, and the leader's last
 * applied zxid at that time. */
static zxid_t table_end, applied;

static void note_epoch_table(struct rig *from,
                             const struct replica_effect *effect)
{
    if (effect->type == REPLICA_SEND_PEER &&
        effect->message.type == PEER_NEW_EPOCH) {
        table_end = epoch_table_last_zxid(effect->message.new_epoch.epochs);
        applied = rig_view(from).zxid;
    }
    deliver_to_peers(from, effect);
}

Test(replica_role,
     epoch_table_sent_to_a_joining_learner_includes_unapplied_commits)
{
    enum { SETS = 2000 };
    static struct client_request sets[SETS];
    struct test_client *client;

    rig->config.slice_units = 16;
    peers_lead(&peers);
    client = rig_connect(rig);
    rig_make(rig, client, "/a", "");
    peers_cut(&peers, 3);
    deliver_to_peers = rig->on_peer;
    rig->on_peer = note_epoch_table;
    for (size_t i = 0; i < SETS; i++) {
        sets[i] = request_set("/a", "", -1);
    }
    rig_send(rig, client, request_multi(ZK_OP_MULTI, sets, SETS));
    while (replica_has_work(rig->replica)) {
        rig_continue(rig);
    }
    /* Commit the multi, which takes many steps to apply. */
    while (rig_disk(rig) || peers_next(&peers)) {
    }
    peers_join(&peers, 3);
    while (peers_next(&peers)) {
    }
    peers_settle(&peers);
    cr_assert_lt(applied, rig_view(rig).zxid);
    cr_assert_eq(table_end, rig_view(rig).zxid);
}
