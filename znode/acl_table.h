/* Interns ACLs: stores each distinct ACL once, identifies it by a 32-bit ID,
 * and counts the znodes that use it. An unused ACL remains available until
 * acl_table_flush_unrefs() is called.
 *
 * The IDs are valid only within this process. In a checkpoint, a small ACL is
 * part of each znode's record. A large ACL is stored once, in an ACL record
 * that has a persistent ID and exists for as long as the ACL is in use. */
#ifndef CORRAL_ZNODE_ACL_TABLE_H
#define CORRAL_ZNODE_ACL_TABLE_H

#include "base/budget.h"
#include "base/buf.h"
#include "base/map.h"
#include "proto/record.h"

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
    /* The size of all ACLs in a checkpoint. An ACL that has an ACL record
     * counts once for that record and once for each copy. Any other ACL counts
     * once for each reference. */
    uint64_t stored_bytes;
    uint64_t memory;      /* the approximate memory of the ACLs in use */
    uint64_t last_record; /* the highest ID of an ACL record so far */
    /* The IDs of the ACL records that the next checkpoint must delete. */
    uint64_t *obsolete;
    size_t obsolete_count, obsolete_capacity;
    /* During a load, the ACLs that have records, ordered by record ID. */
    uint32_t *loaded;
    size_t loaded_count, loaded_capacity;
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
/* Adds a reference to an ACL that is already in the table. */
void acl_table_ref_id(struct acl_table *table, uint32_t id);
/* Releases a reference at the next acl_table_flush_unrefs(), which also frees
 * the ACL if it is then unused. */
void acl_table_unref_deferred(struct acl_table *table, uint32_t id);
void acl_table_flush_unrefs(struct acl_table *table);
const struct zk_acl *acl_table_get(const struct acl_table *table, uint32_t id,
                                   size_t *count);
uint64_t acl_table_digest(const struct acl_table *table, uint32_t id);
/* Returns the same digest for an ACL that is not in a table. */
uint64_t acl_list_digest(const struct zk_acl *acl, size_t count);
size_t acl_table_stored_bytes(const struct acl_table *table, uint32_t id);
/* Returns the most that the ACL can add to a checkpoint for each changed znode,
 * which is 0 if the ACL already has a record. */
size_t acl_table_unwritten_bytes(const struct acl_table *table, uint32_t id);
/* Returns the ID of the ACL's record, or 0 if it has none. */
uint64_t acl_table_record_id(const struct acl_table *table, uint32_t id);
/* Counts a loaded znode record that contains its own copy of the ACL. The copy
 * occupies disk space until the znode changes, even if the ACL has a record. */
void acl_table_add_copy(struct acl_table *table, uint32_t id);
void acl_table_remove_copy(struct acl_table *table, uint32_t id);
/* Appends an ACL record to list if the ACL is large and has no record yet. */
void acl_table_encode_record(struct acl_table *table, uint32_t id,
                             struct buf *list);
/* Appends the deletions of up to max ACL records that are no longer used.
 * Returns false if more remain. */
bool acl_table_encode_obsolete(struct acl_table *table, size_t max,
                               struct buf *list);
/* Appends the deletions of the ACL records that are still in use. */
void acl_table_encode_deletions(const struct acl_table *table,
                                struct buf *list);
/* Interns the ACL of a record, and keeps it until acl_table_load_end(). Returns
 * ERR_CORRUPT if the record is out of order or repeats an ACL. */
int acl_table_load(struct acl_table *table, const struct acl_record *record);
/* Sets *id to the ID of a loaded record's ACL. Returns false if there is no
 * such record. */
bool acl_table_find_loaded(const struct acl_table *table, uint64_t record_id,
                           uint32_t *id);
/* Releases the loaded ACLs. The next checkpoint deletes the unused records. */
void acl_table_load_end(struct acl_table *table);
bool acl_table_allows(const struct acl_table *table, uint32_t id,
                      enum zk_perm perm, const struct zk_auth *auth,
                      size_t auth_count, struct budget *budget);

/* Keeps an entry in memory even after it has left its table. Returns the size
 * of the entry if this is the first pin, and otherwise 0. */
size_t acl_entry_pin(struct acl_entry *entry);
/* Releases a pin. Returns the size of the entry if this was the last pin. */
size_t acl_entry_unpin(struct acl_entry *entry);
/* Returns true if the ACL grants READ permission to everyone. */
bool acl_entry_is_public(const struct acl_entry *entry);
bool acl_entry_allows(const struct acl_entry *entry, enum zk_perm perm,
                      const struct zk_auth *auth, size_t auth_count,
                      struct budget *budget);

#endif
