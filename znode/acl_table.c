/* Stores each distinct ACL once, with a count of the nodes that use it. */
#include "znode/acl_table.h"

#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "znode/acl.h"
#include "znode/acl_index.h"

#define DIGEST_SEED UINT64_C(0x452821e638d01377)
/* An ACL of at most this size gets no ACL record. Repeating such an ACL costs
 * little compared with the rest of a znode. */
#define INLINE_BYTES_MAX 256
/* The approximate memory for each ID of an ACL in the ACL's index. */
#define INDEX_BYTES_PER_ID 32

struct acl_entry {
    /* Keyed by the encoded ACL, which is stored after list[]. */
    struct map_link link;
    uint64_t refs;
    uint64_t users;  /* refs, without those whose release is deferred */
    uint64_t copies; /* see acl_table_add_copy() */
    uint64_t digest;
    uint64_t record_id; /* the ID of the ACL record, or 0 if there is none */
    struct acl_index *index; /* NULL if the list has at most one entry */
    size_t stored_bytes;     /* the result of acl_stored_bytes() for the list */
    size_t memory;           /* this entry's share of acl_table.memory */
    size_t pins;             /* see acl_entry_pin() */
    bool in_table;
    bool is_public; /* True if everyone has READ permission. */
    uint32_t id;
    size_t count;
    struct zk_acl list[];
};

void acl_table_init(struct acl_table *table, uint64_t hash_seed)
{
    *table = (struct acl_table){0};
    map_init(&table->by_list, hash_seed);
}

static void free_if_unused(struct acl_entry *entry)
{
    if (!entry->in_table && entry->pins == 0) {
        mem_free(entry->index);
        mem_free(entry);
    }
}

static void entry_destroy(struct acl_entry *entry)
{
    if (entry != NULL) {
        entry->in_table = false;
        free_if_unused(entry);
    }
}

size_t acl_entry_pin(struct acl_entry *entry)
{
    return entry->pins++ == 0 ? entry->memory : 0;
}

size_t acl_entry_unpin(struct acl_entry *entry)
{
    size_t memory = --entry->pins == 0 ? entry->memory : 0;

    free_if_unused(entry);
    return memory;
}

bool acl_entry_is_public(const struct acl_entry *entry)
{
    return entry->is_public;
}

void acl_table_deinit(struct acl_table *table)
{
    for (size_t i = 0; i < table->entries_count; i++) {
        entry_destroy(table->entries[i]);
    }
    map_deinit(&table->by_list);
    mem_free(table->entries);
    mem_free(table->free_ids);
    mem_free(table->dropped);
    mem_free(table->obsolete);
    mem_free(table->loaded);
    buf_deinit(&table->key);
    *table = (struct acl_table){0};
}

static bool entry_equals_acl(const struct acl_entry *entry,
                             const struct zk_acl *acl, size_t count)
{
    if (entry->count != count) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct zk_acl *own = &entry->list[i];

        if (own->perms != acl[i].perms ||
            !slice_equal(own->id.scheme, acl[i].id.scheme) ||
            !slice_equal(own->id.id, acl[i].id.id)) {
            return false;
        }
    }
    return true;
}

static void encode_text(struct buf *key, struct slice text)
{
    uint32_t len = (uint32_t)text.len;

    buf_append(key, slice_make(&len, sizeof(len)));
    buf_append(key, text);
}

static void encode_acl_key(struct buf *key, const struct zk_acl *acl,
                           size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buf_append(key, slice_make(&acl[i].perms, sizeof(acl[i].perms)));
        encode_text(key, acl[i].id.scheme);
        encode_text(key, acl[i].id.id);
    }
}

static uint64_t digest_of_key(struct slice key, size_t count)
{
    return hash_bytes(DIGEST_SEED ^ count, key);
}

uint64_t acl_list_digest(const struct zk_acl *acl, size_t count)
{
    struct buf key = {0};
    uint64_t digest;

    encode_acl_key(&key, acl, count);
    digest = digest_of_key(buf_bytes(&key), count);
    buf_deinit(&key);
    return digest;
}

static uint32_t allocate_id(struct acl_table *table)
{
    if (table->free_count > 0) {
        return table->free_ids[--table->free_count];
    }
    CHECK(table->entries_count < UINT32_MAX);
    table->entries =
        mem_grow(table->entries, &table->entries_capacity,
                 table->entries_count + 1, sizeof(struct acl_entry *));
    return (uint32_t)table->entries_count++;
}

