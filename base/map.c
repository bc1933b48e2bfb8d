/* Implements the insertion-ordered hash map on top of hash_table.h. */
#include "base/map.h"

#include "base/check.h"
#include "base/hash.h"

void map_init(struct map *map, uint64_t seed)
{
    map->seed = seed;
    hash_table_init(&map->table);
    list_init(&map->order);
}

void map_deinit(struct map *map)
{
    hash_table_deinit(&map->table);
    *map = (struct map){0};
}

static struct map_link *map_link_from_hash_link(struct hash_link *link)
{
    /* The hash link is the first member of struct map_link. */
    return (struct map_link *)(void *)link;
}

struct map_link *map_find_number(const struct map *map, uint64_t key)
{
    uint32_t hash = (uint32_t)hash_number(map->seed, key);
    struct hash_link *link = hash_table_first(&map->table, hash);

    while (link != NULL && map_link_from_hash_link(link)->key.number != key) {
        link = link->chain;
    }
    return map_link_from_hash_link(link);
}

static struct map_link *find_by_bytes_key(const struct map *map,
                                          struct slice key, uint32_t hash)
{
    struct hash_link *link = hash_table_first(&map->table, hash);

    while (link != NULL &&
           (link->hash != hash ||
            !slice_equal(map_link_from_hash_link(link)->key.bytes, key))) {
        link = link->chain;
    }
    return map_link_from_hash_link(link);
}

struct map_link *map_find_bytes(const struct map *map, struct slice key)
{
    return find_by_bytes_key(map, key, (uint32_t)hash_bytes(map->seed, key));
}

static void insert_link(struct map *map, struct map_link *link, uint32_t hash)
{
    hash_table_add(&map->table, &link->hashed, hash);
    list_push_back(&map->order, &link->order);
}

void map_add_number(struct map *map, struct map_link *link, uint64_t key)
{
    CHECK(map_find_number(map, key) == NULL);
    link->key.number = key;
    insert_link(map, link, (uint32_t)hash_number(map->seed, key));
}

void map_add_bytes(struct map *map, struct map_link *link, struct slice key)
{
    uint32_t hash = (uint32_t)hash_bytes(map->seed, key);

    CHECK(find_by_bytes_key(map, key, hash) == NULL);
    link->key.bytes = key;
    insert_link(map, link, hash);
}

void map_prefetch_number(const struct map *map, uint64_t key)
{
    __builtin_prefetch(
        hash_table_bucket(&map->table, (uint32_t)hash_number(map->seed, key)));
}

struct map_link *map_peek_candidate_number(const struct map *map, uint64_t key)
{
    return map_link_from_hash_link(
        hash_table_first(&map->table, (uint32_t)hash_number(map->seed, key)));
}

void map_remove(struct map *map, struct map_link *link)
{
    hash_table_remove(&map->table, &link->hashed);
    list_remove(&link->order);
}

struct map_link *map_first(const struct map *map)
{
    return list_empty(&map->order)
               ? NULL
               : LIST_ENTRY(map->order.next, struct map_link, order);
}

struct map_link *map_next(const struct map *map, const struct map_link *link)
{
    return link->order.next == &map->order
               ? NULL
               : LIST_ENTRY(link->order.next, struct map_link, order);
}
