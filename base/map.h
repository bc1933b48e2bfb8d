/* An intrusive hash map whose keys are 64-bit integers or byte strings. The
 * links are embedded in the elements, and the map owns only its buckets. Byte
 * string keys are not copied, so each element must keep its key's memory valid.
 * The map resizes incrementally, so that no operation takes long.
 *
 * If peers can choose the keys, use a random seed from the kernel. Iteration
 * follows the insertion order and never depends on hash values. */
#ifndef CORRAL_BASE_MAP_H
#define CORRAL_BASE_MAP_H

#include "base/hash_table.h"
#include "base/list.h"
#include "base/slice.h"

struct map_link {
    struct hash_link hashed;
    /* Entry in the list of all elements in insertion order. */
    struct list order;
    union {
        uint64_t number;
        struct slice bytes;
    } key;
};

struct map {
    struct hash_table table;
    uint64_t seed;
    struct list order;
};

void map_init(struct map *map, uint64_t seed);
/* Frees the buckets. The caller is responsible for freeing the elements. */
void map_deinit(struct map *map);
static inline size_t map_count(const struct map *map)
{
    return map->table.count;
}

/* Adds an element. Aborts if the key already exists. All keys in a map must be
 * of the same type, either numbers or byte strings. */
void map_add_number(struct map *map, struct map_link *link, uint64_t key);
void map_add_bytes(struct map *map, struct map_link *link, struct slice key);
struct map_link *map_find_number(const struct map *map, uint64_t key);
struct map_link *map_find_bytes(const struct map *map, struct slice key);
/* Removes an element, which must be in the map. */
void map_remove(struct map *map, struct map_link *link);

/* Prefetches the key's bucket into the CPU cache ahead of a lookup. */
void map_prefetch_number(const struct map *map, uint64_t key);
/* Returns the element that a lookup of the key will probably find, without
 * reading the element, or NULL if the key is absent. Call this after
 * map_prefetch_number() in order to prefetch the element too. */
struct map_link *map_peek_candidate_number(const struct map *map, uint64_t key);

/* Iterate over the elements in insertion order. Both functions return NULL at
 * the end. */
struct map_link *map_first(const struct map *map);
struct map_link *map_next(const struct map *map, const struct map_link *link);

#define MAP_ENTRY(link, type, member) \
    ((type *)(void *)((char *)(link)-offsetof(type, member)))

#endif
