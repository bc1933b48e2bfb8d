/* Loads the tree and the sessions from the local checkpoint, at startup and
 * after a snapshot has been received. */
#include "base/check.h"
#include "base/err.h"
#include "replica/replica_internal.h"

/* Normally one chunk is loaded per step, but on average up to two arrive per
 * step. Once CHUNKS_WAITING_MAX are queued, a step loads CHUNKS_PER_STEP_MAX,
 * so that the chunks do not exhaust memory. */
#define CHUNKS_WAITING_MAX 16
#define CHUNKS_PER_STEP_MAX 3

/* The number of znodes to prefetch ahead in the hash table, because every
 * lookup would otherwise miss the CPU cache. */
#define EXPECTED_AHEAD 8

#define SCRATCH_SIZE ((size_t)4 * 1024)

void load_clear_tree(struct replica *r)
{
    r->load.marker_seen = false;
    r->checkpoint.dirty_since_ms = 0;
    r->checkpoint.txns = 0;
    r->checkpoint.txn_bytes = 0;
    r->cleanup = (struct cleanup){0};
    r->digests.count = 0;
    r->digests.check = SELF_CHECK_NONE;
    tree_load_begin(r->tree);
    session_load_begin(r->sessions);
}

void load_begin(struct replica *r)
{
    /* Disconnect the clients, because a snapshot does not say which watch
     * events they missed. Their setWatches requests will detect the changes. */
    CONNS_EACH (r, conn, after) {
        if (conn->state != CONN_NEW) {
            conn_close(r, conn, "server is reloading its data");
        }
    }
    resend_discard_orphans(r);
    read_only_end(r);
    ring_clear(&r->ordered_replies);
    r->load.active = true;
    r->load.count++;
    /* Everything stored from now on belongs to the new tree, unless another
     * snapshot arrived while this load was queued. Any checkpoint of the old
     * tree completed before the snapshot did. */
    r->load.tree_outdated = r->load.count <= r->load.last_outdated;
    r->checkpoint.seq = 0;
    members_record_set(r, 0, NULL);
    r->zxid_delivered = 0;
    r->epochs.size = 0;
    r->load.restored = last_restore_zxid(r);
    load_clear_tree(r);
}

static int load_entry(struct replica *r, const struct record_entry *entry,
                      struct arena *scratch)
{
    struct znode_record znode;
    struct session_record session;
    struct acl_record acl;
    int err;

    if (entry->key.len == 0 || slice_is_absent(entry->value)) {
        return ERR_CORRUPT;
    }
    if (record_acl_id(entry->key) != 0) {
        err = record_get_acl(entry, scratch, &acl);
        return err != 0 ? err : tree_load_acl(r->tree, &acl);
    }
    switch (entry->key.ptr[0]) {
        case 'n':
            err = record_get_znode(entry, scratch, &znode);
            return err != 0 ? err : tree_load(r->tree, &znode);
        case 's':
            err = record_get_session(entry, &session);
            return err != 0 ? err : session_load(r->sessions, &session);
        case 'm':
            r->load.marker_seen = true;
            err = record_get_marker(entry, &r->load.marker);
            /* Preallocate the tree from the znode count in the checkpoint's
             * marker record, which precedes the znodes. */
            if (err == 0) {
                tree_load_reserve(r->tree, r->load.marker.znode_count);
                r->epochs = r->load.marker.epochs;
            }
            return err != 0 ? err : members_record_load(r, entry);
        /* The membership record, which zab reads from the disk separately. */
        case 'c':
            return members_record_load(r, entry);
        default:
            return ERR_CORRUPT;
    }
}

