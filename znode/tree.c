/* Finds, inserts and removes znodes. */
#include "znode/tree.h"

#include "base/check.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/prefetch.h"
#include "proto/path.h"
#include "znode/first_children.h"
#include "znode/tree_internal.h"
#include "znode/unlocked_entries.h"

/* Approximate size of a node with small data. */
#define EXPECTED_SIZE ((size_t)256)
/* The approximate memory per znode in the hash table and the dirty list. A
 * higher value would make existing trees exceed their treeMemoryMax. */
#define NODE_OVERHEAD 24
/* The number of children that cost one unit of the budget to count. */
#define CHILDREN_PER_UNIT 4

static const struct zk_acl open_acl[] = {
    {ZK_PERM_ALL,
     {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}},
};
static const struct zk_acl read_acl[] = {
    {ZK_PERM_READ,
     {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}},
};

static uint32_t hash_path(const struct tree *tree, struct slice path)
{
    return (uint32_t)hash_bytes(tree->hash_seed, path);
}

static struct znode *znode_from_link(struct hash_link *link)
{
    return (struct znode *)(void *)((char *)link -
                                    offsetof(struct znode, link));
}

/* Aborts if a memory error has changed the znode's path. A leader would
 * otherwise miss the znode and propose to create it again, and no intact server
 * could apply that transaction. */
static void check_path_is_intact(const struct tree *tree,
                                 const struct znode *node)
{
    size_t len = node_path_len(node);
    struct buf path = {0};

    node_write_path(node, buf_extend(&path, len), len);
    CHECK(hash_path(tree, buf_bytes(&path)) == node->link.hash);
    buf_deinit(&path);
}

static struct znode *find_by_hash(const struct tree *tree, struct slice path,
                                  uint32_t hash)
{
    budget_charge_path(tree->budget, path.len);
    for (struct hash_link *link = hash_table_first(&tree->nodes, hash);
         link != NULL; link = link->chain) {
        struct znode *node = znode_from_link(link);

        /* Prefetch the rest of the znode, which the caller will read next. */
        prefetch((const char *)link + CACHE_LINE, EXPECTED_SIZE - CACHE_LINE);
        if (link->hash != hash) {
            continue;
        }
        if (node_has_path(node, path)) {
            return node;
        }
        check_path_is_intact(tree, node);
    }
    return NULL;
}

struct znode *tree_find_mutable(struct tree *tree, struct slice path)
{
    if (path.len == 1 && path.ptr[0] == '/') {
        return tree->root;
    }
    return find_by_hash(tree, path, hash_path(tree, path));
}

uint64_t tree_stat_digest(const struct tree *tree, const struct znode *node,
                          uint64_t path_digest)
{
    return digest_of_stat(path_digest, node,
                          acl_table_digest(&tree->acls, node->acl_id));
}

void queue_sibling_path(struct slice path, struct slice sibling,
                        struct buf *out)
{
    buf_clear(out);
    buf_append(out, slice_make(path.ptr, path.len - path_name(path).len));
    buf_append(out, sibling);
}

/* Returns the named child of a sibling of the znode at path, or NULL. */
static const struct znode *find_below_sibling(const struct tree *tree,
                                              struct slice path,
                                              struct slice sibling,
                                              struct slice name)
{
    struct buf whole = {0};
    const struct znode *node;

    queue_sibling_path(path, sibling, &whole);
    buf_append_text(&whole, "/");
    buf_append(&whole, name);
    node = tree_find(tree, buf_bytes(&whole));
    buf_deinit(&whole);
    return node;
}

bool queue_entry_is_locked(const struct tree *tree, struct slice entries_path,
                           struct slice name)
{
    return find_below_sibling(tree, entries_path, QUEUE_TAKEN, name) != NULL;
}

/* Updates the cache of unlocked entries if the znode is an entry or a lock. The
 * znode must be linked to its parent. */
static void update_unlocked_entries(struct tree *tree, const struct znode *node,
                                    struct slice path, bool created)
{
    struct slice parent = znode_name(znode_parent(node));
    bool is_lock = slice_equal(parent, QUEUE_TAKEN);
    const struct znode *entry = node;
    struct first_children *cache;

    if (is_lock) {
        entry = find_below_sibling(tree, path_parent(path), QUEUE_ENTRIES,
                                   znode_name(node));
    } else if (!slice_equal(parent, QUEUE_ENTRIES)) {
        return;
    }
    cache =
        entry == NULL ? NULL : tree_unlocked_entries(tree, znode_parent(entry));
    if (cache == NULL || (cache->count == 0 && !cache->complete)) {
        return;
    }
    if (created == is_lock) {
        first_children_remove(cache, entry);
    } else if (is_lock || !queue_entry_is_locked(tree, path_parent(path),
                                                 znode_name(node))) {
        first_children_add(cache, entry);
    }
}

