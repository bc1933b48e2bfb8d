/* Loads a ZooKeeper snapshot, replays the transaction logs, and verifies the
 * result against ZooKeeper's digest. */
#include "server/import/load.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "proto/apache/digest.h"
#include "proto/apache/snapshot.h"
#include "server/import/files/history.h"
#include "server/import/progress.h"

enum { ARENA_CHUNK = 65536, BUCKET_MS = 2000 };

struct loading {
    struct loaded *loaded;
    struct arena *arena;
    struct progress progress;
    /* ZooKeeper's digest of the tree as of digest_zxid. digest_version is 0 if
     * no digest is known. */
    int32_t digest_version;
    zxid_t digest_zxid;
    uint64_t digest;
};

static void begin(struct loaded *loaded)
{
    tree_load_begin(loaded->tree);
    session_load_begin(loaded->sessions);
}

static int take_item(struct loading *loading, const struct apache_item *item)
{
    struct loaded *loaded = loading->loaded;

    switch (item->type) {
        case APACHE_ITEM_SESSION:
            return session_load(loaded->sessions, &item->session);
        case APACHE_ITEM_NODE: {
            struct znode_record node = item->node;

            if (zk_owner_kind(node.ephemeral_owner) == ZK_NODE_EPHEMERAL) {
                node.sequence = 0; /* an ephemeral znode cannot have children */
            }
            return tree_load(loaded->tree, &node);
        }
        case APACHE_ITEM_END:
            loading->digest_version = item->end.digest_version;
            loading->digest_zxid = item->end.digest_zxid;
            loading->digest = item->end.digest;
            return 0;
    }
    return 0;
}

static int load_snapshot(struct loading *loading,
                         const struct apache_name *name,
                         char text[APACHE_TEXT_SIZE])
{
    struct apache_snapshot *snapshot =
        apache_snapshot_create(APACHE_SNAPSHOT_FILE);
    struct apache_file *file;
    struct apache_item item = {0};
    struct apache_error error;
    int err = apache_file_open(name->path, &file, text);

    while (err == 0) {
        err = apache_snapshot_next(snapshot, &item, &error);
        if (err == ERR_NOT_FOUND) {
            struct slice piece;

            err = apache_file_read(file, &piece, text);
            if (err == 0 && piece.len > 0) {
                apache_snapshot_feed(snapshot, piece);
            } else if (err == 0) {
                apache_snapshot_feed_end(snapshot);
            }
            progress_show(&loading->progress, name->path,
                          apache_file_progress(file),
                          tree_count(loading->loaded->tree), "znodes");
            continue;
        }
        if (err == 0) {
            err = take_item(loading, &item);
            if (err != 0) {
                error = (struct apache_error){
                    .text = "a node has no parent, or is there twice"};
            }
        }
        if (err != 0) {
            (void)snprintf(text, APACHE_TEXT_SIZE, "%s: offset %" PRIu64 ": %s",
                           name->path, error.offset, error.text);
        } else if (item.type == APACHE_ITEM_END) {
            break;
        }
    }
    tree_load_end(loading->loaded->tree);
    apache_file_close(file);
    apache_snapshot_destroy(snapshot);
    return err;
}

/* Loads the newest valid snapshot. The very newest is often incomplete, because
 * ZooKeeper was still writing it when it stopped. */
static int load_newest(struct loading *loading,
                       const struct apache_directory *directory,
                       char text[APACHE_TEXT_SIZE])
{
    struct loaded *loaded = loading->loaded;

    for (size_t i = 0; i < directory->snapshots_count; i++) {
        const struct apache_name *name = &directory->snapshots[i];
        int err;

        begin(loaded);
        err = load_snapshot(loading, name, text);
        if (err == 0) {
            loaded->snapshot = name->path;
            loaded->zxid = name->zxid;
            return 0;
        }
        if (err == ERR_IO) {
            return err;
        }
        buf_printf(&loaded->notes, "left out a damaged snapshot: %s\n", text);
    }
    begin(loaded);
    loading->digest_version = 0;
    tree_load_end(loaded->tree);
    return 0;
}

/* Replays one transaction. The snapshot is fuzzy, so it may already contain the
 * transaction's changes, including those to sessions. */
static void replay(struct loading *loading, const struct apache_txn *txn)
{
    struct session_table *sessions = loading->loaded->sessions;
    struct tree *tree = loading->loaded->tree;
    const struct txn *ours = &txn->txn;
    struct session *session = session_find(sessions, ours->session_id);

    if (ours->op == ZK_OP_CREATE_SESSION) {
        if (session != NULL) {
            session_remove(sessions, session);
        }
        (void)session_add(sessions, ours->session_id,
                          ours->create_session.timeout_ms,
                          ours->create_session.password, txn->zxid);
    } else if (ours->op == ZK_OP_CLOSE_SESSION && session != NULL) {
        session_remove(sessions, session);
    }
    for (size_t i = 0; i < txn->paths_count; i++) {
        struct txn remove = {.op = ZK_OP_DELETE, .request_op = ZK_OP_DELETE};

        remove.remove.path = txn->paths[i];
        tree_replay(tree, txn->zxid, &remove, loading->arena);
    }
    tree_replay(tree, txn->zxid, ours, loading->arena);
}

