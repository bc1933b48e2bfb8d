/* Tracks the encoded size of a znode's list of children in a getChildren reply.
 * The size is maintained incrementally for znodes that have many children or a
 * child with a very long name, and is computed on demand for other znodes. Each
 * tracked list also has a cache of its first children (first_children.h), and
 * may have a cache of its encoded names. The tracker is owned by the tree.
 *
 * Any change to a list discards its encoded names, so a change takes constant
 * time. The first watcher that reads the list again refills the cache for all
 * other watchers. */
#ifndef CORRAL_ZNODE_CHILD_LIST_H
#define CORRAL_ZNODE_CHILD_LIST_H

#include "base/list.h"
#include "base/map.h"

struct znode;
struct child_list;
struct first_children;

struct child_lists {
    struct map by_parent;
    struct child_list *last; /* the list that changed last, or NULL */
    /* The size at which a list is reported as long, or 0 to report none. */
    size_t long_bytes;
    size_t long_count;
    struct list newly_long; /* long lists that child_lists_next_newly_long() has
                               not returned yet */
    /* The lists that have encoded names, least recently read first. */
    struct list cached;
    size_t cached_bytes;
};

void child_lists_init(struct child_lists *child_lists, uint64_t hash_seed);
/* Frees the tracker's contents but preserves long_bytes. May be called after
 * the znodes have been freed. */
void child_lists_deinit(struct child_lists *child_lists);
/* These functions update the tracked size of the parent's list of children.
 * Call child_lists_add() after linking a child, and child_lists_remove() before
 * unlinking it. */
void child_lists_add(struct child_lists *child_lists, struct znode *parent,
                     const struct znode *child);
void child_lists_remove(struct child_lists *child_lists, struct znode *parent,
                        const struct znode *child);
size_t child_lists_bytes(const struct child_lists *child_lists,
                         const struct znode *parent);
/* Returns the parent's cache, or NULL if the parent's list is not tracked. */
struct first_children *child_lists_first(struct child_lists *child_lists,
                                         const struct znode *parent);
/* Does the same for the cache of unlocked_entries.h. */
struct first_children *child_lists_unlocked(struct child_lists *child_lists,
                                            const struct znode *parent);
/* These functions implement the functions of tree.h for cached names. */
struct slice child_lists_cached_names(struct child_lists *child_lists,
                                      const struct znode *parent);
void child_lists_cache_names(struct child_lists *child_lists,
                             const struct znode *parent, struct slice names,
                             uint64_t memory_max);
void child_lists_trim_cache(struct child_lists *child_lists,
                            uint64_t memory_max);
/* Returns the next znode whose list of children has become long, or NULL if
 * there is none. Each such znode is returned once. */
const struct znode *
child_lists_next_newly_long(struct child_lists *child_lists);

#endif
