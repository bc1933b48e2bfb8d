/* Loads the tree from the checkpoint's records. */
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "znode/tree_internal.h"

/* The number of znodes of a replaced tree that are freed for each loaded
 * record, and in each call of tree_free_old_znodes(). */
#define FREED_PER_RECORD 4
#define FREED_PER_SLICE 1024
/* A large record frees a znode for every this many bytes. Znodes are freed in
 * random order, so large records cannot reuse the memory until nearly the whole
 * replaced tree is gone. */
#define BYTES_PER_FREED 32

void tree_load_begin(struct tree *tree)
{
    struct retired_nodes *retired = MEM_NEW(struct retired_nodes);

    CHECK(tree->work.txn == NULL);
    cursors_invalidate_all(tree);
    tree->verification.active = false;
    retired->nodes = tree->nodes;
    retired->next = tree->retired;
    tree->retired = retired;
    hash_table_init(&tree->nodes);
    acl_table_deinit(&tree->acls);
    acl_table_init(&tree->acls, tree->hash_seed);
    ephemerals_deinit(&tree->ephemerals);
    ephemerals_init(&tree->ephemerals, tree->hash_seed);
    quotas_deinit(&tree->quotas);
    quotas_init(&tree->quotas, tree->hash_seed);
    fences_clear(&tree->fences);
    container_gc_deinit(&tree->collect);
    child_lists_deinit(&tree->child_lists);
    child_lists_init(&tree->child_lists, tree->hash_seed);
    dirty_deinit(&tree->dirty);
    tree->digest = 0;
    tree->data_size = 0;
    tree->nodes_memory = 0;
    tree->load_expected = 0;
    tree->load_parent = NULL;
    buf_clear(&tree->load_last);
    tree_create_builtin(tree);
    tree->unload_next = tree->root;
    tree->loading = true;
}

void tree_load_reserve(struct tree *tree, uint64_t count)
{
    tree->load_expected = (size_t)count;
}

int tree_load_acl(struct tree *tree, const struct acl_record *record)
{
    return acl_table_load(&tree->acls, record);
}

/* Sets the znode's fields. If the record refers to an ACL record, loaded_acl is
 * the ID of that ACL in the table. */
static void copy_record_fields(struct tree *tree, struct znode *node,
                               const struct znode_record *record,
                               uint32_t loaded_acl)
{
    node->czxid = record->czxid;
    node->mzxid = record->mzxid;
    node->pzxid = record->pzxid;
    node->ctime_ms = record->ctime_ms;
    node->mtime_ms = record->mtime_ms;
    node->version = record->version;
    node->aversion = record->aversion;
    node->sequence = record->sequence;
    if (record->acl_record != 0) {
        node->acl_id = loaded_acl;
        acl_table_ref_id(&tree->acls, loaded_acl);
    } else {
        node->acl_id =
            acl_table_ref(&tree->acls, record->acl, record->acl_count);
        node->flags |= ZNODE_ACL_COPY;
        acl_table_add_copy(&tree->acls, node->acl_id);
    }
}

/* Loads a record for a znode that already exists. This is valid only for the
 * first record of a built-in znode, which sets that znode's fields. Any other
 * duplicate returns ERR_CORRUPT. */
static int load_builtin_znode(struct tree *tree, struct znode *node,
                              const struct znode_record *record,
                              uint32_t loaded_acl)
{
    uint64_t path_digest = digest_path(record->path);
    uint32_t acl_id = node->acl_id;

    if ((node->flags & ZNODE_BUILTIN) == 0 ||
        (node->flags & ZNODE_FRESH) == 0 || record->ephemeral_owner != 0) {
        return ERR_CORRUPT;
    }
    tree->digest -= digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    copy_record_fields(tree, node, record, loaded_acl);
    acl_table_unref_deferred(&tree->acls, acl_id);
    tree_set_node_data(tree, node, record->data);
    tree->digest += digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    node->flags &= (uint16_t)~ZNODE_FRESH;
    dirty_unmark(&tree->dirty, node);
    return 0;
}

/* Returns true if a znode with this path already exists. If the path sorts
 * after all paths loaded so far, only a built-in znode can match, so the lookup
 * is usually skipped. Lookups would otherwise dominate the load time. */
static bool path_already_loaded(struct tree *tree, struct slice path)
{
    const struct slice builtin = SLICE_LITERAL("/zookeeper");
    bool sorts_last = slice_compare(path, buf_bytes(&tree->load_last)) > 0;

    if (sorts_last) {
        buf_clear(&tree->load_last);
        buf_append(&tree->load_last, path);
    }
    return (!sorts_last || slice_starts_with(path, builtin)) &&
           tree_find_mutable(tree, path) != NULL;
}

