/* Takes backups and restores them through the client protocol. A backup must
 * equal the committed state at the backup's zxid, and a restored tree must
 * consist of the records that an authorized operator has sent. */
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/backup.h"
#include "proto/path.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/redaction.h"
#include "proto/restore_part.h"
#include "replica/snapshot/builder.h"
#include "session/session.h"
#include "tests/sim/model.h"
#include "tests/sim/operator_internal.h"
#include "znode/tree.h"

#define CONFIG_PATH SLICE_LITERAL("/zookeeper/config")
#define CRC_SIZE ((size_t)4)
#define REDIRECTS_MAX 3U
#define PIECE_SIZE_MAX ((size_t)128 * 1024)

/* The decoded records of a backup or of a staged restore. */
struct snapshot {
    struct tree *tree;
    struct session_table *sessions;
    struct marker_record marker;
    zxid_t members_zxid;
    /* The sum of the hashes of the znodes that a restore takes from a backup.
     */
    uint64_t restored_hash;
};

static struct slice sealed_value(const struct record_entry *entry)
{
    return slice_make(entry->value.ptr, entry->value.len + CRC_SIZE);
}

/* Returns true for the znodes that a restore keeps from the current tree. */
static bool survives_restore(struct slice path)
{
    return slice_equal(path, CONFIG_PATH) ||
           path_is_within(path, SLICE_LITERAL(REDACTIONS_PATH));
}

static int load_entry(const struct record_entry *entry, struct arena *arena,
                      struct snapshot *snapshot)
{
    struct session_record session;
    struct kept_members members = {0};
    struct znode_record znode;
    int err;

    switch (entry->key.len == 0 ? 0 : entry->key.ptr[0]) {
        case 'n':
            err = record_get_znode(entry, arena, &znode);
            if (err == 0 && !survives_restore(znode.path)) {
                snapshot->restored_hash += model_hash(sealed_value(entry));
            }
            return err != 0 ? err : tree_load(snapshot->tree, &znode);
        case 's':
            err = record_get_session(entry, &session);
            return err != 0 ? err : session_load(snapshot->sessions, &session);
        case 'm':
            if (record_get_members(entry, arena, &members) == 0) {
                snapshot->members_zxid = members.zxid;
            }
            return record_get_marker(entry, &snapshot->marker);
        case 'c':
            err = record_get_members(entry, arena, &members);
            snapshot->members_zxid = members.zxid;
            return err;
        default:
            return ERR_CORRUPT;
    }
}

/* Returns false if a record is invalid. The caller must destroy the tree and
 * the sessions in either case. */
static bool load_snapshot(struct slice list, struct arena *arena,
                          struct snapshot *snapshot)
{
    struct record_entry entry;
    int err;

    *snapshot = (struct snapshot){.tree = tree_create(1),
                                  .sessions = session_table_create(1, 1000)};
    tree_load_begin(snapshot->tree);
    while ((err = record_next(&list, &entry)) == 0) {
        if (load_entry(&entry, arena, snapshot) != 0) {
            break;
        }
    }
    tree_load_end(snapshot->tree);
    return err == ERR_NOT_FOUND;
}

/* ---- backup */

/* Appends the records of a backup file. Returns false if it is invalid. */
static bool parse_backup(struct slice file, struct backup_head *head,
                         struct buf *records)
{
    struct backup_chain chain = {0};
    int64_t len = -1;

    if (file.len < BACKUP_HEAD_SIZE ||
        backup_get_head(slice_make(file.ptr, BACKUP_HEAD_SIZE), &chain, head) !=
            0) {
        return false;
    }
    file = slice_after(file, BACKUP_HEAD_SIZE);
    while (len != 0 && file.len >= BACKUP_BLOCK_HEAD_SIZE) {
        struct slice block_head = slice_make(file.ptr, BACKUP_BLOCK_HEAD_SIZE);

        file = slice_after(file, BACKUP_BLOCK_HEAD_SIZE);
        len = backup_get_block_length(block_head);
        if (len < 0 || (size_t)len > file.len ||
            backup_check_block(&chain, block_head,
                               slice_make(file.ptr, (size_t)len)) != 0) {
            return false;
        }
        buf_append(records, slice_make(file.ptr, (size_t)len));
        file = slice_after(file, (size_t)len);
    }
    return len == 0 && file.len == 0 && head->kind == BACKUP_TREE;
}

