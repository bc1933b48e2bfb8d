/* Tests observer masters. An observer receives its transactions from a
 * follower, which also relays the messages between the observer and the leader
 * in order. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/mem.h"
#include "tests/unit/replica/peers.h"

#define OBSERVER 4U

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin(void)
{
    peers_init(&peers, 1, 3, 1);
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_observer_master, .init = begin, .fini = end);

static void connect_observer(void)
{
    rig_step(rig, &(struct replica_input){.type = REPLICA_PEER_UP,
                                          .peer_id = OBSERVER,
                                          .link = PEER_LINK_LEARNER,
                                          .to_feeder = true,
                                          .version = PEER_VERSION_MAX});
}

static void say(struct peer_msg msg)
{
    msg.epoch = msg.epoch == 0 ? peers.epoch : msg.epoch;
    peers_say(&peers, OBSERVER, &msg);
}

/* Connects an empty observer, which then waits for its synchronization. */
static void request_sync(void)
{
    struct peer_msg ack = {.type = PEER_ACK_EPOCH};

    connect_observer();
    say((struct peer_msg){.type = PEER_FOLLOWER_INFO, .epoch = 1});
    cr_assert_eq(peers.last[PEER_NEW_EPOCH].epoch, peers.epoch);
    ack.ack_epoch.whole = true;
    say(ack);
    rig_settle(rig);
}

/* Connects an empty observer and synchronizes it from the follower. */
static void synchronize(void)
{
    request_sync();
    cr_assert_eq(peers.last[PEER_NEW_LEADER].zxid, peers_last(&peers));
    say((struct peer_msg){.type = PEER_ACK_NEW_LEADER,
                          .zxid = peers_last(&peers)});
    cr_assert_eq(peers.last[PEER_UP_TO_DATE].zxid, peers_last(&peers));
}

static void deliver(const char *path)
{
    struct txn txn = rig_txn_create(path);

    peers_deliver(&peers, &txn);
}

static void ask(uint64_t number)
{
    peers_request(&peers, OBSERVER, 0x77, 5, number,
                  request_create("/a", "", ZK_PERSISTENT));
}

Test(replica_observer_master, an_observer_receives_committed_transactions)
{
    peers_follow(&peers, 3);
    deliver("/x");
    synchronize();
    deliver("/y");
    cr_assert_eq(peers.last[PEER_INFORM].zxid, peers_last(&peers));
}

/* Changes the epoch in place, but does not commit the history up to `last`. */
static void begin_epoch(zxid_t last)
{
    struct peer_msg epoch = {.type = PEER_NEW_EPOCH};

    peers_mute(&peers, true);
    epoch.epoch = ++peers.epoch;
    cr_assert(inspect_cluster_id(rig->replica, epoch.new_epoch.cluster_id));
    peers_say(&peers, 3, &epoch);
    rig_settle(rig);
    peers_say(&peers, 3,
              &(struct peer_msg){.type = PEER_NEW_LEADER, .zxid = last});
    rig_settle(rig);
    cr_assert_eq(zab_epoch(inspect_zab(rig->replica)), peers.epoch);
    cr_assert(rig->serving);
}

/* An observer that stores the new epoch would claim to have the history with
 * which that epoch began. */
Test(replica_observer_master, a_new_epoch_is_served_only_with_its_whole_history)
{
    struct txn txn = rig_txn_create("/x");
    zxid_t last;

    peers_follow(&peers, 3);
    last = peers_propose(&peers, &txn);
    rig_settle(rig);
    begin_epoch(last);
    peers.peer[OBSERVER].up = peers.peer[OBSERVER].mute = true;
    connect_observer();
    cr_assert_not(peers.peer[OBSERVER].up);
    peers_say(&peers, 3,
              &(struct peer_msg){.type = PEER_UP_TO_DATE, .zxid = last});
    rig_settle(rig);
    synchronize();
}