/* Returns the parent znode, or NULL if it does not exist. parent_path includes
 * a trailing slash. The result is cached, because records arrive in key order
 * and most have the same parent as the previous record. */
static struct znode *find_parent(struct tree *tree, struct slice parent_path)
{
    struct slice known = buf_bytes(&tree->load_parent_path);
    struct slice plain = parent_path;

    if (tree->load_parent != NULL && slice_equal(known, parent_path)) {
        return tree->load_parent;
    }
    if (plain.len == 2) {
        /* Reject a parent path that would still end in a slash after the
         * trailing one is removed. */
        return NULL;
    }
    plain.len -= plain.len > 1;
    tree->load_parent = tree_find_mutable(tree, plain);
    buf_clear(&tree->load_parent_path);
    buf_append(&tree->load_parent_path, parent_path);
    return tree->load_parent;
}

/* Adds a loaded znode to the secondary indexes. If the parent is a container,
 * it is no longer eligible for deletion. */
static void index_loaded_znode(struct tree *tree, struct znode *node,
                               struct slice path)
{
    if (node_is_ephemeral(node)) {
        ephemerals_add(&tree->ephemerals, node, path.len);
    }
    container_gc_update(tree, node);
    if (node->parent->children_count == 1) {
        container_gc_update(tree, node->parent);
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
    uint32_t loaded_acl = 0;

    if (record->acl_record != 0 &&
        !acl_table_find_loaded(&tree->acls, record->acl_record, &loaded_acl)) {
        return ERR_CORRUPT;
    }
    tree->loading = true;
    if (tree->retired != NULL) {
        /* Free a few znodes of the replaced tree. Later calls free the rest. */
        size_t extra = (path.len + record->data.len) / BYTES_PER_FREED;

        if (!tree_free_replaced_znodes(tree, FREED_PER_RECORD + extra)) {
            budget_charge(tree->budget, extra);
        }
    }
    while (slash > 0 && path.ptr[slash - 1] != '/') {
        slash--;
    }
    if (slash == path.len) {
        bool root = slice_equal(path, SLICE_LITERAL("/"));

        return root ? load_builtin_znode(tree, tree->root, record, loaded_acl)
                    : ERR_CORRUPT;
    }
    if (path_already_loaded(tree, path)) {
        return load_builtin_znode(tree, tree_find_mutable(tree, path), record,
                                  loaded_acl);
    }
    parent =
        slash == 0 ? NULL : find_parent(tree, (struct slice){path.ptr, slash});
    if (parent == NULL || node_is_ephemeral(parent)) {
        return ERR_CORRUPT;
    }
    node = node_create(slice_after(path, slash), record->data,
                       record->ephemeral_owner);
    if (node_is_ephemeral(node) && record->sequence != 0) {
        node_destroy(node);
        return ERR_CORRUPT;
    }
    copy_record_fields(tree, node, record, loaded_acl);
    node->flags |= quota_flags_for_path(path);
    hash_table_grow_toward(&tree->nodes, tree->load_expected);
    tree_insert(tree, parent, node, path);
    index_loaded_znode(tree, node, path);
    return 0;
}

void tree_load_end(struct tree *tree)
{
    tree->loading = false;
    tree->load_expected = 0;
    tree->load_parent = NULL;
    buf_deinit(&tree->load_last);
    buf_deinit(&tree->load_parent_path);
    acl_table_load_end(&tree->acls);
    ephemerals_sort(&tree->ephemerals);
    quota_count_all(tree);
}

bool tree_free_old_znodes(struct tree *tree)
{
    return tree_free_replaced_znodes(tree, FREED_PER_SLICE);
}

bool tree_unload_next(struct tree *tree, struct buf *list)
{
    struct znode *node = tree->unload_next;
    struct znode_record record;

    CHECK(tree->loading);
    if (node == NULL) {
        return false;
    }
    if ((node->flags & ZNODE_FRESH) == 0) {
        tree_fill_znode_record(tree, node, &tree->scratch, &record);
        record_put_znode(list, &record);
    }
    tree->unload_next =
        (struct znode *)(uintptr_t)znode_walk_next(tree->root, node);
    /* Keep a parent until the paths of all its descendants have been built. */
    while (node->children_count == 0 && (node->flags & ZNODE_BUILTIN) == 0) {
        struct znode *parent = node->parent;

        hash_table_remove(&tree->nodes, &node->link);
        node_unlink_child(node);
        acl_table_unref_deferred(&tree->acls, node->acl_id);
        node_destroy(node);
        node = parent;
    }
    acl_table_flush_unrefs(&tree->acls);
    return true;
}