/* Adds the znodes and sessions of a backup to a snapshot builder. */
static void add_to_builder(struct snapshot_builder *builder, struct slice list,
                           struct arena *arena)
{
    struct session_record session;
    struct znode_record znode;
    struct record_entry entry;

    while (record_next(&list, &entry) == 0) {
        if (entry.key.ptr[0] == 'n') {
            CHECK(record_get_znode(&entry, arena, &znode) == 0);
            CHECK(snapshot_builder_add_znode(builder, &znode) == 0);
        } else if (entry.key.ptr[0] == 's') {
            CHECK(record_get_session(&entry, &session) == 0);
            CHECK(snapshot_builder_add_session(builder, &session) == 0);
        }
    }
    snapshot_builder_end_records(builder);
}

/* Replays the committed transactions over the previous backup, as a migration
 * does over a snapshot. Returns false if the result differs from the new
 * backup. */
static bool follows_previous_backup(struct operators *all,
                                    const struct marker_record *marker)
{
    struct snapshot_builder *builder = snapshot_builder_create(1);
    zxid_t zxid = all->backup_zxid;
    struct buf list = {0}, chunk = {0};
    struct snapshot built;
    bool last = false, equal = true;
    struct txn txn;

    add_to_builder(builder, buf_bytes(&all->backup), all->arena);
    while (zxid < marker->zxid &&
           checker_next_txn(all->sim->checker, &zxid, &txn)) {
        snapshot_builder_apply_txn(builder, zxid, &txn);
    }
    /* The replay stops early at a restore. */
    if (zxid == marker->zxid) {
        while (!last) {
            buf_clear(&chunk);
            last = snapshot_builder_next_chunk(builder, zxid, &chunk);
            buf_append(&list, buf_bytes(&chunk));
        }
        equal = load_snapshot(buf_bytes(&list), all->arena, &built) &&
                tree_digest(built.tree) == marker->tree_digest &&
                session_digest(built.sessions) == marker->session_digest;
        tree_destroy(built.tree);
        session_table_destroy(built.sessions);
        sim_count(all->sim, "backups rebuilt from the previous backup");
    }
    buf_deinit(&chunk);
    buf_deinit(&list);
    snapshot_builder_destroy(builder);
    return equal;
}

/* Returns what is wrong with the contents of a backup, or NULL. */
static const char *compare_backup(struct task *task,
                                  const struct snapshot *backup, zxid_t zxid)
{
    struct checker *checker = task->sim->checker;
    uint64_t tree = tree_digest(backup->tree);
    uint64_t sessions = session_digest(backup->sessions);
    zxid_t members_zxid;

    (void)checker_members_at(checker, zxid, &members_zxid);
    if (zxid < task->zxid_min) {
        return "the backup lacks a state that the client has seen";
    }
    if (zxid != 0 &&
        (backup->marker.zxid != zxid || backup->marker.tree_digest != tree ||
         backup->marker.session_digest != sessions)) {
        return "the backup does not match its marker";
    }
    if (!checker_state_matches(checker, zxid, tree, sessions) ||
        backup->members_zxid != members_zxid) {
        return "the backup differs from the committed state at its zxid";
    }
    if (task->all->backup_zxid != 0 && task_draw(task, 8) == 0 &&
        !follows_previous_backup(task->all, &backup->marker)) {
        return "the backup differs from a replay over the previous backup";
    }
    return model_compare_at(checker_model(checker), backup->tree, zxid);
}

