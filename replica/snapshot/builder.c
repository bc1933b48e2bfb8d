/* Builds a tree and its sessions from records and transactions, and encodes the
 * result as the records of a checkpoint. */
#include "replica/snapshot/builder.h"

#include "base/arena.h"
#include "base/check.h"
#include "base/mem.h"
#include "session/session.h"
#include "znode/tree.h"

#define CHUNK_BYTES ((size_t)256 * 1024)
#define ARENA_SIZE ((size_t)64 * 1024)
/* An arbitrary expiry granularity, because sessions never expire in the
 * builder. */
#define BUCKET_MS 2000

struct copy {
    struct tree *tree;
    struct session_table *sessions;
    /* The next records to encode. All sessions precede the znodes. */
    const struct session *session;
    const struct znode *znode;
    bool begun;          /* True once the marker record has been encoded. */
    struct arena *arena; /* Reset for each transaction. */
    struct buf path;     /* The path of the current record. */
};

struct copy *copy_create(uint64_t hash_seed)
{
    struct copy *copy = MEM_NEW(struct copy);

    copy->tree = tree_create(hash_seed);
    copy->sessions = session_table_create(hash_seed, BUCKET_MS);
    copy->arena = arena_create(ARENA_SIZE);
    tree_load_begin(copy->tree);
    return copy;
}

void copy_destroy(struct copy *copy)
{
    if (copy == NULL) {
        return;
    }
    tree_destroy(copy->tree);
    session_table_destroy(copy->sessions);
    arena_destroy(copy->arena);
    buf_finish(&copy->path);
    mem_free(copy);
}

int copy_session(struct copy *copy, const struct session_record *session)
{
    return session_load(copy->sessions, session);
}

int copy_znode(struct copy *copy, const struct znode_record *znode)
{
    return tree_load(copy->tree, znode);
}

void copy_loaded(struct copy *copy)
{
    tree_load_end(copy->tree);
}

static void apply_session(struct copy *copy, zxid_t zxid, const struct txn *txn)
{
    struct session *session = session_find(copy->sessions, txn->session_id);

    if (txn->op == ZK_OP_CREATE_SESSION && session == NULL) {
        (void)session_add(copy->sessions, txn->session_id,
                          txn->create_session.timeout_ms,
                          txn->create_session.password,
                          session_begin_zxid(txn->origin_id, zxid));
    } else if (txn->op == ZK_OP_CLOSE_SESSION && session != NULL) {
        session_remove(copy->sessions, session);
    }
}

void copy_txn(struct copy *copy, zxid_t zxid, const struct txn *txn)
{
    arena_reset(copy->arena);
    if (txn->op != ZK_OP_CREATE_SESSION) {
        tree_replay(copy->tree, zxid, txn, copy->arena);
    }
    apply_session(copy, zxid, txn);
}

/* ---- records ---- */

static void put_marker(const struct copy *copy, zxid_t zxid, struct buf *list)
{
    struct marker_record marker = {
        .zxid = zxid,
        .tree_digest = tree_digest(copy->tree),
        .session_digest = session_digest(copy->sessions),
        /* tree_count() counts the root twice. */
        .znode_count = tree_count(copy->tree) - 1,
        .session_count = session_count(copy->sessions),
    };

    record_put_marker(list, &marker);
}

static void put_znode(struct copy *copy, const struct znode *node,
                      struct buf *list)
{
    struct znode_record record;

    tree_record(copy->tree, node, &copy->path, &record);
    record_put_znode(list, &record);
}

static void put_session(const struct session *session, struct buf *list)
{
    struct session_record record = {.id = session_id(session),
                                    .timeout_ms = session_timeout_ms(session),
                                    .zxid = session_zxid(session)};

    session_password_copy(session, record.password);
    record_put_session(list, &record);
}

bool copy_take(struct copy *copy, zxid_t zxid, struct buf *list)
{
    const struct znode *root = tree_find(copy->tree, SLICE_LITERAL("/"));

    if (!copy->begun) {
        copy->begun = true;
        copy->session = session_next(copy->sessions, NULL);
        copy->znode = root;
        put_marker(copy, zxid, list);
    }
    while (copy->session != NULL && list->len < CHUNK_BYTES) {
        put_session(copy->session, list);
        copy->session = session_next(copy->sessions, copy->session);
    }
    while (copy->znode != NULL && list->len < CHUNK_BYTES) {
        put_znode(copy, copy->znode, list);
        copy->znode = znode_walk_next(root, copy->znode);
    }
    return copy->znode == NULL;
}
