/* Tests what must wait for the log while a follower runs ahead of a disk that
 * hangs (docs/internals/zab.md#running-ahead-of-the-disk). */
#include <criterion/criterion.h>

#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;
/* The last transaction before the disk hangs, and the next transaction. */
static zxid_t stored, unstored;

static void begin(void)
{
    struct txn first = rig_txn_create("/a"), second = rig_txn_create("/b");

    peers_init(&peers, 1, 3, 0);
    peers_follow(&peers, 3);
    stored = peers_deliver(&peers, &first);
    rig->disk_hangs = true;
    second.create.parent_sequence = 2;
    unstored = peers_deliver(&peers, &second);
    cr_assert_eq(rig_view(rig).zxid, unstored);
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_ahead, .init = begin, .fini = end);

static void recover_disk(void)
{
    rig->disk_hangs = false;
    peers_pass(&peers, 20);
}

Test(replica_ahead, the_history_sees_only_stored_transactions)
{
    cr_assert_eq(replica_durable_zxid(rig->replica), stored);
    recover_disk();
    cr_assert_eq(replica_durable_zxid(rig->replica), unstored);
}

Test(replica_ahead, a_live_migration_waits_for_the_log)
{
    cr_assert_not(replica_is_ready_to_migrate(rig->replica));
    recover_disk();
    cr_assert(replica_is_ready_to_migrate(rig->replica));
}

Test(replica_ahead, no_checkpoint_begins_during_a_slow_sync)
{
    size_t before = rig->asked[STORE_CHECKPOINT];

    peers_pass(&peers, 2 * rig->config.checkpoint_ms);
    cr_assert_eq(rig->asked[STORE_CHECKPOINT], before);
    recover_disk();
    cr_assert_gt(rig->asked[STORE_CHECKPOINT], before);
}
