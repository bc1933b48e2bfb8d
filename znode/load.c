/* Loads the tree from the checkpoint's records. */
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "znode/tree_internal.h"

/* Limit for room that is allocated in advance, as an expected count may be
 * wrong. */
#define EXPECTED_MAX ((size_t)1 << 24)
/* Old nodes that are freed for each new one, and in one slice of their own. */
#define FREED_PER_RECORD 4
#define FREED_PER_SLICE 1024

void tree_load_begin(struct tree *tree)
{
    struct retired_nodes *retired = MEM_NEW(struct retired_nodes);

    CHECK(tree->work.txn == NULL);
    cursors_end(tree);
    retired->nodes = tree->nodes;
    retired->next = tree->retired;
    tree->retired = retired;
    hash_table_init(&tree->nodes);
    acl_table_finish(&tree->acls);
    acl_table_init(&tree->acls, tree->hash_seed);
    ephemerals_finish(&tree->ephemerals);
    ephemerals_init(&tree->ephemerals, tree->hash_seed);
    quotas_finish(&tree->quotas);
    quotas_init(&tree->quotas, tree->hash_seed);
    fences_clear(&tree->fences);
    collect_finish(&tree->collect);
    child_lists_finish(&tree->child_lists);
    child_lists_init(&tree->child_lists, tree->hash_seed);
    dirty_finish(&tree->dirty);
    tree->digest = 0;
    tree->data_size = 0;
    tree->load_parent = NULL;
    buf_clear(&tree->load_last);
    tree_create_builtin(tree);
    tree->loading = true;
}

void tree_load_expect(struct tree *tree, uint64_t count)
{
    hash_table_reserve(&tree->nodes,
                       count < EXPECTED_MAX ? (size_t)count : EXPECTED_MAX);
}

static void set_fields(struct tree *tree, struct znode *node,
                       const struct znode_record *record)
{
    node->czxid = record->czxid;
    node->mzxid = record->mzxid;
    node->pzxid = record->pzxid;
    node->ctime_ms = record->ctime_ms;
    node->mtime_ms = record->mtime_ms;
    node->version = record->version;
    node->aversion = record->aversion;
    node->sequence = record->sequence;
    node->acl_id = acl_table_ref(&tree->acls, record->acl, record->acl_count);
}

/* The built-in nodes exist already, and their first record sets their fields. A
 * second record for any other node is an error. */
static int load_builtin(struct tree *tree, struct znode *node,
                        const struct znode_record *record)
{
    uint64_t path_digest = digest_path(record->path);
    uint32_t acl_id = node->acl_id;

    if ((node->flags & ZNODE_BUILTIN) == 0 ||
        (node->flags & ZNODE_FRESH) == 0 || record->ephemeral_owner != 0) {
        return ERR_CORRUPT;
    }
    tree->digest -= digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    tree->data_size -= node->data_len;
    set_fields(tree, node, record);
    acl_table_drop(&tree->acls, acl_id);
    node_set_data(node, record->data);
    tree->digest += digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    tree->data_size += node->data_len;
    node->flags &= (uint16_t)~ZNODE_FRESH;
    dirty_unmark(&tree->dirty, node);
    return 0;
}

/* If path sorts after all loaded so far, only a built-in node can have it. This
 * saves the look-up, which is most of a load's time. */
static bool is_known(struct tree *tree, struct slice path)
{
    const struct slice builtin = SLICE_LITERAL("/zookeeper");
    bool behind = slice_compare(path, buf_bytes(&tree->load_last)) > 0;

    if (behind) {
        buf_clear(&tree->load_last);
        buf_append(&tree->load_last, path);
    }
    return (!behind || slice_starts_with(path, builtin)) &&
           tree_find_own(tree, path) != NULL;
}

/* Records come in the order of their keys, so most have the same parent as the
 * one before. parent_path ends in a slash here. */
static struct znode *find_parent(struct tree *tree, struct slice parent_path)
{
    struct slice known = buf_bytes(&tree->load_parent_path);
    struct slice plain = parent_path;

    if (tree->load_parent != NULL && slice_equal(known, parent_path)) {
        return tree->load_parent;
    }
    if (plain.len == 2) {
        return NULL; /* the parent's path would end in a slash */
    }
    plain.len -= plain.len > 1;
    tree->load_parent = tree_find_own(tree, plain);
    buf_clear(&tree->load_parent_path);
    buf_append(&tree->load_parent_path, parent_path);
    return tree->load_parent;
}

/* Adds the node to the side tables. Its parent may be a container, which can
 * then no longer be deleted. */
static void link_new(struct tree *tree, struct znode *node, struct slice path)
{
    if (node_is_ephemeral(node)) {
        ephemerals_add(&tree->ephemerals, node, path.len);
    }
    collect_update(&tree->collect, node);
    if (node->parent->children_count == 1) {
        collect_update(&tree->collect, node->parent);
    }
    if ((node->flags & (ZNODE_LIMITS | ZNODE_USAGE)) != 0) {
        quota_node_added(tree, node, path);
    }
}

int tree_load(struct tree *tree, const struct znode_record *record)
{
    struct slice path = record->path;
    struct znode *parent;
    struct znode *node;
    size_t slash = path.len;

    tree->loading = true;
    /* The rest is freed later. */
    (void)tree_free_retired(tree, FREED_PER_RECORD);
    while (slash > 0 && path.ptr[slash - 1] != '/') {
        slash--;
    }
    if (slash == path.len) {
        bool root = slice_equal(path, SLICE_LITERAL("/"));

        return root ? load_builtin(tree, tree->root, record) : ERR_CORRUPT;
    }
    if (is_known(tree, path)) {
        return load_builtin(tree, tree_find_own(tree, path), record);
    }
    parent =
        slash == 0 ? NULL : find_parent(tree, (struct slice){path.ptr, slash});
    if (parent == NULL || node_is_ephemeral(parent)) {
        return ERR_CORRUPT;
    }
    node = node_create(tree->pool, slice_after(path, slash), record->data,
                       record->ephemeral_owner);
    if (node_is_ephemeral(node) && record->sequence != 0) {
        node_destroy(tree->pool, node);
        return ERR_CORRUPT;
    }
    set_fields(tree, node, record);
    node->flags |= quota_flags(path);
    tree_insert(tree, parent, node, path);
    link_new(tree, node, path);
    return 0;
}

void tree_load_end(struct tree *tree)
{
    tree->loading = false;
    tree->load_parent = NULL;
    buf_finish(&tree->load_last);
    buf_finish(&tree->load_parent_path);
    ephemerals_sort(&tree->ephemerals);
    quota_count_all(tree);
}

bool tree_load_free(struct tree *tree)
{
    return tree_free_retired(tree, FREED_PER_SLICE);
}