void tree_insert(struct tree *tree, struct znode *parent, struct znode *node,
                 struct slice path)
{
    uint32_t hash = hash_path(tree, path);
    uint64_t path_digest = digest_path(path);

    __builtin_prefetch(hash_table_bucket(&tree->nodes, hash), 1);
    if (parent != NULL) {
        node_link_child(parent, node);
        child_lists_add(&tree->child_lists, parent, node);
        update_unlocked_entries(tree, node, path, true);
        fences_node_added(tree, node, path);
    }
    node->flags |= tree->verification.parity;
    tree->digest += digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    tree->data_size += path.len + node->data_len;
    tree->nodes_memory += node_memory(node);
    hash_table_add(&tree->nodes, &node->link, hash);
}

void tree_set_node_data(struct tree *tree, struct znode *node,
                        struct slice data)
{
    tree->data_size -= node->data_len;
    tree->nodes_memory -= node_memory(node);
    node_set_data(node, data);
    tree->data_size += node->data_len;
    tree->nodes_memory += node_memory(node);
}

static void create_builtin_znode(struct tree *tree, struct slice path,
                                 const struct zk_acl *acl, int32_t aversion)
{
    struct znode *parent = NULL;
    struct slice name = {path.ptr, 0};
    struct znode *node;

    if (path.len > 1) {
        parent = tree_find_mutable(tree, path_parent(path));
        name = path_name(path);
    }
    node = node_create(name, (struct slice){path.ptr, 0}, 0);
    node->flags |= ZNODE_BUILTIN | ZNODE_FRESH;
    node->aversion = aversion;
    node->acl_id = acl_table_ref(&tree->acls, acl, 1);
    tree_insert(tree, parent, node, path);
    if (parent == NULL) {
        tree->root = node;
    }
    dirty_mark(tree, node, path.len);
}

/* Creates the built-in znodes with the stats that they have in a new ZooKeeper
 * tree, where no transaction creates them. They are marked as dirty, so the
 * first checkpoint writes them. */
void tree_create_builtin(struct tree *tree)
{
    create_builtin_znode(tree, SLICE_LITERAL("/"), open_acl, 0);
    create_builtin_znode(tree, SLICE_LITERAL("/zookeeper"), open_acl, 0);
    create_builtin_znode(tree, SLICE_LITERAL("/zookeeper/quota"), open_acl, 0);
    tree->quota_root =
        tree_find_mutable(tree, SLICE_LITERAL("/zookeeper/quota"));
    create_builtin_znode(tree, SLICE_LITERAL("/zookeeper/config"), read_acl,
                         -1);
}

struct tree *tree_create(uint64_t hash_seed)
{
    struct tree *tree = MEM_NEW(struct tree);

    tree->hash_seed = hash_seed;
    tree->budget = &tree->own_budget;
    hash_table_init(&tree->nodes);
    acl_table_init(&tree->acls, hash_seed);
    ephemerals_init(&tree->ephemerals, hash_seed);
    quotas_init(&tree->quotas, hash_seed);
    fences_init(&tree->fences, hash_seed);
    child_lists_init(&tree->child_lists, hash_seed);
    list_init(&tree->cursors);
    tree_create_builtin(tree);
    return tree;
}

void tree_set_budget(struct tree *tree, struct budget *budget)
{
    tree->budget = budget;
}

struct budget *tree_budget(const struct tree *tree)
{
    return tree->budget;
}

static void free_nodes(struct hash_table *nodes, size_t *at, size_t max)
{
    enum { BATCH = 256 };
    struct hash_link *links[BATCH];
    size_t count;

    do {
        count = hash_table_drain(nodes, at, links, min_size(max, BATCH));
        for (size_t i = 0; i < count; i++) {
            node_destroy(znode_from_link(links[i]));
        }
        max -= count;
    } while (count > 0 && max > 0);
}

bool tree_free_replaced_znodes(struct tree *tree, size_t max)
{
    struct retired_nodes *retired = tree->retired;

    if (retired == NULL) {
        return true;
    }
    free_nodes(&retired->nodes, &retired->at, max);
    if (retired->at == hash_table_drain_end(&retired->nodes)) {
        tree->retired = retired->next;
        hash_table_deinit(&retired->nodes);
        mem_free(retired);
        if (max == SIZE_MAX) {
            return tree_free_replaced_znodes(tree, max);
        }
    }
    return tree->retired == NULL;
}