static struct acl_entry *entry_create(struct acl_table *table,
                                      const struct zk_acl *acl, size_t count)
{
    struct slice key = buf_bytes(&table->key);
    size_t fixed = sizeof(struct acl_entry) + count * sizeof(struct zk_acl);
    struct acl_entry *entry = mem_alloc(fixed + key.len);
    uint8_t *at = (uint8_t *)entry + fixed;

    memset(entry, 0, sizeof(*entry));
    memcpy(at, key.ptr, key.len);
    entry->digest = digest_of_key(key, count);
    entry->count = count;
    entry->id = allocate_id(table);
    table->entries[entry->id] = entry;
    map_add_bytes(&table->by_list, &entry->link, slice_make(at, key.len));
    for (size_t i = 0; i < count; i++) {
        struct zk_acl *own = &entry->list[i];

        at += sizeof(own->perms) + sizeof(uint32_t);
        own->perms = acl[i].perms;
        own->id.scheme = slice_make(at, acl[i].id.scheme.len);
        at += own->id.scheme.len + sizeof(uint32_t);
        own->id.id = slice_make(at, acl[i].id.id.len);
        at += own->id.id.len;
    }
    entry->in_table = true;
    entry->is_public = acl_allows(acl, count, ZK_PERM_READ, NULL, 0);
    entry->stored_bytes = acl_stored_bytes(acl, count);
    entry->memory = fixed + key.len + count * INDEX_BYTES_PER_ID;
    if (count > 1) {
        entry->index = acl_index_create(entry->list, count);
    }
    return entry;
}

size_t acl_table_unwritten_bytes(const struct acl_table *table, uint32_t id)
{
    const struct acl_entry *entry = table->entries[id];

    return entry->record_id != 0 ? 0 : entry->stored_bytes;
}

void acl_table_ref_id(struct acl_table *table, uint32_t id)
{
    struct acl_entry *entry = table->entries[id];

    entry->refs++;
    if (entry->users++ == 0) {
        table->memory += entry->memory;
    }
    table->stored_bytes += acl_table_unwritten_bytes(table, id);
}

uint32_t acl_table_ref(struct acl_table *table, const struct zk_acl *acl,
                       size_t count)
{
    struct acl_entry *entry = table->recent;

    if (entry == NULL || !entry_equals_acl(entry, acl, count)) {
        struct map_link *link;

        buf_clear(&table->key);
        encode_acl_key(&table->key, acl, count);
        link = map_find_bytes(&table->by_list, buf_bytes(&table->key));
        entry = link == NULL ? entry_create(table, acl, count)
                             : MAP_ENTRY(link, struct acl_entry, link);
        table->recent = entry;
    }
    acl_table_ref_id(table, entry->id);
    return entry->id;
}

static void append_id(uint32_t **ids, size_t *count, size_t *capacity,
                      uint32_t id)
{
    *ids = mem_grow(*ids, capacity, *count + 1, sizeof(uint32_t));
    (*ids)[(*count)++] = id;
}

/* Stops counting the memory of an ACL as soon as its last user is gone. The ACL
 * is freed only by the next transaction, which a memory limit could prevent. */
static void remove_user(struct acl_table *table, uint32_t id)
{
    struct acl_entry *entry = table->entries[id];

    if (--entry->users == 0) {
        table->memory -= entry->memory;
    }
}

void acl_table_unref_deferred(struct acl_table *table, uint32_t id)
{
    remove_user(table, id);
    append_id(&table->dropped, &table->dropped_count, &table->dropped_capacity,
              id);
}

static void release_reference(struct acl_table *table, uint32_t id)
{
    struct acl_entry *entry = table->entries[id];

    CHECK(entry->refs > 0);
    table->stored_bytes -= acl_table_unwritten_bytes(table, id);
    if (--entry->refs > 0) {
        return;
    }
    if (entry->record_id != 0) {
        table->stored_bytes -= entry->stored_bytes;
        table->obsolete = mem_grow(table->obsolete, &table->obsolete_capacity,
                                   table->obsolete_count + 1, sizeof(uint64_t));
        table->obsolete[table->obsolete_count++] = entry->record_id;
    }
    if (table->recent == entry) {
        table->recent = NULL;
    }
    map_remove(&table->by_list, &entry->link);
    table->entries[id] = NULL;
    entry_destroy(entry);
    append_id(&table->free_ids, &table->free_count, &table->free_capacity, id);
}

void acl_table_flush_unrefs(struct acl_table *table)
{
    for (size_t i = 0; i < table->dropped_count; i++) {
        release_reference(table, table->dropped[i]);
    }
    table->dropped_count = 0;
}

const struct zk_acl *acl_table_get(const struct acl_table *table, uint32_t id,
                                   size_t *count)
{
    CHECK(id < table->entries_count);
    CHECK(table->entries[id] != NULL);
    *count = table->entries[id]->count;
    return table->entries[id]->list;
}

