/* Counts znodes and bytes against quotas. */
#include "znode/quota.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/path.h"
#include "proto/quota_limits.h"
#include "znode/tree_internal.h"

#define ROOT SLICE_LITERAL("/zookeeper")
#define LIMITS_END SLICE_LITERAL("/zookeeper_limits")
#define USAGE_END SLICE_LITERAL("/zookeeper_stats")

#define TEXT_MAX 64

struct quota_account {
    /* The quota account of the nearest ancestor path that has one. This is a
     * cached value, which is valid while known_at equals quotas.changes. */
    struct quota_account *above;
    uint64_t known_at; /* the value of quotas.changes when `above` was set */
    int64_t count, bytes;
    struct znode *usage_node, *limits_node, *anchor;
    struct quota_limits limits;
    /* Keyed by the address of the quota's znode below /zookeeper/quota (the
     * anchor). */
    struct map_link link;
    size_t path_len;
    uint8_t path[];
};

void quotas_init(struct quotas *quotas, uint64_t hash_seed)
{
    *quotas = (struct quotas){0};
    map_init(&quotas->accounts, hash_seed);
}

void quotas_deinit(struct quotas *quotas)
{
    struct map_link *link = map_first(&quotas->accounts);

    while (link != NULL) {
        struct map_link *next = map_next(&quotas->accounts, link);

        mem_free(MAP_ENTRY(link, struct quota_account, link));
        link = next;
    }
    map_deinit(&quotas->accounts);
    *quotas = (struct quotas){0};
}

/* Returns true for /zookeeper and its descendants. They cannot have quotas,
 * because such a quota would count its own stats znodes. */
static bool is_system_path(struct slice path)
{
    return path_is_within(path, ROOT);
}

uint16_t quota_flags_for_path(struct slice path)
{
    uint16_t flag = 0;
    struct slice end;

    if (!slice_starts_with(path, QUOTA_ROOT)) {
        return 0;
    }
    path = slice_after(path, QUOTA_ROOT.len);
    if (slice_ends_with(path, LIMITS_END)) {
        flag = ZNODE_LIMITS;
        end = LIMITS_END;
    } else if (slice_ends_with(path, USAGE_END)) {
        flag = ZNODE_USAGE;
        end = USAGE_END;
    } else {
        return 0;
    }
    path.len -= end.len;
    return path.len == 0 || path.ptr[0] != '/' || is_system_path(path) ? 0
                                                                       : flag;
}

bool quota_is_limits_path(struct slice path)
{
    return quota_flags_for_path(path) == ZNODE_LIMITS;
}

static struct quota_account *find_account(const struct quotas *quotas,
                                          const struct znode *anchor)
{
    struct map_link *link;

    if ((anchor->flags & ZNODE_ACCOUNT) == 0) {
        return NULL;
    }
    link = map_find_number(&quotas->accounts, (uint64_t)(uintptr_t)anchor);
    CHECK(link != NULL);
    return MAP_ENTRY(link, struct quota_account, link);
}

/* Writes a number in decimal and returns the end of the text. This avoids
 * snprintf(), which would account for half the cost of a change that is covered
 * by many quotas. */
