/* Loads the tree and the sessions from our disk: at the start, and after a
 * snapshot was received. */
#include "base/check.h"
#include "base/err.h"
#include "replica/replica_internal.h"

/* Chunks may arrive faster than they are loaded. Above this number they are
 * loaded in the step that finds them, so that they do not fill the memory. */
#define CHUNKS_WAITING_MAX 16

/* How many znodes ahead the hash table is prefetched: each lookup is a cache
 * miss. */
#define EXPECTED_AHEAD 8

/* The czxid of the config node shows when the tree was restored from a backup:
 * restore.c. */
static zxid_t restored(const struct replica *r)
{
    struct zk_stat stat;

    znode_stat(tree_find(r->tree, SLICE_LITERAL("/zookeeper/config")), &stat);
    return (zxid_t)stat.czxid;
}

void load_begin(struct replica *r)
{
    /* After a received snapshot the events that a client missed are unknown:
     * its connection is closed, and its setWatches will find them. */
    CONNS_EACH (r, conn, after) {
        if (conn->state != CONN_NEW) {
            conn_close(r, conn, "the tree is loaded again");
        }
    }
    read_only_end(r);
    ring_clear(&r->ordered_replies);
    r->load.active = true;
    r->load.count++;
    /* What is stored from now on belongs to this tree. A checkpoint of the
     * older tree was complete before the snapshot was. */
    r->load.tree_outdated = false;
    r->checkpoint.seq = 0;
    r->digests.count = 0;
    r->load.marker_seen = false;
    members_record_set(r, 0, NULL);
    r->zxid_delivered = 0;
    r->checkpoint.dirty_since_ms = 0;
    r->checkpoint.txns = 0;
    r->checkpoint.txn_bytes = 0;
    r->load.restored = restored(r);
    tree_load_begin(r->tree);
    session_load_begin(r->sessions);
}

static int load_entry(struct replica *r, const struct record_entry *entry)
{
    struct znode_record znode;
    struct session_record session;
    int err;

    if (entry->key.len == 0 || slice_is_absent(entry->value)) {
        return ERR_CORRUPT;
    }
    switch (entry->key.ptr[0]) {
        case 'n':
            err = record_get_znode(entry, r->arena, &znode);
            return err != 0 ? err : tree_load(r->tree, &znode);
        case 's':
            err = record_get_session(entry, &session);
            return err != 0 ? err : session_load(r->sessions, &session);
        case 'm':
            r->load.marker_seen = true;
            err = record_get_marker(entry, &r->load.marker);
            if (err == 0) { /* the marker's key sorts first */
                tree_load_expect(r->tree, r->load.marker.znode_count);
            }
            return err;
        case 'c': /* zab/ reads this record from the disk */
            return members_record_load(r, entry);
        default:
            return ERR_CORRUPT;
    }
}

void load_chunk(struct replica *r, struct blob *payload)
{
    struct slice list = blob_bytes(payload);
    struct slice ahead = list;
    struct record_entry entry, later;
    int err;

    CHECK(r->load.active);
    for (int i = 0; i < EXPECTED_AHEAD; i++) {
        (void)record_next(&ahead, &later); /* fails at the end of the list */
    }
    while ((err = record_next(&list, &entry)) == 0) {
        if (record_next(&ahead, &later) == 0) {
            tree_prefetch(r->tree, slice_after(later.key, 1));
        }
        err = load_entry(r, &entry);
        if (err != 0) {
            break;
        }
    }
    if (err != ERR_NOT_FOUND) {
        replica_fatal(r, "reason=\"the checkpoint is damaged: a record %s\"",
                      err_text(err))
            ->log.damage = true;
    }
    blob_unref(payload);
    if (r->route.queue.count < CHUNKS_WAITING_MAX) {
        budget_yield(&r->budget); /* one chunk for each slice */
    }
}

/* Checks that what was loaded is what was stored, by counts and digests. */
void load_end(struct replica *r, zxid_t zxid)
{
    const struct marker_record *marker = &r->load.marker;

    CHECK(r->load.active);
    tree_load_end(r->tree);
    r->load.active = false;
    r->zxid_delivered = zxid;
    r->zxid_permissions = zxid;
    r->checkpoint.zxid = zxid;
    if (zxid == 0 && !r->load.marker_seen) {
        return; /* the disk was empty */
    }
    if (!r->load.marker_seen || marker->zxid != zxid) {
        replica_fatal(r,
                      "reason=\"the checkpoint has no marker of its zxid\" "
                      "zxid=0x%llx",
                      (unsigned long long)zxid)
            ->log.damage = true;
    } else if (marker->znode_count != tree_count(r->tree) - 1 ||
               marker->session_count != session_count(r->sessions)) {
        replica_fatal(r,
                      "reason=\"the checkpoint is damaged: records are "
                      "missing\" znodes=%zu znodes_marked=%llu sessions=%zu "
                      "sessions_marked=%llu",
                      tree_count(r->tree) - 1,
                      (unsigned long long)marker->znode_count,
                      session_count(r->sessions),
                      (unsigned long long)marker->session_count)
            ->log.damage = true;
    } else if (marker->tree_digest != tree_digest(r->tree) ||
               marker->session_digest != session_digest(r->sessions)) {
        replica_fatal(r,
                      "reason=\"the checkpoint is damaged: its digests "
                      "differ\" zxid=0x%llx",
                      (unsigned long long)zxid)
            ->log.damage = true;
    } else {
        replica_log(r, REPLICA_INFO, "loaded",
                    "zxid=0x%llx znodes=%zu sessions=%zu",
                    (unsigned long long)zxid, tree_count(r->tree),
                    session_count(r->sessions));
    }
    if (restored(r) != r->load.restored) {
        locals_drop(r);
    }
    if (r->members.record.payload != NULL) {
        members_report(r);
    }
}