/* An observer that has stored the new epoch would reject the old one. */
Test(replica_observer_master, an_idle_master_offers_the_new_epoch)
{
    zxid_t last;

    peers_follow(&peers, 3);
    deliver("/x");
    synchronize();
    rig_step(rig, &(struct replica_input){.type = REPLICA_PEER_DOWN,
                                          .peer_id = OBSERVER,
                                          .link = PEER_LINK_LEARNER});
    last = peers_last(&peers);
    begin_epoch(last);
    peers_say(&peers, 3,
              &(struct peer_msg){.type = PEER_UP_TO_DATE, .zxid = last});
    rig_settle(rig);
    peers.peer[OBSERVER].up = peers.peer[OBSERVER].mute = true;
    connect_observer();
    say((struct peer_msg){.type = PEER_FOLLOWER_INFO, .epoch = peers.epoch});
    cr_assert_eq(peers.last[PEER_NEW_EPOCH].epoch, peers.epoch);
}

/* The read must not be urgent, because an urgent read overtakes the appends. */
Test(replica_observer_master, a_read_of_an_unstored_record_waits_for_the_append)
{
    peers_follow(&peers, 3);
    rig->disk_hangs = true;
    deliver("/x");
    rig->asked[STORE_READ_LOG] = rig->urgent_ops = 0;
    request_sync();
    cr_assert_eq(rig->asked[STORE_READ_LOG], 1);
    cr_assert_eq(rig->urgent_ops, 0);
    rig->disk_hangs = false;
    rig_settle(rig);
    cr_assert_eq(peers.last[PEER_NEW_LEADER].zxid, peers_last(&peers));
    cr_assert_eq(rig->asked[STORE_READ_LOG], 1);
}

/* The disk counts as hung after three seconds, so the observer must still be
 * connected after 2.4 seconds, and disconnected after four. */
Test(replica_observer_master, a_hung_disk_drops_an_observer_that_needs_the_log)
{
    peers_follow(&peers, 3);
    rig->disk_hangs = true;
    deliver("/x");
    peers.peer[OBSERVER].up = peers.peer[OBSERVER].mute = true;
    request_sync();
    for (unsigned i = 0; i < 40; i++) {
        cr_assert(i >= 25 || peers.peer[OBSERVER].up);
        if (peers.peer[OBSERVER].up) {
            say((struct peer_msg){.type = PEER_PONG});
        }
        peers_pass(&peers, 100);
    }
    cr_assert_not(peers.peer[OBSERVER].up);
    cr_assert(rig->serving);
}

Test(replica_observer_master, a_hung_disk_drops_no_synchronized_observer)
{
    peers_follow(&peers, 3);
    peers.peer[OBSERVER].up = peers.peer[OBSERVER].mute = true;
    synchronize();
    rig->disk_hangs = true;
    deliver("/x");
    cr_assert_eq(peers.last[PEER_INFORM].zxid, peers_last(&peers));
    for (unsigned i = 0; i < 40; i++) {
        say((struct peer_msg){.type = PEER_ACK, .zxid = peers_last(&peers)});
        peers_pass(&peers, 100);
        cr_assert(peers.peer[OBSERVER].up);
    }
}

Test(replica_observer_master, requests_are_forwarded_with_the_observers_id)
{
    peers_follow(&peers, 3);
    synchronize();
    peers_forget(&peers);
    ask(50);
    cr_assert_eq(peers.last[PEER_REQUEST].observer, OBSERVER);
    cr_assert_eq(peers.last[PEER_REQUEST].request.origin_request, 50);
    cr_assert_eq(peers.last[PEER_REQUEST].request.auth_count, 1);
    peers_expect_order(&peers, "3 request\n");
}