uint64_t acl_table_digest(const struct acl_table *table, uint32_t id)
{
    return table->entries[id]->digest;
}

size_t acl_table_stored_bytes(const struct acl_table *table, uint32_t id)
{
    return table->entries[id]->stored_bytes;
}

bool acl_entry_allows(const struct acl_entry *entry, enum zk_perm perm,
                      const struct zk_auth *auth, size_t auth_count,
                      struct budget *budget)
{
    if (entry->index != NULL) {
        return acl_index_allows(entry->index, perm, auth, auth_count, budget);
    }
    budget_charge(
        budget, acl_check_cost(entry->count, entry->stored_bytes, auth_count));
    return acl_allows(entry->list, entry->count, perm, auth, auth_count);
}

bool acl_table_allows(const struct acl_table *table, uint32_t id,
                      enum zk_perm perm, const struct zk_auth *auth,
                      size_t auth_count, struct budget *budget)
{
    CHECK(id < table->entries_count);
    CHECK(table->entries[id] != NULL);
    return acl_entry_allows(table->entries[id], perm, auth, auth_count, budget);
}

/* ---- ACL records ---- */

uint64_t acl_table_record_id(const struct acl_table *table, uint32_t id)
{
    return table->entries[id]->record_id;
}

static void set_record_id(struct acl_table *table, struct acl_entry *entry,
                          uint64_t record_id)
{
    entry->record_id = record_id;
    table->last_record = record_id;
    table->stored_bytes += (1 + entry->copies) * entry->stored_bytes;
    table->stored_bytes -= entry->refs * entry->stored_bytes;
}

void acl_table_add_copy(struct acl_table *table, uint32_t id)
{
    struct acl_entry *entry = table->entries[id];

    entry->copies++;
    table->stored_bytes += entry->record_id != 0 ? entry->stored_bytes : 0;
}

void acl_table_remove_copy(struct acl_table *table, uint32_t id)
{
    struct acl_entry *entry = table->entries[id];

    CHECK(entry->copies > 0);
    entry->copies--;
    table->stored_bytes -= entry->record_id != 0 ? entry->stored_bytes : 0;
}

void acl_table_encode_record(struct acl_table *table, uint32_t id,
                             struct buf *list)
{
    struct acl_entry *entry = table->entries[id];

    if (acl_table_unwritten_bytes(table, id) > INLINE_BYTES_MAX) {
        set_record_id(table, entry, table->last_record + 1);
        record_put_acl(list, &(struct acl_record){entry->record_id, entry->list,
                                                  entry->count});
    }
}

bool acl_table_encode_obsolete(struct acl_table *table, size_t max,
                               struct buf *list)
{
    for (size_t i = 0; i < max && table->obsolete_count > 0; i++) {
        record_delete_acl(list, table->obsolete[--table->obsolete_count]);
    }
    return table->obsolete_count == 0;
}

void acl_table_encode_deletions(const struct acl_table *table, struct buf *list)
{
    for (size_t i = 0; i < table->entries_count; i++) {
        if (table->entries[i] != NULL && table->entries[i]->record_id != 0) {
            record_delete_acl(list, table->entries[i]->record_id);
        }
    }
}

int acl_table_load(struct acl_table *table, const struct acl_record *record)
{
    uint32_t id;

    /* The upper bound ensures that new IDs cannot overflow. */
    if (record->id <= table->last_record || record->id > INT64_MAX) {
        return ERR_CORRUPT;
    }
    id = acl_table_ref(table, record->acl, record->acl_count);
    if (table->entries[id]->record_id != 0) {
        acl_table_unref_deferred(table, id);
        return ERR_CORRUPT;
    }
    set_record_id(table, table->entries[id], record->id);
    append_id(&table->loaded, &table->loaded_count, &table->loaded_capacity,
              id);
    return 0;
}

bool acl_table_find_loaded(const struct acl_table *table, uint64_t record_id,
                           uint32_t *id)
{
    size_t low = 0, high = table->loaded_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        uint64_t found = acl_table_record_id(table, table->loaded[middle]);

        if (found == record_id) {
            *id = table->loaded[middle];
            return true;
        }
        if (found < record_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

void acl_table_load_end(struct acl_table *table)
{
    for (size_t i = 0; i < table->loaded_count; i++) {
        remove_user(table, table->loaded[i]);
        release_reference(table, table->loaded[i]);
    }
    mem_free(table->loaded);
    table->loaded = NULL;
    table->loaded_count = table->loaded_capacity = 0;
}
