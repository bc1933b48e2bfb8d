/* Tests of replacing the tree with a received snapshot. No part of the old tree
 * may be stored after the end of the snapshot, because it would become part of
 * the new tree. */
#include <criterion/criterion.h>

#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;
static struct rig source;
static struct test_client *client;
static uint64_t digest; /* of the new tree */
/* After one restart, the snapshot has the epoch of the old tree. */
static int source_restarts = 1;

/* Returns the checkpoint of a server that has /new, and stores the checkpoint's
 * zxid in *zxid. */
static struct blob *snapshot(zxid_t *zxid)
{
    struct test_client *maker;
    struct store_result result;

    rig_init(&source);
    rig_serve(&source);
    for (int i = 0; i < source_restarts; i++) {
        rig_restart(&source);
    }
    maker = rig_connect(&source);
    rig_make(&source, maker, "/new", "");
    rig_make(&source, maker, "/new/a", "");
    rig_make(&source, maker, "/new/b", "");
    rig_pass(&source, 2000);
    fake_disk_submit(source.disk, &(struct store_op){.type = STORE_READ_SNAP,
                                                     .seq = 1000000,
                                                     .reader_id = 77,
                                                     .size_max = 256 * 1024});
    cr_assert(fake_disk_next(source.disk, &result));
    cr_assert(result.last);
    *zxid = result.zxid;
    digest = rig_view(&source).tree_digest;
    rig_finish(&source);
    return result.payload;
}

static void follow(uint32_t slice_units)
{
    peers_init(&peers, 1, 3, 0);
    rig->config.slice_units = slice_units;
    peers_follow(&peers, 3);
    peers_by_hand(&peers);
    client = peers_connect(&peers, 1);
}

static void begin(void)
{
    struct txn txn;

    follow(0);
    rig_send(rig, client, request_create("/old", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/old");
    peers_propose(&peers, &txn);
    peers_commit(&peers, peers_last(&peers));
    rig_settle(rig);
    rig_expect(client, "1 create z2 /old\n");
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_snapshot, .init = begin, .fini = end);

/* Reconnects the leader with a different history, and stops before it sends the
 * snapshot. */
static void come_back(void)
{
    peers_cut(&peers, 3);
    peers.snapshot = snapshot(&peers.peer[3].logged);
    peers.epoch++;
    peers_vote(&peers);
    while (peers.last[PEER_ACK_EPOCH].epoch < peers.epoch) {
        if (!peers_next(&peers) && !rig_disk(rig)) {
            rig_tick(rig, 0);
        }
    }
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], 0);
}

/* Receives the whole snapshot. The disk has not finished writing it yet. */
static void receive(void)
{
    while (rig->asked[STORE_SNAP_END] == 0) {
        cr_assert(peers_next(&peers));
    }
}

static void expect_new_tree(void)
{
    peers_pass(&peers, 200);
    cr_assert_not(rig->fatal);
    cr_assert(rig->serving);
    cr_assert_eq(rig_view(rig).zxid, peers_last(&peers));
    cr_assert_eq(rig_view(rig).tree_digest, digest);
    cr_assert_eq(replica_durable_zxid(rig->replica), peers_last(&peers));
    /* The tree is the same after a restart, so no other data was stored. */
    rig_crash(rig, 0);
    rig_start(rig);
    rig_settle(rig);
    cr_assert_not(rig->fatal);
    cr_assert_eq(rig_view(rig).zxid, peers_last(&peers));
    cr_assert_eq(rig_view(rig).tree_digest, digest);
}

/* The snapshot may contain the write, and it has no request IDs. */
Test(replica_snapshot, pending_write_is_not_resent_after_a_snapshot)
{
    rig_send(rig, client, request_create("/new", "", ZK_PERSISTENT));
    come_back();
    cr_assert_not(client->closed);
    peers_forget(&peers);
    peers_pass(&peers, 200);
    cr_assert_str_eq(client->why, "server is reloading its data");
    peers_expect(&peers, "3 status\n");
    peers_connect(&peers, 9);
}

Test(replica_snapshot, old_tree_is_not_checkpointed_after_the_snapshot_arrives)
{
    come_back();
    receive();
    rig->now_ms += 5000; /* a checkpoint would be due */
    rig_tick(rig, 0);
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], 0);
    expect_new_tree();
}

Test(replica_snapshot, unfinished_checkpoint_of_the_old_tree_is_discarded)
{
    end();
    follow(4);

    come_back();
    rig->now_ms += 5000;
    rig_tick(rig, 0); /* starts a checkpoint without finishing it */
    receive();
    cr_assert(replica_has_work(rig->replica));
    rig_settle(rig);
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], 0);
    expect_new_tree();
}

Test(replica_snapshot,
     checkpoint_in_flight_does_not_purge_the_log_after_a_snapshot)
{
    come_back();
    rig->now_ms += 5000;
    rig_tick(rig, 0);
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], 1);
    receive();
    rig_settle(rig);
    cr_assert_eq(rig->asked[STORE_PURGE], 0);
    expect_new_tree();
}

/* An inspection delays the load of the first snapshot until the store has been
 * told to install the second snapshot. */
Test(replica_snapshot, a_delayed_load_does_not_overwrite_a_later_snapshot)
{
    struct txn txn = peers_create(&peers, "/later");
    zxid_t later;

    come_back();
    inspect_freeze_state(rig->replica);
    peers_pass(&peers, 100);
    peers_propose(&peers, &txn);
    later = peers_last(&peers);
    peers_commit(&peers, later);
    peers_pass(&peers, 100);
    blob_unref(peers.snapshot);
    peers.snapshot = NULL;
    /* Give the second snapshot a later epoch than the transaction above. */
    source_restarts = 4;
    peers.epoch += 2;
    come_back();
    rig->asked[STORE_SNAP_END] = 0;
    receive();
    inspect_unfreeze_state(rig->replica);
    while (replica_has_work(rig->replica)) {
        rig_continue(rig);
    }
    cr_assert_eq(rig_view(rig).zxid, later);
    rig->now_ms += 5000;
    rig_tick(rig, 0);
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], 0);
    expect_new_tree();
}
