/* Interns ACLs: stores each distinct ACL once, identifies it by a 32-bit ID,
 * and counts the znodes that use it. IDs are valid only within this process, so
 * records on disk contain the full ACL. An unused ACL remains available until
 * acl_table_flush_unrefs() is called. */
#ifndef CORRAL_ZNODE_ACL_TABLE_H
#define CORRAL_ZNODE_ACL_TABLE_H

#include "base/budget.h"
#include "base/buf.h"
#include "base/map.h"
#include "proto/client.h"

struct acl_entry;

struct acl_table {
    struct map by_list;
    struct acl_entry **entries; /* indexed by ACL ID */
    size_t entries_count, entries_capacity;
    uint32_t *free_ids;
    size_t free_count, free_capacity;
    /* IDs whose references the next acl_table_flush_unrefs() releases. */
    uint32_t *dropped;
    size_t dropped_count, dropped_capacity;
    struct buf key;
    uint64_t stored_bytes; /* acl_stored_bytes(), summed over all references */
    /* The most recently referenced entry, cached because consecutive znodes
     * often have the same ACL. */
    struct acl_entry *recent;
};

void acl_table_init(struct acl_table *table, uint64_t hash_seed);
/* Frees the table's contents. The table may be zero-initialized. */
void acl_table_deinit(struct acl_table *table);
/* Adds a reference to the ACL, interning a copy if the ACL is new, and returns
 * its ID. */
uint32_t acl_table_ref(struct acl_table *table, const struct zk_acl *acl,
                       size_t count);
/* Releases a reference at the next acl_table_flush_unrefs(), which also frees
 * the ACL if it is then unused. */
void acl_table_unref_deferred(struct acl_table *table, uint32_t id);
void acl_table_flush_unrefs(struct acl_table *table);
const struct zk_acl *acl_table_get(const struct acl_table *table, uint32_t id,
                                   size_t *count);
uint64_t acl_table_digest(const struct acl_table *table, uint32_t id);
size_t acl_table_stored_bytes(const struct acl_table *table, uint32_t id);
bool acl_table_allows(const struct acl_table *table, uint32_t id,
                      enum zk_perm perm, const struct zk_auth *auth,
                      size_t auth_count, struct budget *budget);
/* Returns true if every ACL in use grants the permission to these auth IDs. */
bool acl_table_all_allow(const struct acl_table *table, enum zk_perm perm,
                         const struct zk_auth *auth, size_t auth_count,
                         struct budget *budget);

#endif