static char *write_number(char *to, int64_t number)
{
    uint64_t left = number < 0 ? -(uint64_t)number : (uint64_t)number;
    char digits[20];
    size_t at = sizeof(digits);

    if (number < 0) {
        *to++ = '-';
    }
    do {
        digits[--at] = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    memcpy(to, digits + at, sizeof(digits) - at);
    return to + (sizeof(digits) - at);
}

/* Writes the account's usage into its zookeeper_stats znode. This changes no
 * zxid or version and does not mark the znode as dirty, because the usage is
 * recomputed when a checkpoint is loaded. */
static void update_stats_znode(struct tree *tree, struct quota_account *account)
{
    struct znode *node = account->usage_node;
    char text[TEXT_MAX];
    char *end;

    if (node == NULL || tree->loading) {
        return;
    }
    end = write_number(stpcpy(text, "count="), account->count);
    end = write_number(stpcpy(end, ",bytes="), account->bytes);
    tree_set_node_data(tree, node, slice_make(text, (size_t)(end - text)));
}

void quota_node_changed(struct tree *tree, struct znode *node)
{
    struct quota_account *account = find_account(&tree->quotas, node->parent);

    CHECK(account != NULL);
    if ((node->flags & ZNODE_LIMITS) != 0) {
        quota_limits_parse(znode_data(node), &account->limits);
    } else if (account != tree->quotas.counting) {
        update_stats_znode(tree, account);
    }
}

static struct quota_account *
account_create(struct quotas *quotas, struct znode *anchor, struct slice path)
{
    struct quota_account *account = mem_alloc(sizeof(*account) + path.len);

    *account = (struct quota_account){
        .anchor = anchor, .limits = QUOTA_LIMITS_NONE, .path_len = path.len};
    memcpy(account->path, path.ptr, path.len);
    anchor->flags |= ZNODE_ACCOUNT;
    quotas->changes++;
    map_add_number(&quotas->accounts, &account->link,
                   (uint64_t)(uintptr_t)anchor);
    return account;
}

static struct slice account_path(const struct quota_account *account)
{
    return slice_make(account->path, account->path_len);
}

/* Starts counting the znodes in the subtree of a new quota. Does nothing during
 * a load, because quota_count_all() counts the usage of all quotas
 * afterward. */
static void start_counting(struct tree *tree, struct quota_account *account)
{
    if (tree->loading) {
        return;
    }
    CHECK(tree->quotas.counting == NULL);
    tree->quotas.counting = account;
    tree->quotas.counting_at = tree_find(tree, account_path(account));
}

void quota_node_added(struct tree *tree, struct znode *node, struct slice path)
{
    struct quota_account *account = find_account(&tree->quotas, node->parent);

    if (account == NULL) {
        path = slice_after(path, QUOTA_ROOT.len);
        path.len -= 1 + node->link.len;
        account = account_create(&tree->quotas, node->parent, path);
        start_counting(tree, account);
    }
    if ((node->flags & ZNODE_LIMITS) != 0) {
        account->limits_node = node;
    } else {
        account->usage_node = node;
    }
    quota_node_changed(tree, node);
}

void quota_node_removed(struct tree *tree, struct znode *node)
{
    struct quota_account *account = find_account(&tree->quotas, node->parent);

    CHECK(account != NULL);
    CHECK(account != tree->quotas.counting);
    if ((node->flags & ZNODE_LIMITS) != 0) {
        account->limits_node = NULL;
    } else {
        account->usage_node = NULL;
    }
    if (account->limits_node == NULL && account->usage_node == NULL) {
        account->anchor->flags &= (uint16_t)~ZNODE_ACCOUNT;
        tree->quotas.changes++;
        map_remove(&tree->quotas.accounts, &account->link);
        mem_free(account);
    }
}

/* Returns the account that is attached to the given znode or to its nearest
 * ancestor with an account, or NULL if there is none. */
static struct quota_account *account_at_or_above(const struct quotas *quotas,
                                                 const struct znode *anchor)
{
    while (anchor != NULL && (anchor->flags & ZNODE_ACCOUNT) == 0) {
        anchor = anchor->parent;
    }
    return anchor == NULL ? NULL : find_account(quotas, anchor);
}

/* Returns the next enclosing account, or NULL. The result is cached, because
 * accounts are rarely created or deleted. */
static struct quota_account *enclosing_account(const struct quotas *quotas,
                                               struct quota_account *account)
{
    if (account->known_at != quotas->changes) {
        account->above = account_at_or_above(quotas, account->anchor->parent);
        account->known_at = quotas->changes;
    }
    return account->above;
}

/* Returns the account of the longest prefix of path that has one, or NULL.
 *
 * If a prefix exists below /zookeeper/quota, so do all shorter prefixes. A
 * binary search therefore needs only a few lookups, and the cost stays roughly
 * proportional to the length of the path. */
static struct quota_account *find_innermost_account(const struct tree *tree,
                                                    struct slice path)
{
    uint8_t stack_buffer[256];
    uint8_t *text = stack_buffer;
    const struct znode *anchor = tree->quota_root;
    /* The length of the longest prefix known to exist below
     * /zookeeper/quota. */
    size_t there = 0;
    /* The length of the shortest prefix known not to exist there. */
    size_t missing = path.len + 1;
    size_t len;

    if (map_count(&tree->quotas.accounts) == 0 || is_system_path(path)) {
        return NULL;
    }
    if (QUOTA_ROOT.len + path.len > sizeof(stack_buffer)) {
        text = mem_alloc(QUOTA_ROOT.len + path.len);
    }
    memcpy(text, QUOTA_ROOT.ptr, QUOTA_ROOT.len);
    memcpy(text + QUOTA_ROOT.len, path.ptr, path.len);
    while ((len = path_prefix_between(path, there, missing)) > 0) {
        const struct znode *found =
            tree_find_from_ancestor(tree, anchor, QUOTA_ROOT.len + there,
                                    slice_make(text, QUOTA_ROOT.len + len));

        if (found == NULL) {
            missing = len;
        } else {
            there = len;
            anchor = found;
        }
    }
    if (text != stack_buffer) {
        mem_free(text);
    }
    return account_at_or_above(&tree->quotas, anchor);
}

size_t quota_update_usage(struct tree *tree, struct slice path,
                          int64_t count_change, int64_t bytes_change)
{
    struct quota_account *account = find_innermost_account(tree, path);
    size_t accounts = 0;

    for (; account != NULL;
         account = enclosing_account(&tree->quotas, account)) {
        account->count += count_change;
        account->bytes += bytes_change;
        update_stats_znode(tree, account);
        accounts++;
    }
    return accounts;
}

void quota_continue_counting(struct tree *tree, size_t nodes_max)
{
    struct quotas *quotas = &tree->quotas;
    struct quota_account *account = quotas->counting;
    const struct znode *root = tree_find(tree, account_path(account));
    const struct znode *at = quotas->counting_at;

    for (size_t i = 0; i < nodes_max && at != NULL; i++) {
        account->count++;
        account->bytes += at->data_len;
        at = znode_walk_next(root, at);
    }
    quotas->counting_at = at;
    if (at == NULL) {
        quotas->counting = NULL;
        update_stats_znode(tree, account);
    }
}

/* Adds the znodes of the account's subtree to its usage, skipping the subtrees
 * that nested accounts have already counted. */
static void count_remaining_znodes(struct tree *tree,
                                   struct quota_account *account)
{
    struct znode *root = tree_find_mutable(tree, account_path(account));
    const struct znode *at = root;

    while (at != NULL) {
        if ((at->flags & ZNODE_COUNTED) != 0) {
            at = znode_walk_skip_subtree(root, at);
            continue;
        }
        account->count++;
        account->bytes += at->data_len;
        at = znode_walk_next(root, at);
    }
    if (root != NULL) {
        root->flags |= ZNODE_COUNTED;
    }
}

static int compare_longer_path_first(const void *left, const void *right)
{
    const struct quota_account *const *a = left, *const *b = right;

    return (*a)->path_len > (*b)->path_len   ? -1
           : (*a)->path_len < (*b)->path_len ? 1
                                             : 0;
}

/* Computes the usage of all quotas after a load. Each znode is visited only
 * once, regardless of how many quotas cover it, because the quotas with the
 * longest paths are counted first and add their totals to the enclosing
 * quota. */
void quota_count_all(struct tree *tree)
{
    struct map *map = &tree->quotas.accounts;
    size_t count = 0;
    struct quota_account **accounts =
        MEM_ARRAY(struct quota_account *, map_count(map));

    for (struct map_link *link = map_first(map); link != NULL;
         link = map_next(map, link)) {
        accounts[count++] = MAP_ENTRY(link, struct quota_account, link);
    }
    qsort(accounts, count, sizeof(struct quota_account *),
          compare_longer_path_first);
    for (size_t i = 0; i < count; i++) {
        struct quota_account *next =
            enclosing_account(&tree->quotas, accounts[i]);

        count_remaining_znodes(tree, accounts[i]);
        if (next != NULL) {
            next->count += accounts[i]->count;
            next->bytes += accounts[i]->bytes;
        }
        update_stats_znode(tree, accounts[i]);
    }
    for (size_t i = 0; i < count; i++) {
        struct znode *node = tree_find_mutable(tree, account_path(accounts[i]));

        if (node != NULL) {
            node->flags &= (uint16_t)~ZNODE_COUNTED;
        }
    }
    mem_free(accounts);
}

bool tree_next_covering_quota(const struct tree *tree, struct slice path,
                              struct tree_limit *limit)
{
    struct quota_account *account =
        limit->account == NULL
            ? find_innermost_account(tree, path)
            : enclosing_account(&tree->quotas, limit->account);
    const struct quota_limits *limits;

    while (account != NULL && account->limits_node == NULL) {
        account = enclosing_account(&tree->quotas, account);
    }
    if (account == NULL) {
        return false;
    }
    limits = &account->limits;
    *limit = (struct tree_limit){
        .id = (uint64_t)(uintptr_t)account,
        .path = account_path(account),
        .used = {account->count, account->bytes},
        .hard = {limits->count_hard, limits->bytes_hard},
        .soft = {limits->count_soft, limits->bytes_soft},
        .account = account,
    };
    return true;
}

size_t tree_quotas_count(const struct tree *tree)
{
    return map_count(&tree->quotas.accounts);
}

bool tree_quota_next(const struct tree *tree, const void **cursor,
                     struct tree_quota *quota)
{
    const struct map *map = &tree->quotas.accounts;
    struct map_link *link =
        *cursor == NULL ? map_first(map) : map_next(map, *cursor);
    const struct quota_account *account;
    const struct quota_limits *limits;

    *cursor = link;
    if (link == NULL) {
        return false;
    }
    account = MAP_ENTRY(link, struct quota_account, link);
    limits = &account->limits;
    *quota = (struct tree_quota){
        .path = account_path(account),
        .count_limit =
            limits->count_hard >= 0 ? limits->count_hard : limits->count_soft,
        .bytes_limit =
            limits->bytes_hard >= 0 ? limits->bytes_hard : limits->bytes_soft,
        .count = account->count,
        .bytes = account->bytes,
    };
    return true;
}
