/* Tests reading a backup, and restoring a backup in place of the tree. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "proto/backup.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/redaction.h"
#include "proto/restore_part.h"
#include "proto/restore_wait.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

static struct rig rig;
static struct test_client *client;
static struct buf records;

static void begin(void)
{
    rig_init(&rig);
    rig.config.administrators = SLICE_LITERAL("ip:127.0.0.1\n");
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
    buf_deinit(&records);
}

TestSuite(replica_restore, .init = begin, .fini = end);

static struct client_request backup(int32_t number)
{
    return (struct client_request){.op = ZK_OP_BACKUP, .backup.number = number};
}

static struct client_request restore(enum zk_restore_step step)
{
    return (struct client_request){
        .op = ZK_OP_RESTORE,
        .restore = {(int32_t)step, step == ZK_RESTORE_RECORDS
                                       ? buf_bytes(&records)
                                       : (struct slice){0}}};
}

static void put(const char *path, zxid_t zxid, uint64_t owner)
{
    static const struct zk_acl open = {
        31, {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};

    record_put_znode(&records,
                     &(struct znode_record){.path = slice_from_text(path),
                                            .data = SLICE_LITERAL("restored"),
                                            .czxid = zxid,
                                            .mzxid = zxid,
                                            .pzxid = zxid,
                                            .ephemeral_owner = owner,
                                            .acl = &open,
                                            .acl_count = 1});
}

/* Sends the request and returns the reply without its xid and zxid. */
static const char *answer(struct client_request request)
{
    static char line[128];
    unsigned xid, zxid;

    buf_clear(&client->text);
    rig_ask(&rig, client, request);
    buf_append(&client->text, slice_make("", 1));
    line[0] = '\0';
    (void)sscanf((const char *)client->text.data, "%u restore z%u%127[^\n]",
                 &xid, &zxid, line);
    return line;
}

Test(replica_restore, a_backup_waits_until_earlier_writes_are_checkpointed)
{
    rig_make(&rig, client, "/a", "1");
    rig_send(&rig, client, backup(1));
    rig_settle(&rig);
    cr_assert_eq(client->asked_count, 1, "it waits for a checkpoint");
    rig_pass(&rig, 2000);
    cr_assert_eq(client->asked_count, 0);
}

/* The client may have lost its connection when the backup began, or may have
 * moved from another server. */
Test(replica_restore, a_backup_waits_for_writes_from_before_a_reconnect)
{
    rig_make(&rig, client, "/a", "1");
    rig_hang_up(&rig, client);
    rig_resume(&rig, client);
    rig_settle(&rig);
    rig_send(&rig, client, backup(1));
    rig_settle(&rig);
    cr_assert_eq(client->asked_count, 1, "it waits for a checkpoint");
    rig_pass(&rig, 2000);
    cr_assert_eq(client->asked_count, 0);
}

Test(replica_restore, a_read_after_a_backup_does_not_see_half_of_a_multi)
{
    enum { SETS = 2000 };
    static struct client_request sets[SETS];
    struct test_client *writer;

    rig.config.slice_units = 16;
    rig_restart(&rig);
    client = rig_connect(&rig);
    writer = rig_connect(&rig);
    rig_make(&rig, writer, "/a", "old");
    rig_pass(&rig, 2000);
    for (size_t i = 0; i < SETS; i++) {
        sets[i] = request_set("/a", i == SETS - 1 ? "new" : "half", -1);
    }
    rig_send(&rig, client, backup(1));
    rig_send(&rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    rig_send(&rig, writer, request_multi(ZK_OP_MULTI, sets, SETS));
    while (replica_has_work(rig.replica)) {
        rig_continue(&rig);
    }
    cr_assert(rig_disk(&rig)); /* completes the append of the multi */
    cr_assert(rig.replica->delivery.active);
    cr_assert(rig_disk(&rig)); /* completes the read of the backup */
    cr_assert_eq(client->asked_count, 1, "only the backup is answered");
    rig_settle(&rig);
    cr_assert_not_null(strstr(buf_text(&client->text), "new"));
}

/* Returns true if a backup is denied without waiting for a checkpoint. */
static bool backup_is_refused(void)
{
    buf_clear(&client->text);
    rig_ask(&rig, client, backup(1));
    buf_append(&client->text, slice_make("", 1));
    return strstr((const char *)client->text.data, " -102\n") != NULL;
}

Test(replica_restore, backup_and_restore_require_an_administrator)
{
    static const struct zk_acl ours = {
        31, {{(const uint8_t *)"ip", 2}, {(const uint8_t *)"127.0.0.1", 9}}};

    rig_finish(&rig);
    rig_init(&rig);
    rig_serve(&rig);
    client = rig_connect(&rig);
    cr_assert(backup_is_refused(), "the root is open to all");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), " -102");
    rig_ask(
        &rig, client,
        (struct client_request){.op = ZK_OP_SET_ACL,
                                .set_acl = {SLICE_LITERAL("/"), &ours, 1, -1}});
    rig_pass(&rig, 2000);
    cr_assert(backup_is_refused(), "the client owns the root");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), " -102");
}

