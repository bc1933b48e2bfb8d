/* Tracks the length of long lists of children, and caches their names. */
#include "znode/child_list.h"

#include "base/check.h"
#include "base/mem.h"
#include "znode/first_children.h"
#include "znode/node.h"

/* A list's size is tracked once it has TREE_MANY_CHILDREN children or a name of
 * NAME_MIN bytes. The size of smaller lists is computed on demand. */
#define NAME_MIN ((size_t)4096)
#define LENGTH_SIZE 4 /* the length prefix of each name in a reply */

struct child_list {
    struct map_link link; /* keyed by the address of the parent znode */
    struct list newly_long;
    const struct znode *parent;
    size_t bytes;
    bool is_long;
    struct first_children first, unlocked;
    struct list cached;
    uint8_t *names; /* the `bytes` bytes of the encoded names, or NULL */
};

void child_lists_init(struct child_lists *child_lists, uint64_t hash_seed)
{
    map_init(&child_lists->by_parent, hash_seed);
    list_init(&child_lists->newly_long);
    child_lists->last = NULL;
    child_lists->long_count = 0;
    list_init(&child_lists->cached);
    child_lists->cached_bytes = 0;
}

/* Discards the cached names. Must be called before the list's size changes. */
static void discard_names(struct child_lists *child_lists,
                          struct child_list *child_list)
{
    if (child_list->names != NULL) {
        child_lists->cached_bytes -= child_list->bytes;
        list_remove(&child_list->cached);
        mem_free(child_list->names);
        child_list->names = NULL;
    }
}

static void destroy_child_list(struct child_lists *child_lists,
                               struct child_list *child_list)
{
    if (child_list->is_long) {
        child_lists->long_count--;
    }
    list_remove(&child_list->newly_long);
    map_remove(&child_lists->by_parent, &child_list->link);
    child_lists->last = NULL;
    discard_names(child_lists, child_list);
    first_children_reset(&child_list->first, 0);
    first_children_reset(&child_list->unlocked, 0);
    mem_free(child_list);
}

void child_lists_deinit(struct child_lists *child_lists)
{
    struct map_link *link;

    while ((link = map_first(&child_lists->by_parent)) != NULL) {
        destroy_child_list(child_lists,
                           MAP_ENTRY(link, struct child_list, link));
    }
    map_deinit(&child_lists->by_parent);
}

/* Returns the tracked list of a parent. Checks the most recently changed list
 * first, because consecutive changes often have the same parent. */
static struct child_list *find_child_list(const struct child_lists *child_lists,
                                          const struct znode *parent)
{
    if (child_lists->last != NULL && child_lists->last->parent == parent) {
        return child_lists->last;
    }
    return MAP_ENTRY(
        map_find_number(&child_lists->by_parent, (uint64_t)(uintptr_t)parent),
        struct child_list, link);
}

static size_t compute_list_bytes(const struct znode *parent)
{
    size_t bytes = 0;

    for (const struct znode *child = NULL;
         (child = znode_child_next(parent, child)) != NULL;) {
        bytes += LENGTH_SIZE + child->link.len;
    }
    return bytes;
}

/* Updates whether the list counts as long. A long list must shrink to 3/4 of
 * the threshold before it can be reported again. */
static void update_long_list_state(struct child_lists *child_lists,
                                   struct child_list *child_list)
{
    if (child_lists->long_bytes == 0) {
        return;
    }
    if (!child_list->is_long && child_list->bytes >= child_lists->long_bytes) {
        child_list->is_long = true;
        child_lists->long_count++;
        list_push_back(&child_lists->newly_long, &child_list->newly_long);
    } else if (child_list->is_long &&
               child_list->bytes < child_lists->long_bytes / 4 * 3) {
        child_list->is_long = false;
        child_lists->long_count--;
        list_remove(&child_list->newly_long);
    }
}