/* The reply is ordered after the next transaction. */
Test(replica_observer_master, a_reply_is_relayed_only_after_its_zxid_commits)
{
    struct peer_msg reply = {.type = PEER_SYNC_REPLY, .observer = OBSERVER};
    struct txn txn = rig_txn_create("/x");

    peers_follow(&peers, 3);
    synchronize();
    reply.zxid = peers_propose(&peers, &txn);
    reply.sync_reply.origin_request = 50;
    peers_forget(&peers);
    peers_say(&peers, 3, &reply);
    rig_settle(rig);
    peers_expect_order(&peers, "3 ack z1\n");
    peers_commit(&peers, reply.zxid);
    rig_settle(rig);
    peers_expect_order(&peers, "4 sync-reply z1\n");
    cr_assert_eq(peers.last[PEER_INFORM].zxid, reply.zxid);
    cr_assert_eq(peers.last[PEER_SYNC_REPLY].observer, 0);
}

Test(replica_observer_master, observers_are_disconnected_on_a_leader_change)
{
    peers_follow(&peers, 3);
    synchronize();
    peers.peer[OBSERVER].up = true;
    peers_change_leader(&peers, 2);
    cr_assert_not(peers.peer[OBSERVER].up);
    synchronize();
}

Test(replica_observer_master, a_leader_does_not_act_as_an_observer_master)
{
    peers_lead(&peers);
    peers.peer[OBSERVER].up = true;
    connect_observer();
    cr_assert_not(peers.peer[OBSERVER].up);
}

/* Sends a request of observer 9, which only follower 2 has a link to. */
static void ask_through(uint64_t follower, uint64_t session, uint64_t number,
                        struct client_request request)
{
    struct buf frame = {0};
    struct blob *payload;
    struct peer_msg msg = {
        .type = PEER_REQUEST, .observer = 9, .payloads_count = 1};

    client_request_encode(&request, &frame);
    payload = blob_copy(slice_after(buf_bytes(&frame), 4));
    buf_deinit(&frame);
    msg.payloads = &payload;
    msg.request.session_id = session;
    msg.request.origin_request = number;
    peers_say(&peers, follower, &msg);
    peers_settle(&peers);
}

Test(replica_observer_master,
     the_leader_replies_through_the_forwarding_follower)
{
    struct client_request remove = request_path(ZK_OP_DELETE, "/none");

    peers_lead(&peers);
    peers_forget(&peers);
    ask_through(2, 0x99, 50, request_create("/a", "", ZK_PERSISTENT));
    cr_assert_eq(zab_last_logged_zxid(inspect_zab(rig->replica)),
                 zxid_make(2, 1));
    ask_through(3, 0x99, 52, remove);
    peers_expect(&peers,
                 "3 refused zxid=2.1 observer=9 code=-101 request=52\n");
    /* A delayed request from the previous follower is ignored. */
    ask_through(2, 0x99, 51, request_create("/b", "", ZK_PERSISTENT));
    cr_assert_eq(zab_last_logged_zxid(inspect_zab(rig->replica)),
                 zxid_make(2, 1));
    peers_expect(&peers, "");
}

/* The observer has moved from a direct link to follower 2, and may have resent
 * request 51 there. */
Test(replica_observer_master,
     leader_ignores_a_late_direct_request_once_the_observer_uses_a_master)
{
    struct peer_msg barrier = {.type = PEER_SYNC_REQUEST, .observer = OBSERVER};

    peers_lead(&peers);
    peers_join(&peers, OBSERVER);
    peers_settle(&peers);
    barrier.sync_request.origin_request = 52;
    peers_say(&peers, 2, &barrier);
    peers_settle(&peers);
    peers_forget(&peers);
    peers_request(&peers, OBSERVER, 0x99, 0, 51,
                  request_create("/a", "", ZK_PERSISTENT));
    peers_settle(&peers);
    peers_expect_order(&peers, "");
    peers_request(&peers, OBSERVER, 0x99, 0, 53,
                  request_create("/a", "", ZK_PERSISTENT));
    peers_settle(&peers);
    cr_assert_eq(zab_last_logged_zxid(inspect_zab(rig->replica)),
                 zxid_make(2, 1));
}

