/* Finds the subtree ACLs (fences) that cover a path, and checks requests
 * against them. */
#include "znode/fence.h"

#include "base/check.h"
#include "base/mem.h"
#include "proto/path.h"
#include "znode/acl.h"
#include "znode/tree_internal.h"

#define FENCES SLICE_LITERAL(FENCES_PATH)
#define CONFIG SLICE_LITERAL("/zookeeper/config")
#define ARENA_SIZE ((size_t)4096)

void fences_init(struct fences *fences, uint64_t hash_seed)
{
    *fences = (struct fences){.changes = 1, .arena = arena_create(ARENA_SIZE)};
    map_init(&fences->by_path, hash_seed);
}

static struct fence *fence_from_link(struct map_link *link)
{
    return link == NULL ? NULL : MAP_ENTRY(link, struct fence, link);
}

static void destroy_fence(struct fences *fences, struct fence *fence)
{
    map_remove(&fences->by_path, &fence->link);
    mem_free(fence);
    if (!fences_exist(fences)) {
        fences->lengths_count = 0;
        memset(fences->endings, 0, sizeof(fences->endings));
    }
}

void fences_clear(struct fences *fences)
{
    struct map_link *link;

    while ((link = map_first(&fences->by_path)) != NULL) {
        destroy_fence(fences, fence_from_link(link));
    }
    fences->enforced = 0;
    fences->changes++;
}

void fences_deinit(struct fences *fences)
{
    fences_clear(fences);
    map_deinit(&fences->by_path);
    arena_destroy(fences->arena);
}

/* Returns the path whose subtree ACLs control access to `path`. For a quota
 * znode, this is the path that the quota limits. For any other znode, it is
 * `path` itself. */
static struct slice access_control_path(struct slice path)
{
    return path_is_within(path, QUOTA_ROOT) ? slice_after(path, QUOTA_ROOT.len)
                                            : path;
}

static struct fence *next_covering_fence(const struct fences *fences,
                                         struct slice path, size_t *at)
{
    while (*at < fences->lengths_count && fences->lengths[*at] <= path.len) {
        size_t len = fences->lengths[(*at)++];
        struct map_link *link;

        if ((len == path.len || path.ptr[len] == '/') &&
            (len == 0 || fences->endings[path.ptr[len - 1]])) {
            link = map_find_bytes(&fences->by_path, slice_make(path.ptr, len));
            if (link != NULL) {
                return fence_from_link(link);
            }
        }
    }
    return NULL;
}

static void add_path_length(struct fences *fences, size_t len)
{
    size_t at = 0;

    while (at < fences->lengths_count && fences->lengths[at] < len) {
        at++;
    }
    if (at == fences->lengths_count || fences->lengths[at] != len) {
        memmove(&fences->lengths[at + 1], &fences->lengths[at],
                (fences->lengths_count++ - at) * sizeof(fences->lengths[0]));
        fences->lengths[at] = (uint16_t)len;
    }
}

/* Sets ZNODE_FENCED on the protected znode and on its counterpart below
 * /zookeeper/quota, if they exist. */
static void flag_fenced_znodes(struct tree *tree, struct slice key)
{
    uint8_t text[FENCE_PATH_MAX + 32] = {0};
    struct slice paths[] = {key, slice_make(text, QUOTA_ROOT.len + key.len)};

    memcpy(text, QUOTA_ROOT.ptr, QUOTA_ROOT.len);
    memcpy(text + QUOTA_ROOT.len, key.ptr, key.len);
    for (size_t i = 0; i < 2; i++) {
        struct znode *node =
            paths[i].len == 0 ? tree->root : tree_find_mutable(tree, paths[i]);

        if (node != NULL) {
            node->flags |= ZNODE_FENCED;
        }
    }
}

static struct fence *create_fence(struct tree *tree, struct slice key)
{
    struct fences *fences = &tree->fences;
    struct fence *fence = mem_zalloc(sizeof(*fence) + key.len);

    for (struct map_link *link = map_first(&fences->by_path); link != NULL;
         link = map_next(&fences->by_path, link)) {
        fence->nests |= path_is_within(link->key.bytes, key);
        fence_from_link(link)->nests |= path_is_within(key, link->key.bytes);
    }
    /* Mark a subtree ACL on the root as having nested ones, because paths in
     * /zookeeper have separate access rules. */
    fence->nests |= key.len == 0;
    memcpy(fence->path, key.ptr, key.len);
    map_add_bytes(&fences->by_path, &fence->link,
                  slice_make(fence->path, key.len));
    add_path_length(fences, key.len);
    if (key.len > 0) {
        fences->endings[key.ptr[key.len - 1]] = true;
    }
    flag_fenced_znodes(tree, key);
    return fence;
}

/* Parses the name of a znode that defines a subtree ACL into the protected path
 * (*key) and the kind, which is enforced or dry-run. Returns false if the name
 * is invalid, which can happen only with a corrupt backup. */
static bool parse_fence_name(struct fences *fences, const struct znode *node,
                             struct slice *key, enum fence_kind *kind)
{
    arena_reset(fences->arena);
    if (!fence_name_parse(znode_name(node), fences->arena, key, kind)) {
        return false;
    }
    key->len -= key->len == 1;
    return true;
}