Test(replica_restore, backup_parts_must_be_requested_in_order)
{
    rig_pass(&rig, 2000);
    buf_clear(&client->text);
    rig_ask(&rig, client, backup(2));
    buf_append(&client->text, slice_make("", 1));
    cr_assert(strstr((const char *)client->text.data, " -8\n") != NULL);
}

Test(replica_restore, the_wait_for_locks_delays_only_older_clients)
{
    put("/", 3, 0);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN_WAIT)), "");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    cr_assert_not_null(session_find_placeholder(rig.replica->sessions));
    client = rig_connect(&rig);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN_NO_WAIT)), "");
    buf_clear(&client->text);
    rig_send(&rig, client, restore(ZK_RESTORE_BEGIN));
    rig_pass(&rig, 1000);
    cr_assert_eq(client->text.len, 0);
}

Test(replica_restore, a_restore_replaces_the_tree_and_closes_all_sessions)
{
    zxid_t before;

    rig_make(&rig, client, "/old", "");
    put("/", 3, 0);
    put("/new", UINT64_C(0x900000001), 0);
    put("/new/below", 5, 0);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    before = rig_view(&rig).zxid;
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    cr_assert(client->closed);
    cr_assert_gt(rig_view(&rig).zxid, before);
    /* New zxids are higher than those of the restored znodes. */
    cr_assert_gt(rig_view(&rig).zxid, UINT64_C(0x900000001));
    cr_assert_eq(rig_view(&rig).sessions, 0);
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/", false));
    buf_append(&client->text, slice_make("", 1));
    cr_assert(strstr((const char *)client->text.data, "new") != NULL);
    cr_assert(strstr((const char *)client->text.data, "old") == NULL);
    rig_restart(&rig);
    cr_assert_not(rig.fatal);
}

/* Stages an empty tree in an epoch that is high enough for the restore. */
static void stage_empty_tree(void)
{
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    client = rig_connect(&rig);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
}

Test(replica_restore, a_concurrent_membership_change_is_kept)
{
    struct test_client *other;

    stage_empty_tree();
    other = rig_connect(&rig);
    rig_send(&rig, other,
             (struct client_request){
                 .op = ZK_OP_MEMBERS,
                 .members = {.action = ZK_MEMBERS_UPGRADE, .config_id = -1}});
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    cr_assert_eq(rig_view(&rig).sessions, 0, "the restore took place");
    rig_restart(&rig);
    cr_assert_not_null(zab_members(rig.replica->zab).payload);
}

Test(replica_restore, a_concurrent_redaction_is_kept)
{
    struct txn ops[] = {rig_txn_create(REDACTIONS_PATH),
                        rig_txn_create(REDACTIONS_PATH "/r-0000000000")};
    struct txn multi = {
        .op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI, .multi = {ops, 2}};

    ops[0].create.acl = redaction_parent_acl;
    ops[0].create.acl_count = REDACTION_PARENT_ACL_COUNT;
    stage_empty_tree();
    rig.replica->out = &rig.effects;
    propose_txn(rig.replica, &multi);
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    cr_assert_eq(rig_view(&rig).sessions, 0, "the restore took place");
    cr_assert_not_null(tree_find(rig.replica->tree, ops[1].create.path));
}