static void check_backup(struct task *task, const struct client_reply *reply)
{
    struct operators *all = task->all;
    const char *problem = "the backup is corrupt";
    struct backup_head head = {0};
    struct buf records = {0};
    struct snapshot backup;

    if (parse_backup(buf_bytes(&task->bytes), &head, &records)) {
        if (load_snapshot(buf_bytes(&records), all->arena, &backup)) {
            problem = compare_backup(task, &backup, head.zxid);
        }
        tree_destroy(backup.tree);
        session_table_destroy(backup.sessions);
    }
    (void)task_require(task, problem == NULL, reply, problem);
    buf_deinit(&all->backup);
    all->backup = records;
    all->backup_zxid = head.zxid;
    all->has_final_backup |= task->is_final;
    sim_count(task->sim, "backups compared");
}

static void request_part(struct task *task, task_step *on_reply)
{
    struct client_request request = {.op = ZK_OP_BACKUP};

    task->expect_code = task->authorized ? ZK_OK : ZK_NO_AUTH;
    if (task->step == 0) {
        buf_clear(&task->bytes);
        task->zxid_min = task->zxid;
    }
    if (!task->is_final && task_draw(task, 16) == 0) {
        /* Skip a part. In place of part 1, request part 0, because the server
         * may still have the previous backup, in which part 2 comes next. */
        request.backup.number = task->step == 0 ? 0 : (int32_t)task->step + 2;
        task->expect_code = ZK_BAD_ARGUMENTS;
    } else {
        request.backup.number = (int32_t)++task->step;
    }
    task_send(task, &request, on_reply);
}

static void on_backup_part(struct task *task, const struct client_reply *reply)
{
    /* The server may lose the checkpoint, or be busy with abandoned backups. */
    bool interrupted =
        task->expect_code == ZK_OK &&
        (reply->code == ZK_OPERATION_TIMEOUT || reply->code == ZK_THROTTLED_OP);

    if (!task_require(task, interrupted || reply->code == task->expect_code,
                      reply, "wrong result of a backup request")) {
        return;
    }
    if (reply->code != ZK_OK) {
        task_finish(task);
        return;
    }
    buf_append(&task->bytes, reply->backup.bytes);
    if (reply->backup.last) {
        check_backup(task, reply);
        task_finish(task);
        return;
    }
    sim_count(task->sim, "backups continued with another part");
    if (!task->is_final && task_draw(task, 8) == 0) {
        task_abandon(task);
        return;
    }
    task->step = task_draw(task, 8) == 0 ? 0 : task->step;
    request_part(task, on_backup_part);
}

static void on_backup_sync(struct task *task, const struct client_reply *reply)
{
    if (task_require(task, reply->code == ZK_OK && reply->zxid >= task->sent_at,
                     reply, "wrong reply to a sync")) {
        request_part(task, on_backup_part);
    }
}

void backup_task_begin(struct task *task)
{
    struct client_request sync = {.op = ZK_OP_SYNC,
                                  .path = {SLICE_LITERAL("/")}};

    task_send(task, &sync, on_backup_sync);
}

/* ---- restore */

/* Selects the records of the latest backup that a restore accepts. With
 * `invalid`, the selection also has an ephemeral znode, a session or the
 * marker. */
static void select_records(struct task *task, bool invalid)
{
    struct slice list = buf_bytes(&task->all->backup);
    uint64_t others = 0;
    struct record_entry entry, other = {.key = {0}};
    struct znode_record znode;

    buf_clear(&task->bytes);
    task->sent = 0;
    task->zxid_min = 0;
    while (record_next(&list, &entry) == 0) {
        if (entry.key.ptr[0] == 'n' &&
            record_get_znode(&entry, task->all->arena, &znode) == 0 &&
            zk_owner_kind(znode.ephemeral_owner) != ZK_NODE_EPHEMERAL) {
            record_put_raw(&task->bytes, entry.key, sealed_value(&entry));
            if (znode.mzxid > task->zxid_min) {
                task->zxid_min = znode.mzxid;
            }
        } else if (task_draw(task, ++others) == 0) {
            other = entry;
        }
    }
    if (invalid) {
        record_put_raw(&task->bytes, other.key, sealed_value(&other));
    }
}