static int replay_logs(struct loading *loading,
                       const struct apache_directory *directory,
                       char text[APACHE_TEXT_SIZE])
{
    struct loaded *loaded = loading->loaded;
    struct apache_history *history =
        apache_history_create(directory, loaded->zxid);
    struct apache_txn txn;
    const char *torn;
    int err;

    while ((err = apache_history_next(history, &txn, text)) == 0) {
        arena_reset(loading->arena);
        replay(loading, &txn);
        loaded->zxid = txn.zxid;
        loaded->time_ms = txn.txn.time_ms;
        loaded->txns++;
        if (txn.digest_version != 0 || loading->digest_zxid < txn.zxid) {
            loading->digest_version = txn.digest_version;
            loading->digest_zxid = txn.zxid;
            loading->digest = txn.digest;
        }
        progress_show(&loading->progress, "logs", 0, loaded->txns,
                      "transactions");
    }
    torn = apache_history_torn(history);
    if (*torn != '\0') {
        buf_printf(&loaded->notes,
                   "left out what was being written when a server ended:\n%s",
                   torn);
    }
    apache_history_destroy(history);
    return err == ERR_NOT_FOUND ? 0 : err;
}

/* Checks that the logs reach the zxid of the newest snapshot, in case that
 * snapshot was skipped as corrupt. The exception is a new leader's snapshot,
 * which can be named after an epoch that has no transactions yet. */
static int check_end(const struct loaded *loaded,
                     const struct apache_directory *directory,
                     char text[APACHE_TEXT_SIZE])
{
    zxid_t newest =
        directory->snapshots_count > 0 ? directory->snapshots[0].zxid : 0;

    if (loaded->snapshot == NULL && loaded->txns == 0) {
        (void)snprintf(text, APACHE_TEXT_SIZE,
                       "there is no whole snapshot and no log to begin with");
        return ERR_MALFORMED;
    }
    if (loaded->zxid >= newest ||
        (zxid_counter(newest) == 0 && directory->logs_count > 0)) {
        return 0;
    }
    (void)snprintf(
        text, APACHE_TEXT_SIZE,
        "the newest snapshot is damaged, and the logs end at 0x%" PRIx64
        ", before it",
        loaded->zxid);
    return ERR_MALFORMED;
}

/* Returns true if the znode was modified after zxid. A fuzzy snapshot includes
 * changes made while it was written, and without their transactions the tree
 * does not correspond to any single point in time. */
static bool is_later(const struct znode_record *node, zxid_t zxid)
{
    return (node->mzxid > zxid || node->pzxid > zxid) &&
           !slice_starts_with(node->path, SLICE_LITERAL("/zookeeper"));
}

static bool is_missing(const struct znode_record *node)
{
    return node->acl_count == 1 && node->acl->perms == 0 &&
           slice_equal(node->acl->id.scheme, apache_missing_acl->id.scheme);
}

/* Checks every znode for signs of a missing log, and compares the tree's digest
 * with ZooKeeper's. */
static int check_tree(struct loading *loading, char text[APACHE_TEXT_SIZE])
{
    struct loaded *loaded = loading->loaded;
    const struct znode *root = tree_find(loaded->tree, SLICE_LITERAL("/"));
    struct buf path = {0};
    uint64_t sum = 0;
    int err = 0;

    for (const struct znode *node = root; node != NULL && err == 0;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        tree_record(loaded->tree, node, &path, &record);
        sum += apache_digest_of(&record);
        if (is_missing(&record) || is_later(&record, loaded->zxid)) {
            (void)snprintf(text, APACHE_TEXT_SIZE,
                           "%s has changes behind 0x%" PRIx64
                           ", where the logs end: a log is missing",
                           loaded->snapshot, loaded->zxid);
            err = ERR_MALFORMED;
        }
    }
    buf_finish(&path);
    loaded->digest_known = loading->digest_version == APACHE_DIGEST_VERSION &&
                           loading->digest_zxid == loaded->zxid;
    loaded->digest_equal = loaded->digest_known && sum == loading->digest;
    return err;
}

/* Deletes the ephemeral znodes of sessions that no longer exist, as ZooKeeper
 * does at startup. */
static void close_dead_sessions(struct loading *loading)
{
    struct loaded *loaded = loading->loaded;
    uint64_t id = tree_ephemeral_session_next(loaded->tree, 0);

    while (id != 0) {
        uint64_t next = tree_ephemeral_session_next(loaded->tree, id);
        struct txn close = {.session_id = id,
                            .op = ZK_OP_CLOSE_SESSION,
                            .request_op = ZK_OP_CLOSE_SESSION};

        if (session_find(loaded->sessions, id) == NULL) {
            arena_reset(loading->arena);
            tree_replay(loaded->tree, loaded->zxid, &close, loading->arena);
            loaded->dead_sessions++;
        }
        id = next;
    }
}

int load_directory(const struct apache_directory *directory,
                   struct loaded *loaded, char text[APACHE_TEXT_SIZE])
{
    struct loading loading = {.loaded = loaded};
    int err;

    *loaded = (struct loaded){0};
    loaded->tree = tree_create(0);
    loaded->sessions = session_table_create(0, BUCKET_MS);
    loading.arena = arena_create(ARENA_CHUNK);
    err = load_newest(&loading, directory, text);
    if (err == 0) {
        err = replay_logs(&loading, directory, text);
    }
    if (err == 0) {
        err = check_end(loaded, directory, text);
    }
    if (err == 0) {
        err = check_tree(&loading, text);
    }
    if (err == 0) {
        close_dead_sessions(&loading);
    }
    arena_destroy(loading.arena);
    return err;
}

void load_finish(struct loaded *loaded)
{
    tree_destroy(loaded->tree);
    session_table_destroy(loaded->sessions);
    buf_finish(&loaded->notes);
    *loaded = (struct loaded){0};
}
