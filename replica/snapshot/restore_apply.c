/* Applies a restore on every server (docs/internals/zab.md#restoring-a-backup).
 *
 * The parts of the backup arrive as consecutive log records and are staged in
 * memory. Any other transaction discards the staged parts. No checkpoint is
 * taken while parts are staged, so the log keeps all of them for a restart and
 * for lagging learners.
 *
 * The last log record replaces the tree, and writes a checkpoint that deletes
 * every old record and then adds the staged records. If the server crashes
 * before that checkpoint is durable, the server replays the restore. */
#include "base/mem.h"
#include "proto/restore_part.h"
#include "replica/replica_internal.h"

#define SCRATCH_SIZE ((size_t)4 * 1024)

void restore_apply_init(struct replica *r)
{
    ring_init(&r->staged.parts, sizeof(struct blob *));
}

void restore_discard_staged(struct replica *r)
{
    struct staged_restore *staged = &r->staged;

    for (; staged->parts.count > 0; ring_pop(&staged->parts)) {
        blob_unref(*(struct blob **)ring_at(&staged->parts, 0));
    }
    staged->bytes = 0;
}

void restore_apply_deinit(struct replica *r)
{
    restore_discard_staged(r);
    ring_deinit(&r->staged.parts);
}

void restore_stage_txn(struct replica *r, struct slice payload)
{
    struct staged_restore *staged = &r->staged;
    struct restore_part part;

    if (!restore_part_decode(payload, &part)) {
        restore_discard_staged(r);
        return;
    }
    if (part.first) {
        restore_discard_staged(r);
    } else if (!restore_is_staged(r)) {
        /* An older release has taken a checkpoint after the first part. */
        return;
    }
    *(struct blob **)ring_push(&staged->parts) = blob_copy(part.records);
    staged->bytes += part.records.len;
}

/* Disconnects all clients, and ends the sessions that only this server
 * knows. */
static void stop_using_old_tree(struct replica *r)
{
    r->load.active = true;
    CONNS_EACH (r, conn, after) {
        if (conn->state != CONN_NEW) {
            conn_close(r, conn, "the data was replaced by a restore");
        }
    }
    local_sessions_drop_all(r);
    read_only_end(r);
    containers_clear_candidates(r);
    /* An observer master must not send the new checkpoint before it has
     * forwarded the restore. */
    observer_master_stop(r, "the observer master is restoring a backup");
}

/* Appends deletions for the next sessions and znodes of the old tree. Returns
 * true if none are left. */
static bool delete_old_records(struct replica *r, struct buf *list)
{
    struct staged_restore *staged = &r->staged;
    const struct znode *root = tree_find(r->tree, SLICE_LITERAL("/"));
    struct arena *scratch = arena_create(SCRATCH_SIZE);

    while (staged->old_session != NULL && !budget_exhausted(&r->budget)) {
        record_delete_session(list, session_id(staged->old_session));
        staged->old_session = session_next(r->sessions, staged->old_session);
        budget_charge(&r->budget, COST_OLD_RECORD);
    }
    while (staged->old_znode != NULL && !budget_exhausted(&r->budget)) {
        arena_reset(scratch);
        record_delete_znode(
            list, tree_build_znode_path(r->tree, staged->old_znode, scratch));
        staged->old_znode = znode_walk_next(root, staged->old_znode);
        budget_charge(&r->budget, COST_OLD_RECORD);
    }
    arena_destroy(scratch);
    return staged->old_session == NULL && staged->old_znode == NULL;
}

/* Adds the next changes of the old tree, or else its next deletions, to the
 * checkpoint. The changes are needed for the records that were deleted after
 * the previous checkpoint. Returns true if the old tree is no longer needed. */
static bool write_old_tree(struct replica *r)
{
    size_t max = max_znodes_per_step(r);
    struct buf list = {0};
    bool done = session_encode_dirty(r->sessions, max, &list) &&
                tree_encode_dirty(r->tree, max, &list) &&
                delete_old_records(r, &list);

    /* The new tree assigns the IDs of its ACL records from the beginning. */
    if (done) {
        tree_delete_acl_records(r->tree, &list);
    }
    if (list.len > 0) {
        checkpoint_send_part(r, blob_copy(buf_bytes(&list)));
    }
    buf_deinit(&list);
    budget_yield(&r->budget);
    return done;
}

/* Loads the next staged part into the tree and adds the part to the checkpoint.
 * Returns true if that was the last part. */
static bool load_next_part(struct replica *r)
{
    struct staged_restore *staged = &r->staged;
    struct blob *records = *(struct blob **)ring_at(&staged->parts, 0);
    bool last = staged->parts.count == 1;

    ring_pop(&staged->parts);
    load_records(r, blob_bytes(records));
    budget_yield(&r->budget);
    /* The last part contains the marker, which must complete the checkpoint
     * only after the tree has been verified. */
    if (last) {
        load_verify(r, r->delivery.zxid);
    }
    if (r->server.fatal) {
        blob_unref(records);
    } else if (last) {
        r->zxid_delivered = r->delivery.zxid;
        r->zxid_permissions = r->delivery.zxid;
        checkpoint_finish_restore(r, records);
    } else {
        checkpoint_send_part(r, records);
    }
    return last;
}

static void begin_replacing(struct replica *r)
{
    struct staged_restore *staged = &r->staged;

    if (!restore_is_staged(r)) {
        replica_fatal(r,
                      "reason=\"the log lacks the beginning of a restored "
                      "backup\" zxid=0x%llx",
                      (unsigned long long)r->delivery.zxid)
            ->log.damage = true;
        return;
    }
    restore_on_committed(r);
    stop_using_old_tree(r);
    staged->old_session = session_next(r->sessions, NULL);
    staged->old_znode = tree_find(r->tree, SLICE_LITERAL("/"));
    staged->phase = RESTORE_DELETING;
}

bool restore_apply_continue(struct replica *r)
{
    struct staged_restore *staged = &r->staged;

    switch (staged->phase) {
        case RESTORE_STAGING:
            begin_replacing(r);
            return false;
        case RESTORE_DELETING:
            if (write_old_tree(r)) {
                load_clear_tree(r);
                staged->phase = RESTORE_LOADING;
            }
            return false;
        case RESTORE_LOADING:
            if (load_next_part(r)) {
                staged->phase = RESTORE_WRITING;
            }
            return false;
        case RESTORE_WRITING:
            break;
    }
    staged->phase = RESTORE_STAGING;
    staged->bytes = 0;
    r->load.active = false;
    if (r->role.leading) {
        /* Start the timeout of the placeholder session, if there is one. */
        session_touch_all(r->sessions, r->now_ms);
    }
    return true;
}
