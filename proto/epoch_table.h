/* The epoch table lists the recent epochs of a history, so that a server or a
 * client can tell whether a zxid belongs to that history. A comparison with the
 * last zxid is not enough once committed transactions have been lost, for
 * example because a server was started from an old copy of its disk. See
 * docs/internals/zab.md#lost-transactions.
 *
 * Each entry consists of the last zxid of an epoch and the epoch's tag, as
 * big-endian 64-bit numbers. The tag is a random number that distinguishes two
 * uses of the same epoch number. The entries are in ascending order and have no
 * gaps: an epoch that is missing between two entries has no transactions.
 *
 * The tag also serves as a key (server/history/cursor_tags.h), so servers must
 * not reveal it to clients.
 *
 * Checkpoints and messages contain the entries in the same encoding. The
 * functions that take a slice accept any bytes. */
#ifndef CORRAL_PROTO_EPOCH_TABLE_H
#define CORRAL_PROTO_EPOCH_TABLE_H

#include <stdbool.h>

#include "base/slice.h"
#include "proto/zxid.h"

#define EPOCH_TABLE_ENTRY_SIZE ((size_t)16)
#define EPOCH_TABLE_ENTRIES_MAX 128

/* A zeroed struct is an empty table. */
struct epoch_table {
    size_t size; /* in bytes */
    uint8_t entries[EPOCH_TABLE_ENTRIES_MAX * EPOCH_TABLE_ENTRY_SIZE];
};

static inline struct slice epoch_table_bytes(const struct epoch_table *table)
{
    return slice_make(table->entries, table->size);
}

/* Copies the entries of a history that ends at `last` into the table. Leaves
 * the table empty if the entries are malformed or end at another zxid. */
void epoch_table_load(struct epoch_table *table, struct slice entries,
                      zxid_t last);
/* Adds the next committed transaction. `tag` is the transaction's epoch_tag. */
void epoch_table_append(struct epoch_table *table, zxid_t zxid, uint64_t tag);

/* Returns the epoch of the first entry, or 0 if there are no entries. */
uint32_t epoch_table_first_epoch(struct slice entries);
/* Returns the last zxid of the history, or 0 if there are no entries. */
zxid_t epoch_table_last_zxid(struct slice entries);
/* Omits the leading entries that say nothing about the zxid or later ones. */
struct slice epoch_table_since(struct slice entries, zxid_t zxid);
/* Returns the tag of the zxid's epoch. Returns 0 if the epoch has no entry or
 * has ended before the zxid. */
uint64_t epoch_table_find_tag(struct slice entries, zxid_t zxid);
/* Returns true if the entries prove that the history does not contain the
 * transaction and never will. `tag` is the tag of the transaction's epoch, or 0
 * if the tag is unknown. */
bool epoch_table_excludes(struct slice entries, zxid_t zxid, uint64_t tag);

#endif