Test(replica_restore, an_invalid_backup_is_rejected_and_changes_nothing)
{
    static const struct {
        const char *path;
        uint64_t owner;
    } wrong[] = {{"/a/b", 0}, {"x", 0}, {"/e", 0x10000000000001}};

    rig_make(&rig, client, "/old", "");
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        buf_clear(&records);
        put(wrong[i].path, 1, wrong[i].owner);
        cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
        cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), " -8", "%s",
                         wrong[i].path);
        cr_assert_str_eq(answer(restore(ZK_RESTORE_END)), " -8");
    }
    /* Try a wrong checksum, and then a truncated record. */
    buf_clear(&records);
    put("/a", 1, 0);
    records.data[records.len - 1] ^= 1;
    (void)answer(restore(ZK_RESTORE_BEGIN));
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), " -8");
    records.data[records.len - 1] ^= 1;
    records.len--;
    (void)answer(restore(ZK_RESTORE_BEGIN));
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_END)), " -8");
    rig_restart(&rig);
    cr_assert_eq(rig_view(&rig).znodes, 6);
}

Test(replica_restore, a_record_may_be_split_across_requests)
{
    struct buf all = {0};

    put("/a", 1, 0);
    put("/b", 1, 0);
    all = records;
    (void)answer(restore(ZK_RESTORE_BEGIN));
    for (size_t at = 0; at < all.len; at += 7) {
        size_t len = all.len - at < 7 ? all.len - at : 7;

        records = (struct buf){.data = all.data + at, .len = len};
        cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    }
    records = all;
    rig_send(&rig, client, restore(ZK_RESTORE_END));
    rig_pass(&rig, 1000);
    cr_assert_eq(rig_view(&rig).znodes, 7);
}

Test(replica_restore,
     second_restore_is_rejected_until_the_first_client_disconnects)
{
    struct test_client *other = rig_connect(&rig);
    struct test_client *first = client;

    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    client = other;
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), " -127");
    rig_hang_up(&rig, first);
    rig_pass(&rig, 100);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
}

/* A leftover entry would keep all later entries in the table, until a learner
 * reaches globalOutstandingLimit and stops forwarding requests. */
Test(replica_restore, an_abandoned_backup_leaves_no_pending_request)
{
    rig_send(&rig, client, backup(1));
    rig_hang_up(&rig, client);
    rig_tick(&rig, 0);
    rig_pass(&rig, 2000);
    cr_assert_eq(rig.replica->waits.entries.count, 0);
}

static bool exists(const char *path)
{
    return tree_find(rig.replica->tree, slice_from_text(path)) != NULL;
}

/* Sends a backup of several parts, up to the request that ends the restore. */
static void send_large_backup(void)
{
    char path[16];

    rig.config.slice_units = 4;
    rig_restart(&rig);
    client = rig_connect(&rig);
    stage_empty_tree();
    rig_make(&rig, client, "/old", "");
    rig_make(&rig, client, "/deleted", "");
    rig_pass(&rig, 2000);
    rig_ask(&rig, client, request_delete("/deleted", -1));
    buf_clear(&records);
    for (int i = 0; i < 20; i++) {
        (void)snprintf(path, sizeof(path), "/new%d", i);
        put(path, 1, 0);
    }
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    buf_clear(&client->text);
    rig_send(&rig, client, restore(ZK_RESTORE_END));
}

static bool advance_one_step(void)
{
    if (!replica_has_work(rig.replica)) {
        return rig_disk(&rig);
    }
    rig_continue(&rig);
    return true;
}

Test(replica_restore, a_crash_at_any_step_leaves_one_of_the_two_trees)
{
    unsigned kept = 0, replayed = 0;

    for (bool more = true; more; end(), begin()) {
        bool acknowledged;

        send_large_backup();
        for (unsigned i = 0; i < kept + replayed && more; i++) {
            more = advance_one_step();
        }
        acknowledged = client->asked_count == 0 && client->text.len > 0;
        rig_restart(&rig);
        rig_pass(&rig, 2000);
        cr_assert_not(restore_is_staged(rig.replica));
        rig_restart(&rig); /* loads the checkpoint */
        cr_assert_not(rig.fatal);
        cr_assert_not(exists("/deleted"));
        cr_assert_eq(rig_view(&rig).znodes, exists("/old") ? 6 : 25);
        cr_assert_not(acknowledged && exists("/old"));
        kept += exists("/old");
        replayed += !exists("/old");
    }
    cr_assert(kept > 3 && replayed > 3);
}

Test(replica_restore, the_restore_reply_is_sent_only_after_the_commit)
{
    send_large_backup();
    while (client->text.len == 0) {
        cr_assert(advance_one_step());
    }
    cr_assert_eq(rig.replica->delivery.txn.op, ZK_OP_RESTORE);
    rig_settle(&rig);
    cr_assert(client->closed && exists("/new0"));
    cr_assert_eq(rig.replica->waits.entries.count, 0);
}