static void index_fence_znode(struct tree *tree, const struct znode *node)
{
    struct fences *fences = &tree->fences;
    struct fence *fence;
    enum fence_kind kind;
    struct slice key;

    if (!parse_fence_name(fences, node, &key, &kind)) {
        return;
    }
    fence = fence_from_link(map_find_bytes(&fences->by_path, key));
    if (fence == NULL) {
        fence = create_fence(tree, key);
    }
    fence->nodes[kind] = node;
    fences->enforced += kind == FENCE_ENFORCED;
    fences->changes++;
}

void fences_node_added(struct tree *tree, struct znode *node, struct slice path)
{
    const struct zk_acl *acl;
    size_t count;

    if ((node->parent->flags & ZNODE_FENCES) != 0) {
        index_fence_znode(tree, node);
    } else if (slice_equal(path, FENCES)) {
        acl = tree_acl(tree, node->acl_id, &count);
        node->flags |= ZNODE_FENCED;
        if (fence_is_parent_acl(acl, count)) {
            node->flags |= ZNODE_FENCES;
        }
    } else if (fences_exist(&tree->fences) &&
               map_find_bytes(&tree->fences.by_path,
                              access_control_path(path)) != NULL) {
        node->flags |= ZNODE_FENCED;
    }
}

void fences_node_removed(struct tree *tree, const struct znode *node)
{
    struct fences *fences = &tree->fences;
    struct fence *fence;
    enum fence_kind kind;
    struct slice key;

    if (!parse_fence_name(fences, node, &key, &kind)) {
        return;
    }
    fence = fence_from_link(map_find_bytes(&fences->by_path, key));
    CHECK(fence != NULL);
    fence->nodes[kind] = NULL;
    fences->enforced -= kind == FENCE_ENFORCED;
    fences->changes++;
    if (fence->nodes[FENCE_ENFORCED] == NULL &&
        fence->nodes[FENCE_TRIAL] == NULL) {
        destroy_fence(fences, fence);
    }
}

const struct fences *tree_fences(const struct tree *tree)
{
    return &tree->fences;
}

const struct fence *fences_next_covering(const struct fences *fences,
                                         struct slice path, size_t *at)
{
    /* Exempt /zookeeper/config, because clients read it to discover the
     * servers, and tools do so before they authenticate. */
    if (slice_equal(path, CONFIG)) {
        return NULL;
    }
    return next_covering_fence(fences, access_control_path(path), at);
}

bool fence_allows(const struct tree *tree, const struct fence *fence,
                  enum fence_kind kind, const struct fence_request *request)
{
    const struct znode *node = fence->nodes[kind];
    size_t count;

    if (node == NULL) {
        return true;
    }
    (void)tree_acl(tree, node->acl_id, &count);
    /* Allow only the superuser if the znode that defines the subtree ACL has
     * data or an empty ACL. The data is reserved for access rules of a later
     * release, which might deny any client. */
    if (node->data_len > 0 || count == 0) {
        return acl_auth_is_superuser(request->auth, request->auth_count);
    }
    return tree_acl_allows(tree, node->acl_id, request->perm, request->auth,
                           request->auth_count);
}

static enum fence_verdict check_request(const struct tree *tree,
                                        const struct fence_request *request,
                                        const struct fence **innermost)
{
    enum fence_verdict verdict = FENCE_PASSES;
    const struct fence *fence;
    size_t at = 0;

    if (!fences_exist(&tree->fences)) {
        return FENCE_PASSES;
    }
    if (path_is_within(request->path, FENCES)) {
        return acl_auth_is_superuser(request->auth, request->auth_count)
                   ? FENCE_PASSES
                   : FENCE_REFUSES;
    }
    while ((fence = fences_next_covering(&tree->fences, request->path, &at)) !=
           NULL) {
        if (!fence_allows(tree, fence, FENCE_ENFORCED, request)) {
            return FENCE_REFUSES;
        }
        if (!fence_allows(tree, fence, FENCE_TRIAL, request)) {
            verdict = FENCE_WOULD_REFUSE;
        }
        *innermost = fence;
    }
    return verdict;
}

enum fence_verdict fences_check(const struct tree *tree,
                                const struct fence_request *request)
{
    const struct fence *innermost;

    return check_request(tree, request, &innermost);
}

bool fences_all_readable(const struct tree *tree, const struct zk_auth *auth,
                         size_t auth_count)
{
    const struct map *map = &tree->fences.by_path;
    struct fence_request request = {
        .perm = ZK_PERM_READ, .auth = auth, .auth_count = auth_count};

    for (struct map_link *link = map_first(map); link != NULL;
         link = map_next(map, link)) {
        if (!fence_allows(tree, fence_from_link(link), FENCE_ENFORCED,
                          &request)) {
            return false;
        }
    }
    return true;
}

enum fence_verdict fences_check_read(const struct tree *tree,
                                     const struct fence_request *request,
                                     struct fence_pass *pass)
{
    const struct fence *innermost = NULL;
    enum fence_verdict verdict = check_request(tree, request, &innermost);

    if (verdict == FENCE_PASSES && innermost != NULL && !innermost->nests) {
        *pass = (struct fence_pass){innermost, tree->fences.changes};
    }
    return verdict;
}

bool fence_read_cache_covers(const struct fences *fences,
                             struct fence_pass pass, struct slice path)
{
    return pass.changes == fences->changes &&
           path_is_within(path, pass.fence->link.key.bytes);
}

bool znode_may_be_fenced(const struct znode *node)
{
    return (node->flags & ZNODE_FENCED) != 0;
}