void child_lists_add(struct child_lists *child_lists, struct znode *parent,
                     const struct znode *child)
{
    struct child_list *child_list;

    if ((parent->flags & ZNODE_LIST_COUNTED) != 0) {
        child_list = find_child_list(child_lists, parent);
        discard_names(child_lists, child_list);
        child_list->bytes += LENGTH_SIZE + child->link.len;
        first_children_add(&child_list->first, child);
    } else if (parent->children_count >= TREE_MANY_CHILDREN ||
               child->link.len >= NAME_MIN) {
        child_list = MEM_NEW(struct child_list);
        child_list->parent = parent;
        child_list->bytes = compute_list_bytes(parent);
        list_init(&child_list->newly_long);
        map_add_number(&child_lists->by_parent, &child_list->link,
                       (uint64_t)(uintptr_t)parent);
        parent->flags |= ZNODE_LIST_COUNTED;
    } else {
        return;
    }
    child_lists->last = child_list;
    update_long_list_state(child_lists, child_list);
}

void child_lists_remove(struct child_lists *child_lists, struct znode *parent,
                        const struct znode *child)
{
    struct child_list *child_list;

    if ((parent->flags & ZNODE_LIST_COUNTED) == 0) {
        return;
    }
    child_list = find_child_list(child_lists, parent);
    discard_names(child_lists, child_list);
    child_list->bytes -= LENGTH_SIZE + child->link.len;
    first_children_remove(&child_list->first, child);
    child_lists->last = child_list;
    update_long_list_state(child_lists, child_list);
    /* Stop tracking the list when its last child is removed. */
    if (parent->children_count == 1) {
        parent->flags &= (uint16_t)~ZNODE_LIST_COUNTED;
        destroy_child_list(child_lists, child_list);
    }
}

size_t child_lists_bytes(const struct child_lists *child_lists,
                         const struct znode *parent)
{
    return (parent->flags & ZNODE_LIST_COUNTED) != 0
               ? find_child_list(child_lists, parent)->bytes
               : compute_list_bytes(parent);
}

struct first_children *child_lists_first(struct child_lists *child_lists,
                                         const struct znode *parent)
{
    return (parent->flags & ZNODE_LIST_COUNTED) != 0
               ? &find_child_list(child_lists, parent)->first
               : NULL;
}

struct first_children *child_lists_unlocked(struct child_lists *child_lists,
                                            const struct znode *parent)
{
    return (parent->flags & ZNODE_LIST_COUNTED) != 0
               ? &find_child_list(child_lists, parent)->unlocked
               : NULL;
}

struct slice child_lists_cached_names(struct child_lists *child_lists,
                                      const struct znode *parent)
{
    struct child_list *child_list = (parent->flags & ZNODE_LIST_COUNTED) != 0
                                        ? find_child_list(child_lists, parent)
                                        : NULL;

    if (child_list == NULL || child_list->names == NULL) {
        return (struct slice){NULL, 0};
    }
    list_remove(&child_list->cached);
    list_push_back(&child_lists->cached, &child_list->cached);
    return slice_make(child_list->names, child_list->bytes);
}

void child_lists_trim_cache(struct child_lists *child_lists,
                            uint64_t memory_max)
{
    while (child_lists->cached_bytes > memory_max) {
        discard_names(child_lists, LIST_ENTRY(child_lists->cached.next,
                                              struct child_list, cached));
    }
}

void child_lists_cache_names(struct child_lists *child_lists,
                             const struct znode *parent, struct slice names,
                             uint64_t memory_max)
{
    struct child_list *child_list;

    if ((parent->flags & ZNODE_LIST_COUNTED) == 0 || names.len > memory_max) {
        return;
    }
    child_list = find_child_list(child_lists, parent);
    CHECK(names.len == child_list->bytes);
    discard_names(child_lists, child_list);
    child_lists_trim_cache(child_lists, memory_max - names.len);
    child_list->names = mem_alloc(names.len);
    memcpy(child_list->names, names.ptr, names.len);
    child_lists->cached_bytes += names.len;
    list_push_back(&child_lists->cached, &child_list->cached);
}

const struct znode *child_lists_next_newly_long(struct child_lists *child_lists)
{
    struct child_list *child_list;

    if (list_empty(&child_lists->newly_long)) {
        return NULL;
    }
    child_list =
        LIST_ENTRY(child_lists->newly_long.next, struct child_list, newly_long);
    list_remove(&child_list->newly_long);
    return child_list->parent;
}