void load_records(struct replica *r, struct slice list)
{
    struct slice ahead = list;
    /* Do not use the step's arena, which would accumulate the decoded ACL of
     * every znode in every chunk that the step loads. */
    struct arena *scratch = arena_create(SCRATCH_SIZE);
    struct record_entry entry, later;
    int err;

    CHECK(r->load.active);
    for (int i = 0; i < EXPECTED_AHEAD; i++) {
        /* Advance the prefetch position. Reaching the end of the list is
         * harmless. */
        (void)record_next(&ahead, &later);
    }
    while ((err = record_next(&list, &entry)) == 0) {
        if (record_next(&ahead, &later) == 0) {
            tree_prefetch(r->tree, slice_after(later.key, 1));
        }
        arena_reset(scratch);
        err = load_entry(r, &entry, scratch);
        if (err != 0) {
            break;
        }
    }
    arena_destroy(scratch);
    if (err != ERR_NOT_FOUND) {
        replica_fatal(
            r, "reason=\"checkpoint is corrupt: cannot load a record: %s\"",
            err_text(err))
            ->log.damage = true;
    }
}

void load_chunk(struct replica *r, struct blob *payload)
{
    uint64_t left = budget_left(&r->budget);
    uint64_t share = r->config.slice_units / CHUNKS_PER_STEP_MAX + 1;

    load_records(r, blob_bytes(payload));
    blob_unref(payload);
    if (r->route.queue.count < CHUNKS_WAITING_MAX || left <= share) {
        budget_yield(&r->budget);
    } else {
        /* Count the chunk as a fixed share of the step. The tree charges only
         * for the lookups of long paths, so its charges would let chunks with
         * long paths pile up, and would not limit chunks with short paths. */
        budget_grant(&r->budget, left - share);
    }
}

void load_verify(struct replica *r, zxid_t zxid)
{
    const struct marker_record *marker = &r->load.marker;

    CHECK(r->load.active);
    tree_load_end(r->tree);
    if (zxid == 0 && !r->load.marker_seen) {
        return; /* There was no checkpoint to load. */
    }
    if (!r->load.marker_seen || marker->zxid != zxid) {
        replica_fatal(
            r,
            "reason=\"checkpoint is corrupt: the record that marks it as "
            "complete is missing or has the wrong zxid\" zxid=0x%llx",
            (unsigned long long)zxid)
            ->log.damage = true;
    } else if (marker->znode_count != tree_count(r->tree) - 1 ||
               marker->session_count != session_count(r->sessions)) {
        replica_fatal(
            r,
            "reason=\"checkpoint is corrupt: records are missing\" znodes=%zu "
            "znodes_marked=%llu sessions=%zu sessions_marked=%llu",
            tree_count(r->tree) - 1, (unsigned long long)marker->znode_count,
            session_count(r->sessions),
            (unsigned long long)marker->session_count)
            ->log.damage = true;
    } else if (marker->tree_digest != tree_digest(r->tree) ||
               marker->session_digest != session_digest(r->sessions)) {
        replica_fatal(
            r, "reason=\"checkpoint is corrupt: digest mismatch\" zxid=0x%llx",
            (unsigned long long)zxid)
            ->log.damage = true;
    } else {
        replica_log(r, REPLICA_INFO, "loaded",
                    "zxid=0x%llx znodes=%zu sessions=%zu",
                    (unsigned long long)zxid, tree_count(r->tree),
                    session_count(r->sessions));
    }
}

void load_end(struct replica *r, zxid_t zxid)
{
    load_verify(r, zxid);
    r->load.active = false;
    r->zxid_delivered = zxid;
    r->zxid_permissions = zxid;
    r->resume.zxid_fences = 0;
    r->fence_changes = r->fences.table->changes;
    replay_buffer_reset(r);
    r->checkpoint.zxid = zxid;
    /* The log may still contain the restore, but a learner that lacks the
     * restore must get a snapshot. */
    if (last_restore_zxid(r) != 0 && !r->load.tree_outdated) {
        checkpoint_report_to_zab(r);
    }
    if (last_restore_zxid(r) != r->load.restored) {
        local_sessions_drop_all(r);
    }
    if (r->members.record.payload != NULL ||
        r->members.static_record.payload != NULL) {
        members_notify_changed(r);
    }
}