Test(replica_restore, the_epoch_table_continues_after_a_restore)
{
    uint64_t tag;

    send_large_backup();
    tag = epoch_table_find_tag(epoch_table_bytes(&rig.replica->epochs),
                               rig_view(&rig).zxid);
    cr_assert_neq(tag, 0);
    rig_settle(&rig);
    rig_restart(&rig);
    cr_assert(exists("/new0"));
    cr_assert_eq(epoch_table_find_tag(epoch_table_bytes(&rig.replica->epochs),
                                      last_restore_zxid(rig.replica)),
                 tag);
}

Test(replica_restore, nothing_is_proposed_while_the_tree_is_replaced)
{
    send_large_backup();
    while (!rig.replica->load.active) {
        cr_assert(advance_one_step());
    }
    cr_assert_not(can_propose_txn(rig.replica));
    rig_settle(&rig);
    cr_assert(can_propose_txn(rig.replica));
}

static void report_free_space(uint64_t bytes)
{
    struct replica_input input = {.type = REPLICA_DISK_SPACE};

    input.disk.reserve_bytes = 1000;
    input.disk.free_bytes = input.disk.reserve_bytes + bytes;
    rig_step(&rig, &input);
}

Test(replica_restore, a_restore_without_enough_disk_space_is_rejected)
{
    put("/new", 1, 0);
    report_free_space(2 * records.len);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), " -125");
}

/* Returns a path that makes a znode and its record about 10 kB large. */
static const char *long_path(void)
{
    static char path[10000] = "/";

    memset(path + 1, 'x', sizeof(path) - 2);
    return path;
}

/* Begins to restore a backup of 10 kB, and returns the reply to its records. */
static const char *upload_small_backup(void)
{
    buf_clear(&records);
    put(long_path(), 1, 0);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    return answer(restore(ZK_RESTORE_RECORDS));
}

/* A full tree exceeds the limit, and its backup must still be accepted. */
Test(replica_restore, a_backup_far_above_the_memory_limit_is_rejected)
{
    struct buf path = {0};

    rig.replica->config.tree_memory_max = rig_view(&rig).tree_memory + 1;
    rig_pass(&rig, 20);
    cr_assert_str_eq(upload_small_backup(), "");
    for (int i = 0; i < 130; i++) {
        buf_clear(&path);
        buf_printf(&path, "%s%d", long_path(), i);
        if (i % 65 == 0) {
            buf_clear(&records);
        }
        put(buf_text(&path), 1, 0);
        if (i % 65 == 64) {
            cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)),
                             i < 65 ? "" : " -125");
        }
    }
    buf_deinit(&path);
}

Test(replica_restore,
     restore_fails_unless_the_tree_and_the_backup_fit_in_leader_memory)
{
    struct replica_config *config = &rig.replica->config;

    rig_make(&rig, client, long_path(), "");
    config->tree_memory_max = 15000;
    rig_pass(&rig, 20);
    config->restore_memory_max = 20000;
    cr_assert_str_eq(upload_small_backup(), " -125");
    config->restore_memory_max = 25000;
    cr_assert_str_eq(upload_small_backup(), "");
}

Test(replica_restore, memory_pressure_aborts_a_partly_proposed_restore)
{
    send_large_backup();
    while (!restore_is_staged(rig.replica)) {
        cr_assert(advance_one_step());
    }
    rig_step(&rig, &(struct replica_input){.type = REPLICA_TICK,
                                           .pressure_limit = 1 << 30});
    rig_settle(&rig);
    rig_pass(&rig, 100);
    cr_assert_not_null(strstr(buf_text(&client->text), " -125\n"));
    cr_assert(exists("/old") && !restore_is_staged(rig.replica));
    rig_make(&rig, client, "/later", "");
    cr_assert(exists("/later"));
}

Test(replica_restore, a_disk_that_fills_up_aborts_the_restore)
{
    send_large_backup();
    while (!restore_is_staged(rig.replica)) {
        cr_assert(advance_one_step());
    }
    report_free_space(1);
    rig_pass(&rig, 100);
    cr_assert_not_null(strstr(buf_text(&client->text), " -125\n"));
    cr_assert(exists("/old") && !restore_is_staged(rig.replica));
    rig_make(&rig, client, "/later", "");
    cr_assert(exists("/later"));
}

