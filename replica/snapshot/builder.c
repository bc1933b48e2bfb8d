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

struct snapshot_builder {
    struct tree *tree;
    struct session_table *sessions;
    /* The next records to encode. All sessions precede the znodes. */
    const struct session *session;
    const struct znode *znode;
    bool begun;          /* True once the marker record has been encoded. */
    struct arena *arena; /* Reset for each transaction. */
    struct buf path;     /* The path of the current record. */
};

struct snapshot_builder *snapshot_builder_create(uint64_t hash_seed)
{
    struct snapshot_builder *builder = MEM_NEW(struct snapshot_builder);

    builder->tree = tree_create(hash_seed);
    builder->sessions = session_table_create(hash_seed, BUCKET_MS);
    builder->arena = arena_create(ARENA_SIZE);
    tree_load_begin(builder->tree);
    return builder;
}

void snapshot_builder_destroy(struct snapshot_builder *builder)
{
    if (builder == NULL) {
        return;
    }
    tree_destroy(builder->tree);
    session_table_destroy(builder->sessions);
    arena_destroy(builder->arena);
    buf_deinit(&builder->path);
    mem_free(builder);
}

int snapshot_builder_add_session(struct snapshot_builder *builder,
                                 const struct session_record *session)
{
    return session_load(builder->sessions, session);
}

int snapshot_builder_add_znode(struct snapshot_builder *builder,
                               const struct znode_record *znode)
{
    return tree_load(builder->tree, znode);
}

void snapshot_builder_end_records(struct snapshot_builder *builder)
{
    tree_load_end(builder->tree);
}

static void apply_session(struct snapshot_builder *builder, zxid_t zxid,
                          const struct txn *txn)
{
    struct session *session = session_find(builder->sessions, txn->session_id);

    if (txn->op == ZK_OP_CREATE_SESSION && session == NULL) {
        (void)session_add(builder->sessions, txn->session_id,
                          txn->create_session.timeout_ms,
                          txn->create_session.password,
                          session_creation_zxid(txn->origin_id, zxid));
    } else if (txn->op == ZK_OP_CLOSE_SESSION && session != NULL) {
        session_remove(builder->sessions, session);
    }
}

void snapshot_builder_apply_txn(struct snapshot_builder *builder, zxid_t zxid,
                                const struct txn *txn)
{
    arena_reset(builder->arena);
    if (txn->op != ZK_OP_CREATE_SESSION) {
        tree_replay(builder->tree, zxid, txn, builder->arena);
    }
    apply_session(builder, zxid, txn);
}

/* ---- records ---- */

static void encode_checkpoint_marker(const struct snapshot_builder *builder,
                                     zxid_t zxid, struct buf *list)
{
    struct marker_record marker = {
        .zxid = zxid,
        .tree_digest = tree_digest(builder->tree),
        .session_digest = session_digest(builder->sessions),
        /* tree_count() counts the root twice. */
        .znode_count = tree_count(builder->tree) - 1,
        .session_count = session_count(builder->sessions),
    };

    record_put_marker(list, &marker);
}

static void put_znode(struct snapshot_builder *builder,
                      const struct znode *node, struct buf *list)
{
    struct znode_record record;

    tree_fill_znode_record(builder->tree, node, &builder->path, &record);
    record_put_znode(list, &record);
}

static void put_session(const struct session *session, struct buf *list)
{
    struct session_record record = {.id = session_id(session),
                                    .timeout_ms = session_timeout_ms(session),
                                    .zxid = session_created_at_zxid(session)};

    session_password_copy(session, record.password);
    record_put_session(list, &record);
}

bool snapshot_builder_next_chunk(struct snapshot_builder *builder, zxid_t zxid,
                                 struct buf *list)
{
    const struct znode *root = tree_find(builder->tree, SLICE_LITERAL("/"));

    if (!builder->begun) {
        builder->begun = true;
        builder->session = session_next(builder->sessions, NULL);
        builder->znode = root;
        encode_checkpoint_marker(builder, zxid, list);
    }
    while (builder->session != NULL && list->len < CHUNK_BYTES) {
        put_session(builder->session, list);
        builder->session = session_next(builder->sessions, builder->session);
    }
    while (builder->znode != NULL && list->len < CHUNK_BYTES) {
        put_znode(builder, builder->znode, list);
        builder->znode = znode_walk_next(root, builder->znode);
    }
    return builder->znode == NULL;
}