static void send_step(struct task *task, int32_t step, struct slice records,
                      task_step *on_reply)
{
    struct client_request request = {
        .op = ZK_OP_RESTORE, .restore = {.step = step, .records = records}};

    task_send(task, &request, on_reply);
}

/* Returns the number of elections that the operator's server has started, or
 * UINT64_MAX if the server is down. */
static uint64_t count_elections(const struct task *task)
{
    const struct zab *zab = server_zab(server_of(task->sim, task->server));

    return zab == NULL ? UINT64_MAX : zab_counts(zab)->looks;
}

/* Returns true if the server rejects a step because the staged tree was
 * discarded when the server lost leadership, before being elected again. A
 * restart resets the number of elections, and can precede a delayed reply. */
static bool was_aborted(const struct task *task,
                        const struct client_reply *reply)
{
    return reply->code == ZK_BAD_ARGUMENTS &&
           (count_elections(task) != task->elections ||
            server_of(task->sim, task->server)->incarnation !=
                task->incarnation);
}

/* Returns true if the leader rejects a step because of a full disk. */
static bool is_unsupported(const struct task *task,
                           const struct client_reply *reply)
{
    return clients_may_reject_restore(task->sim->clients, reply->code);
}

static void on_restore_end(struct task *task, const struct client_reply *reply)
{
    uint32_t skipped = zxid_epoch(task->zxid_min) + RECOVERY_SKIPPED_EPOCHS;
    /* A server that has lost its leadership names the new leader instead. */
    bool redirected = reply->code == ZK_OK && !reply->restore.done;

    if (!task_require(task,
                      redirected || was_aborted(task, reply) ||
                          is_unsupported(task, reply) ||
                          reply->code == task->expect_code,
                      reply, "wrong result of the last step of a restore")) {
        return;
    }
    if (reply->code == ZK_OK && reply->restore.done) {
        (void)task_require(
            task, checker_is_committed(task->sim->checker, reply->restore.zxid),
            reply, "the acknowledged restore is not committed");
        (void)task_require(task,
                           reply->restore.zxid > reply->zxid &&
                               zxid_epoch(reply->restore.zxid) > skipped,
                           reply, "the restore does not skip enough epochs");
    }
    task_finish(task);
}

static void end_restore(struct task *task)
{
    struct operators *all = task->all;
    struct snapshot sent;

    if (task->expect_code == ZK_OK) {
        (void)load_snapshot(buf_bytes(&task->bytes), all->arena, &sent);
        tree_destroy(sent.tree);
        session_table_destroy(sent.sessions);
        all->restores =
            mem_grow(all->restores, &all->restores_capacity,
                     all->restores_count + 1, sizeof(all->restores[0]));
        all->restores[all->restores_count++] = sent.restored_hash;
    }
    send_step(task, ZK_RESTORE_END, (struct slice){0}, on_restore_end);
}

static void on_restore_step(struct task *task, const struct client_reply *reply)
{
    struct slice rest = slice_after(buf_bytes(&task->bytes), task->sent);
    bool valid = reply->code == ZK_OK;

    if (!task->authorized) {
        valid = reply->code == ZK_NO_AUTH;
    } else if (reply->code == ZK_THROTTLED_OP) {
        /* The leader may not have noticed that an earlier operator left. */
        valid = task->sent == 0 && task->all->restores_begun > 1;
    } else if (is_unsupported(task, reply)) {
        valid = true;
    } else if (reply->code == ZK_BAD_ARGUMENTS) {
        valid = task->sent > 0 && (task->expect_code == ZK_BAD_ARGUMENTS ||
                                   was_aborted(task, reply));
    }
    if (!task_require(task, valid, reply, "wrong result of a restore step")) {
        return;
    }
    if (reply->code != ZK_OK) {
        task_finish(task);
    } else if (!reply->restore.done) {
        unsigned leader =
            change_machine(task->sim, (unsigned)reply->restore.leader);

        if (leader != 0 && task->step++ < REDIRECTS_MAX) {
            task_connect(task, leader);
        } else {
            task_finish(task);
        }
    } else if (task_draw(task, 32) == 0) {
        task_abandon(task);
    } else if (rest.len == 0) {
        end_restore(task);
    } else {
        /* A piece may end in the middle of a record. */
        rest.len = min_size(min_size(rest.len, PIECE_SIZE_MAX),
                            1 + (size_t)task_draw(task, task->bytes.len));
        task->sent += rest.len;
        send_step(task, ZK_RESTORE_RECORDS, rest, on_restore_step);
    }
}

