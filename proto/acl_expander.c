/* Replaces the references to ACL records with copies of the ACLs. */
#include "proto/acl_expander.h"

#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/record.h"

#define ARENA_SIZE ((size_t)4 * 1024)

struct known_acl {
    struct map_link link; /* Keyed by the ID of the ACL record. */
    struct slice value;
};

struct acl_expander {
    struct map acls;
    struct arena *arena;   /* Owns the elements of acls. */
    struct arena *scratch; /* Reset for each znode. */
};

struct acl_expander *acl_expander_create(void)
{
    struct acl_expander *expander = MEM_NEW(struct acl_expander);

    /* A fixed seed is safe, because clients cannot choose the IDs. */
    map_init(&expander->acls, 0);
    expander->arena = arena_create(ARENA_SIZE);
    expander->scratch = arena_create(ARENA_SIZE);
    return expander;
}

void acl_expander_destroy(struct acl_expander *expander)
{
    if (expander != NULL) {
        map_deinit(&expander->acls);
        arena_destroy(expander->arena);
        arena_destroy(expander->scratch);
        mem_free(expander);
    }
}

/* Keeps the value of an ACL record. A later file of a checkpoint may delete the
 * record, or reuse the ID for another ACL. */
static void remember_acl(struct acl_expander *expander, uint64_t id,
                         struct slice value)
{
    struct map_link *link = map_find_number(&expander->acls, id);
    struct known_acl *known;

    if (link != NULL) {
        map_remove(&expander->acls, link);
    }
    if (!slice_is_absent(value)) {
        known = ARENA_NEW(expander->arena, struct known_acl, 1);
        known->value = arena_copy(expander->arena, value);
        map_add_number(&expander->acls, &known->link, id);
    }
}

int acl_expander_convert(struct acl_expander *expander, struct slice raw,
                         struct buf *list)
{
    struct slice rest = raw;
    struct record_entry entry;
    struct map_link *link;
    uint64_t id;

    if (record_next(&rest, &entry) != 0) {
        return ERR_CORRUPT;
    }
    id = record_acl_id(entry.key);
    if (id != 0) {
        remember_acl(expander, id, entry.value);
        return 0;
    }
    arena_reset(expander->scratch);
    id = record_referenced_acl_id(&entry, expander->scratch);
    if (id == 0) {
        buf_append(list, raw);
        return 0;
    }
    link = map_find_number(&expander->acls, id);
    if (link == NULL) {
        return ERR_CORRUPT;
    }
    record_put_expanded_znode(list, &entry,
                              MAP_ENTRY(link, struct known_acl, link)->value);
    return 0;
}