void tree_destroy(struct tree *tree)
{
    size_t at = 0;

    if (tree == NULL) {
        return;
    }
    cursors_invalidate_all(tree);
    ephemerals_deinit(&tree->ephemerals);
    free_nodes(&tree->nodes, &at, SIZE_MAX);
    hash_table_deinit(&tree->nodes);
    /* With SIZE_MAX, this frees every znode of the replaced trees. */
    (void)tree_free_replaced_znodes(tree, SIZE_MAX);
    acl_table_deinit(&tree->acls);
    container_gc_deinit(&tree->collect);
    child_lists_deinit(&tree->child_lists);
    quotas_deinit(&tree->quotas);
    fences_deinit(&tree->fences);
    dirty_deinit(&tree->dirty);
    buf_deinit(&tree->load_last);
    buf_deinit(&tree->load_parent_path);
    buf_deinit(&tree->scratch);
    mem_free(tree);
}

const struct znode *tree_find(const struct tree *tree, struct slice path)
{
    if (path.len == 1 && path.ptr[0] == '/') {
        return tree->root;
    }
    return find_by_hash(tree, path, hash_path(tree, path));
}

/* Aborts if a memory error hides the znode from lookups. The search does not
 * rely on the stored hashes, and a damaged pointer is unlikely to lead to a
 * hash that belongs in this bucket. */
static void check_znode_is_absent(const struct tree *tree, struct slice path,
                                  uint32_t hash)
{
    size_t index = hash_table_bucket_index(&tree->nodes, hash);

    for (struct hash_link *link = hash_table_first(&tree->nodes, hash);
         link != NULL; link = link->chain) {
        CHECK(hash_table_bucket_index(&tree->nodes, link->hash) == index);
        CHECK(!node_has_path(znode_from_link(link), path));
    }
}

const struct znode *tree_find_checked(const struct tree *tree,
                                      struct slice path)
{
    const struct znode *node;
    uint32_t hash;

    if (path.len == 1 && path.ptr[0] == '/') {
        return tree->root;
    }
    hash = hash_path(tree, path);
    node = find_by_hash(tree, path, hash);
    /* A client can send the empty path, which node_has_path() would take for
     * the root. */
    if (node == NULL && path.len > 0) {
        check_znode_is_absent(tree, path, hash);
    }
    return node;
}

void tree_check_children_count(const struct tree *tree,
                               const struct znode *node)
{
    size_t count = 0;

    for (const struct znode *child =
             node_is_ephemeral(node) ? NULL : node->first_child;
         child != NULL; child = child->next) {
        count++;
    }
    budget_charge(tree->budget, count / CHILDREN_PER_UNIT);
    CHECK(count == node->children_count);
}

void tree_prefetch(const struct tree *tree, struct slice path)
{
    __builtin_prefetch(hash_table_bucket(&tree->nodes, hash_path(tree, path)));
}

/* Makes a separate pass for each level of pointers, so that the cache misses of
 * all paths overlap. */
