/* Distinct ACLs with 32-bit ids, and a count of the nodes that use each. Ids
 * are valid in this process only; records on disk have the whole list. An
 * unused list stays until acl_table_flush(). */
#ifndef CORRAL_ZNODE_ACL_TABLE_H
#define CORRAL_ZNODE_ACL_TABLE_H

#include "base/budget.h"
#include "base/buf.h"
#include "base/map.h"
#include "proto/client.h"

struct acl_entry;

struct acl_table {
    struct map by_list;
    struct acl_entry **entries; /* by id */
    size_t entries_count, entries_capacity;
    uint32_t *free_ids;
    size_t free_count, free_capacity;
    uint32_t *dropped; /* ids to free at the next flush */
    size_t dropped_count, dropped_capacity;
    struct buf key;
    uint64_t stored_bytes; /* acl_stored_bytes(), summed over all references */
    /* The last one found, which is often needed again. */
    struct acl_entry *recent;
};

void acl_table_init(struct acl_table *table, uint64_t hash_seed);
void acl_table_finish(struct acl_table *table); /* zeroed is fine */
/* Adds a reference to the list. */
uint32_t acl_table_ref(struct acl_table *table, const struct zk_acl *acl,
                       size_t count);
/* Drops a reference; an unused list is freed at the flush. */
void acl_table_drop(struct acl_table *table, uint32_t id);
void acl_table_flush(struct acl_table *table);
const struct zk_acl *acl_table_get(const struct acl_table *table, uint32_t id,
                                   size_t *count);
uint64_t acl_table_digest(const struct acl_table *table, uint32_t id);
size_t acl_table_stored_bytes(const struct acl_table *table, uint32_t id);
bool acl_table_allows(const struct acl_table *table, uint32_t id,
                      enum zk_perm perm, const struct zk_auth *auth,
                      size_t auth_count, struct budget *budget);
bool acl_table_all_allow(const struct acl_table *table, enum zk_perm perm,
                         const struct zk_auth *auth, size_t auth_count,
                         struct budget *budget);

#endif