void restore_task_begin(struct task *task)
{
    uint64_t defect = task_draw(task, 16);

    select_records(task, defect == 0);
    task->expect_code = defect == 0 ? ZK_BAD_ARGUMENTS : ZK_OK;
    if (defect == 1 && task->bytes.len > 0) {
        task->bytes.data[task->bytes.len - 1] ^= 1; /* breaks a checksum */
        task->expect_code = ZK_BAD_ARGUMENTS;
    } else if (defect == 2 && task->bytes.len > 0) {
        task->bytes.len--;
        task->expect_code = ZK_BAD_ARGUMENTS;
    }
    task->all->restores_begun++;
    task->elections = count_elections(task);
    task->incarnation = server_of(task->sim, task->server)->incarnation;
    send_step(task, ZK_RESTORE_BEGIN, (struct slice){0}, on_restore_step);
}

/* Returns what is wrong with the tree that a leader has proposed. */
static const char *check_staged(const struct operators *all,
                                const struct snapshot *staged, zxid_t zxid)
{
    const struct znode *config = tree_find(staged->tree, CONFIG_PATH);
    zxid_t members_zxid;
    struct zk_stat stat;

    (void)checker_members_at(all->sim->checker, zxid, &members_zxid);
    if (staged->members_zxid != members_zxid) {
        return "does not keep the last membership record";
    }
    znode_stat(config, &stat);
    if (stat.czxid != zxid || session_count(staged->sessions) != 0) {
        return "keeps sessions or does not recreate /zookeeper/config";
    }
    for (size_t i = 0; i < all->restores_count; i++) {
        if (all->restores[i] == staged->restored_hash) {
            return NULL;
        }
    }
    return "installs a tree that no administrator has sent";
}

static void on_tree_replaced(struct operators *all, struct slice list,
                             zxid_t zxid)
{
    struct sim *sim = all->sim;
    struct snapshot staged;
    const char *problem = load_snapshot(list, all->arena, &staged)
                              ? check_staged(all, &staged, zxid)
                              : "has invalid records";

    if (problem != NULL) {
        sim_fail(sim, "Operator: the restore at 0x%llx %s",
                 (unsigned long long)zxid, problem);
    }
    sim_count(sim, "restores proposed by a leader");
    session_table_destroy(staged.sessions);
    checker_restores(sim->checker, zxid, staged.tree);
    if (sim->histories != NULL) {
        (void)load_snapshot(list, all->arena, &staged);
        session_table_destroy(staged.sessions);
        histories_restored(sim->histories, zxid, staged.tree);
    }
}

void operators_on_store_op(struct operators *all, unsigned server,
                           const struct store_op *op)
{
    struct buf *staged = &all->staged[server];
    struct restore_part part;

    if (op->type != STORE_APPEND ||
        !restore_part_decode(blob_bytes(op->payload), &part)) {
        return;
    }
    if (part.first) {
        buf_clear(staged);
    }
    buf_append(staged, part.records);
    /* The leader is the first to log the last part, and has logged the others
     * just before. */
    if (checker_lacks_restored_tree(all->sim->checker, op->zxid)) {
        on_tree_replaced(all, buf_bytes(staged), op->zxid);
    }
}