void tree_prefetch_znodes(const struct tree *tree, const struct slice *paths,
                          size_t count)
{
    const struct hash_link *links[TREE_PREFETCH_MAX];
    uint32_t hashes[TREE_PREFETCH_MAX];

    CHECK(count <= TREE_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++) {
        hashes[i] = hash_path(tree, paths[i]);
        __builtin_prefetch(hash_table_bucket(&tree->nodes, hashes[i]));
    }
    for (size_t i = 0; i < count; i++) {
        links[i] = hash_table_first(&tree->nodes, hashes[i]);
        __builtin_prefetch(links[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (links[i] != NULL) {
            prefetch(links[i]->hash == hashes[i] ? links[i] : links[i]->chain,
                     EXPECTED_SIZE + CACHE_LINE);
        }
    }
}

/* Returns the number of znodes plus 1. This matches ZooKeeper, whose table of
 * paths contains the root twice, as "" and as "/". */
size_t tree_count(const struct tree *tree)
{
    return tree->nodes.count + 1;
}

uint64_t tree_data_size(const struct tree *tree)
{
    return tree->data_size;
}

uint64_t tree_memory(const struct tree *tree)
{
    return tree->nodes_memory + (uint64_t)tree->nodes.count * NODE_OVERHEAD +
           tree->acls.memory;
}

uint64_t tree_digest(const struct tree *tree)
{
    return tree->digest;
}

size_t tree_child_list_bytes(const struct tree *tree, const struct znode *node)
{
    return child_lists_bytes(&tree->child_lists, node);
}

struct slice tree_cached_names(struct tree *tree, const struct znode *node)
{
    return child_lists_cached_names(&tree->child_lists, node);
}

void tree_cache_names(struct tree *tree, const struct znode *node,
                      struct slice names, uint64_t memory_max)
{
    child_lists_cache_names(&tree->child_lists, node, names, memory_max);
}

void tree_trim_cached_names(struct tree *tree, uint64_t memory_max)
{
    child_lists_trim_cache(&tree->child_lists, memory_max);
}

struct first_children *tree_first_children(struct tree *tree,
                                           const struct znode *node)
{
    return child_lists_first(&tree->child_lists, node);
}

struct first_children *tree_unlocked_entries(struct tree *tree,
                                             const struct znode *node)
{
    return child_lists_unlocked(&tree->child_lists, node);
}

void tree_set_long_list_threshold(struct tree *tree, size_t bytes)
{
    tree->child_lists.long_bytes = bytes;
}

const struct znode *tree_next_long_child_list(struct tree *tree)
{
    return child_lists_next_newly_long(&tree->child_lists);
}

size_t tree_long_list_count(const struct tree *tree)
{
    return tree->child_lists.long_count;
}

bool tree_acl_allows(const struct tree *tree, uint32_t acl_id,
                     enum zk_perm perm, const struct zk_auth *auth,
                     size_t auth_count)
{
    return acl_table_allows(&tree->acls, acl_id, perm, auth, auth_count,
                            tree->budget);
}

struct acl_entry *tree_acl_entry(const struct tree *tree, uint32_t acl_id)
{
    return tree->acls.entries[acl_id];
}

size_t tree_acl_bytes(const struct tree *tree, uint32_t acl_id)
{
    return acl_table_stored_bytes(&tree->acls, acl_id);
}

uint64_t tree_acls_size(const struct tree *tree)
{
    return tree->acls.stored_bytes;
}

struct slice tree_build_znode_path(const struct tree *tree,
                                   const struct znode *node,
                                   struct arena *arena)
{
    struct slice path = znode_path(node, arena);

    budget_charge_path(tree->budget, path.len);
    return path;
}

const struct zk_acl *tree_acl(const struct tree *tree, uint32_t acl_id,
                              size_t *count)
{
    return acl_table_get(&tree->acls, acl_id, count);
}

void tree_fill_znode_record(const struct tree *tree, const struct znode *node,
                            struct buf *path, struct znode_record *record)
{
    size_t len = node_path_len(node);

    *record = (struct znode_record){
        .data = znode_data(node),
        .czxid = node->czxid,
        .mzxid = node->mzxid,
        .pzxid = node->pzxid,
        .ctime_ms = node->ctime_ms,
        .mtime_ms = node->mtime_ms,
        .version = node->version,
        .aversion = node->aversion,
        .sequence = znode_sequence(node),
        .ephemeral_owner = node->owner,
    };
    record->acl = acl_table_get(&tree->acls, node->acl_id, &record->acl_count);
    buf_clear(path);
    node_write_path(node, buf_extend(path, len), len);
    record->path = buf_bytes(path);
}

void tree_remove(struct tree *tree, struct znode *node, struct slice path)
{
    uint64_t path_digest = digest_path(path);

    CHECK(node->children_count == 0);
    verify_znode(tree, node, path_digest);
    tree->digest -= digest_of_data(path_digest, node) +
                    tree_stat_digest(tree, node, path_digest);
    tree->data_size -= path.len + node->data_len;
    tree->nodes_memory -= node_memory(node);
    hash_table_remove(&tree->nodes, &node->link);
    update_unlocked_entries(tree, node, path, false);
    child_lists_remove(&tree->child_lists, node->parent, node);
    cursors_skip_deleted_znode(tree, node);
    if ((node->parent->flags & ZNODE_FENCES) != 0) {
        fences_node_removed(tree, node);
    }
    node_unlink_child(node);
    node_destroy(node);
}

void tree_advance_child_counters(struct tree *tree, struct znode *node,
                                 struct slice path, uint64_t sequence,
                                 zxid_t pzxid)
{
    uint64_t path_digest;

    dirty_mark(tree, node, path.len);
    if (sequence <= node->sequence && pzxid <= node->pzxid) {
        /* Another operation of the same transaction has already updated the
         * sequence counter and pzxid. */
        return;
    }
    path_digest = digest_path(path);
    verify_znode(tree, node, path_digest);
    tree->digest -= tree_stat_digest(tree, node, path_digest);
    if (sequence > node->sequence) {
        node->sequence = sequence;
    }
    if (pzxid > node->pzxid) {
        node->pzxid = pzxid;
    }
    tree->digest += tree_stat_digest(tree, node, path_digest);
}

const struct znode *tree_find_from_ancestor(const struct tree *tree,
                                            const struct znode *above,
                                            size_t len, struct slice path)
{
    uint32_t hash = hash_path(tree, path);
    struct hash_link *link = hash_table_first(&tree->nodes, hash);

    while (link != NULL && (link->hash != hash ||
                            !node_has_path_from_ancestor(znode_from_link(link),
                                                         path, above, len))) {
        link = link->chain;
    }
    return link == NULL ? NULL : znode_from_link(link);
}