Test(replica_observer_master,
     a_request_of_an_earlier_process_does_not_admit_a_late_request)
{
    struct peer_msg barrier = {.type = PEER_SYNC_REQUEST, .observer = OBSERVER};

    peers_lead(&peers);
    peers_join(&peers, OBSERVER);
    peers_settle(&peers);
    barrier.sync_request.origin_request = 52;
    peers_say(&peers, 2, &barrier);
    barrier.sync_request.origin_request = UINT64_C(7) << 32 | 90;
    peers_say(&peers, 3, &barrier);
    peers_settle(&peers);
    peers_forget(&peers);
    peers_request(&peers, OBSERVER, 0x99, 0, 51,
                  request_create("/a", "", ZK_PERSISTENT));
    peers_settle(&peers);
    peers_expect_order(&peers, "");
}

Test(replica_observer_master,
     a_request_for_a_lost_leader_does_not_reach_the_next_leader)
{
    peers_follow(&peers, 3);
    synchronize();
    inspect_freeze_state(rig->replica); /* Delays the end of the role. */
    peers_cut(&peers, 3);
    peers.epoch++;
    for (int i = 0; i < 100 && !peers.peer[3].synced; i++) {
        peers_pass(&peers, 20);
        peers_vote(&peers);
    }
    cr_assert(peers.peer[3].synced);
    peers_forget(&peers);
    ask(50);
    peers_expect(&peers, "");
    inspect_unfreeze_state(rig->replica);
}

static void (*pass_effect_on)(struct rig *, const struct replica_effect *);

static void check_receivers(struct rig *from,
                            const struct replica_effect *effect)
{
    cr_assert_eq(effect->peers >> OBSERVER, 0);
    pass_effect_on(from, effect);
}

/* Dropping the link of a non-member observer releases the observer's index. */
Test(replica_observer_master,
     nothing_is_sent_to_a_non_member_observer_after_its_link_is_dropped)
{
    peers_finish(&peers);
    peers_init(&peers, 1, 3, 0);
    peers_follow(&peers, 3);
    synchronize();
    pass_effect_on = rig->on_peer;
    rig->on_peer = check_receivers;
    say((struct peer_msg){.type = PEER_OPEN_SESSION, .observer = 9});
    deliver("/x");
    cr_assert_eq(zab_member_index(inspect_zab(rig->replica), OBSERVER),
                 SIZE_MAX);
    peers_lose_leader(&peers);
}

static zxid_t propose(const struct members *members, const char *path)
{
    struct txn txn = rig_txn_create(path);

    return peers_propose_members(&peers, members, &txn);
}

/* The follower logs a second membership change before it applies the first. */
Test(replica_observer_master, a_removed_observer_receives_no_later_write)
{
    const struct member items[] = {{.id = 1, .weight = 1},
                                   {.id = 2, .weight = 1},
                                   {.id = 3, .weight = 1},
                                   {.id = OBSERVER}};
    const struct member_list all = {items, 4}, voters = {items, 3};
    zxid_t removal, secret;

    rig->config.zab.members_only = true;
    peers_follow(&peers, 3);
    deliver("/x");
    synchronize();
    (void)propose(&(struct members){.old = all, .now = voters}, "/joint");
    removal = propose(&(struct members){.now = voters}, "/final");
    secret = propose(NULL, "/secret");
    (void)propose(&(struct members){.old = voters, .now = voters}, "/next");
    peers_commit(&peers, secret);
    rig_settle(rig);
    cr_assert_eq(peers.last[PEER_INFORM].zxid, removal);
}

Test(replica_observer_master, forwarding_on_behalf_of_a_voter_closes_the_link)
{
    struct peer_msg msg = {.type = PEER_OPEN_SESSION, .observer = 1};

    peers_lead(&peers);
    peers_say(&peers, 2, &msg);
    cr_assert_not(peers.peer[2].up);
}