Test(replica_restore, a_second_restore_does_not_disturb_a_finishing_one)
{
    struct test_client *first = client;
    struct test_client *other = rig_connect(&rig);

    put("/new", 1, 0);
    cr_assert_str_eq(answer(restore(ZK_RESTORE_BEGIN)), "");
    cr_assert_str_eq(answer(restore(ZK_RESTORE_RECORDS)), "");
    /* A write that is not yet durable delays the replacement of the tree. */
    rig_send(&rig, other, request_create("/late", "", 0));
    rig_send(&rig, first, restore(ZK_RESTORE_END));
    rig_send(&rig, other, restore(ZK_RESTORE_BEGIN));
    rig_pass(&rig, 1000);
    cr_assert_not(rig.fatal);
    client = rig_connect(&rig);
    rig_ask(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/", false));
    buf_append(&client->text, slice_make("", 1));
    cr_assert(strstr((const char *)client->text.data, "new") != NULL);
}
static struct peers peers;

static void lead_three_servers(void)
{
    peers_init(&peers, 1, 3, 0);
    peers.rig.config.administrators = SLICE_LITERAL("ip:127.0.0.1\n");
    peers_lead(&peers);
    client = rig_connect(&peers.rig);
    rig_ask(&peers.rig, client, restore(ZK_RESTORE_BEGIN));
}

Test(replica_restore, a_local_session_cannot_write_after_the_restore)
{
    struct peer_msg upgrade = {
        .type = PEER_OPEN_SESSION,
        .open_session = {.origin_request = 2, .session_id = 7}};
    struct peer_msg write = {.type = PEER_REQUEST,
                             .request = {.origin_request = 1, .session_id = 7},
                             .payloads_count = 1};
    struct client_request create = request_create("/late", "", 0);
    struct blob *frame;

    lead_three_servers();
    write.zxid = upgrade.zxid = rig_view(&peers.rig).zxid;
    rig_send(&peers.rig, client, restore(ZK_RESTORE_END));
    peers_pass(&peers, 500);
    cr_assert(client->closed);
    client_request_encode(&create, &records);
    frame = blob_copy(slice_after(buf_bytes(&records), 4));
    write.payloads = &frame;
    peers_say(&peers, 2, &write);
    peers_settle(&peers);
    cr_assert_eq(peers.last[PEER_REFUSED].refused.code, ZK_SESSION_EXPIRED);
    peers_say(&peers, 2, &upgrade);
    peers_settle(&peers);
    cr_assert_eq(rig_view(&peers.rig).sessions, 0);
    peers_finish(&peers);
}

/* ---- a restore as the learners receive it ---- */

enum { OBSERVER = 4, RECORDED_MAX = 64 };

/* The log records that the leader has sent to the observer in the epoch of the
 * restore. The last record completes the restore. */
static struct {
    struct blob *payloads[RECORDED_MAX];
    uint32_t count, epoch;
    void (*deliver)(struct rig *, const struct replica_effect *);
} recorded;

static void record_inform(struct rig *from, const struct replica_effect *effect)
{
    const struct peer_msg *msg = &effect->message;

    if (effect->type == REPLICA_SEND_PEER && msg->type == PEER_INFORM &&
        zxid_epoch(msg->zxid) > RECOVERY_SKIPPED_EPOCHS) {
        cr_assert_leq(recorded.count + msg->payloads_count, RECORDED_MAX);
        recorded.epoch = zxid_epoch(msg->zxid);
        for (uint32_t i = 0; i < msg->payloads_count; i++) {
            recorded.payloads[recorded.count++] = blob_ref(msg->payloads[i]);
        }
    }
    recorded.deliver(from, effect);
}

static void init_ensemble(unsigned self)
{
    peers_init(&peers, self, 3, 1);
    peers.rig.config.administrators = SLICE_LITERAL("ip:127.0.0.1\n");
}

static bool ensemble_has(const char *path)
{
    return tree_find(peers.rig.replica->tree, slice_from_text(path)) != NULL;
}

/* Starts a leader that has /old, and sends it a backup that contains /new. */
static void send_backup_to_leader(void)
{
    char path[16];

    init_ensemble(1);
    peers.rig.config.slice_units =
        4; /* Divide the backup into several parts. */
    peers_lead(&peers);
    client = rig_connect(&peers.rig);
    rig_make(&peers.rig, client, "/old", "");
    put("/new", 1, 0);
    for (int i = 0; i < 20; i++) {
        (void)snprintf(path, sizeof(path), "/new/%d", i);
        put(path, 1, 0);
    }
    rig_ask(&peers.rig, client, restore(ZK_RESTORE_BEGIN));
    rig_ask(&peers.rig, client, restore(ZK_RESTORE_RECORDS));
    buf_clear(&client->text);
    rig_send(&peers.rig, client, restore(ZK_RESTORE_END));
}

static void record_restore(void)
{
    send_backup_to_leader();
    recorded.deliver = peers.rig.on_peer;
    peers.rig.on_peer = record_inform;
    peers_pass(&peers, 500);
    cr_assert_geq(recorded.count, 2);
    cr_assert(restore_part_is_last(
        blob_bytes(recorded.payloads[recorded.count - 1])));
    peers_finish(&peers);
}

/* Sends a committed log record from the leader. Consumes the payload. */
static void send_committed(struct blob *payload)
{
    struct peer *leader = &peers.peer[peers.leader];
    bool observer = peers.self == OBSERVER;

    leader->logged = zxid_epoch(leader->logged) == peers.epoch
                         ? leader->logged + 1
                         : zxid_make(peers.epoch, 1);
    peers_say(&peers, peers.leader,
              &(struct peer_msg){.type = observer ? PEER_INFORM : PEER_PROPOSE,
                                 .zxid = leader->logged,
                                 .payloads = &payload,
                                 .payloads_count = 1});
    if (!observer) {
        peers_commit(&peers, leader->logged);
    }
    peers_settle(&peers);
}

/* Starts a learner that has /old, and sends the learner a restore without the
 * last record. Returns that record, which the caller must release. */
static struct blob *stage_restore_on_learner(unsigned self)
{
    struct txn create = rig_txn_create("/old");

    record_restore();
    init_ensemble(self);
    peers_follow(&peers, 1);
    buf_clear(&records);
    txn_encode(&create, &records);
    send_committed(blob_copy(buf_bytes(&records)));
    peers_lose_leader(&peers);
    peers.epoch_seen = recorded.epoch - 1;
    peers_gain_leader(&peers, 1);
    for (uint32_t i = 0; i + 1 < recorded.count; i++) {
        send_committed(recorded.payloads[i]);
    }
    cr_assert(restore_is_staged(peers.rig.replica) && ensemble_has("/old"));
    return recorded.payloads[recorded.count - 1];
}

Test(replica_restore, an_observer_applies_a_restore_from_inform_messages)
{
    send_committed(stage_restore_on_learner(OBSERVER));
    cr_assert(ensemble_has("/new") && !ensemble_has("/old"));
    cr_assert(peers.rig.serving);
    cr_assert_eq(peers.rig.asked[STORE_SNAP_BEGIN], 0);
    peers_restart(&peers);
    cr_assert(ensemble_has("/new") && !ensemble_has("/old"));
    peers_finish(&peers);
}

/* Elects the replica, and checks that it discards the staged parts without a
 * client's write, resumes its checkpoints, and accepts writes. */
static void expect_restore_abandoned(void)
{
    size_t checkpoints = peers.rig.asked[STORE_CHECKPOINT];

    peers_be_led(&peers);
    peers_pass(&peers, 2000);
    cr_assert_not(restore_is_staged(peers.rig.replica));
    cr_assert_gt(peers.rig.asked[STORE_CHECKPOINT], checkpoints);
    rig_make(&peers.rig, rig_connect(&peers.rig), "/later", "");
    cr_assert(ensemble_has("/old") && ensemble_has("/later"));
    cr_assert_not(ensemble_has("/new"));
    peers_finish(&peers);
}

Test(replica_restore, a_new_leader_abandons_the_staged_parts)
{
    blob_unref(stage_restore_on_learner(2));
    peers_lose_leader(&peers);
    expect_restore_abandoned();
}

Test(replica_restore, a_reelected_leader_does_not_resume_a_restore)
{
    send_backup_to_leader();
    while (!restore_is_staged(peers.rig.replica)) {
        if (replica_has_work(peers.rig.replica)) {
            rig_continue(&peers.rig);
        } else {
            cr_assert(rig_disk(&peers.rig) || peers_next(&peers));
        }
    }
    peers_lose_leader(&peers);
    cr_assert_str_empty(buf_text(&client->text));
    expect_restore_abandoned();
}
