/* Maintains and searches the table of recent epochs. */
#include "proto/epoch_table.h"

#include <string.h>

#include "base/bytes.h"
#include "proto/recovery.h"

static size_t entry_count(struct slice entries)
{
    return entries.len / EPOCH_TABLE_ENTRY_SIZE;
}

static zxid_t entry_end(struct slice entries, size_t index)
{
    return bytes_load64(entries.ptr + index * EPOCH_TABLE_ENTRY_SIZE);
}

static uint64_t entry_tag(struct slice entries, size_t index)
{
    return bytes_load64(entries.ptr + index * EPOCH_TABLE_ENTRY_SIZE +
                        sizeof(zxid_t));
}

/* Returns the number of entries whose epoch is at most that of the zxid. */
static size_t count_entries_up_to(struct slice entries, zxid_t zxid)
{
    size_t count = entry_count(entries);

    while (count > 0 &&
           zxid_epoch(entry_end(entries, count - 1)) > zxid_epoch(zxid)) {
        count--;
    }
    return count;
}

uint32_t epoch_table_first_epoch(struct slice entries)
{
    return entry_count(entries) == 0 ? 0 : zxid_epoch(entry_end(entries, 0));
}

zxid_t epoch_table_last_zxid(struct slice entries)
{
    size_t count = entry_count(entries);

    return count == 0 ? 0 : entry_end(entries, count - 1);
}

void epoch_table_load(struct epoch_table *table, struct slice entries,
                      zxid_t last)
{
    *table = (struct epoch_table){0};
    if (entries.len > 0 && entries.len <= sizeof(table->entries) &&
        entries.len % EPOCH_TABLE_ENTRY_SIZE == 0 &&
        epoch_table_last_zxid(entries) == last) {
        memcpy(table->entries, entries.ptr, entries.len);
        table->size = entries.len;
    }
}

static void add_entry(struct epoch_table *table, zxid_t zxid, uint64_t tag)
{
    if (table->size == sizeof(table->entries)) {
        table->size -= EPOCH_TABLE_ENTRY_SIZE;
        memmove(table->entries, table->entries + EPOCH_TABLE_ENTRY_SIZE,
                table->size);
    }
    bytes_store64(table->entries + table->size, zxid);
    bytes_store64(table->entries + table->size + sizeof(zxid), tag);
    table->size += EPOCH_TABLE_ENTRY_SIZE;
}

void epoch_table_append(struct epoch_table *table, zxid_t zxid, uint64_t tag)
{
    zxid_t last = epoch_table_last_zxid(epoch_table_bytes(table));

    if (last != 0 && zxid_epoch(zxid) == zxid_epoch(last)) {
        bytes_store64(table->entries + table->size - EPOCH_TABLE_ENTRY_SIZE,
                      zxid);
        return;
    }
    /* Start again after an epoch without a tag, which would leave a gap. Also
     * start again after a recovery, because the operator has accepted the loss
     * of transactions and has decided whether the sessions survive. */
    if (tag == 0 ||
        zxid_epoch(zxid) - zxid_epoch(last) > RECOVERY_SKIPPED_EPOCHS) {
        table->size = 0;
    }
    if (tag != 0) {
        add_entry(table, zxid, tag);
    }
}

struct slice epoch_table_since(struct slice entries, zxid_t zxid)
{
    size_t count = count_entries_up_to(entries, zxid);

    return count == 0
               ? entries
               : slice_after(entries, (count - 1) * EPOCH_TABLE_ENTRY_SIZE);
}

uint64_t epoch_table_find_tag(struct slice entries, zxid_t zxid)
{
    size_t count = count_entries_up_to(entries, zxid);

    return count > 0 && zxid_counter(zxid) != 0 &&
                   zxid_epoch(zxid) ==
                       zxid_epoch(entry_end(entries, count - 1)) &&
                   !epoch_table_excludes(entries, zxid, 0)
               ? entry_tag(entries, count - 1)
               : 0;
}

bool epoch_table_excludes(struct slice entries, zxid_t zxid, uint64_t tag)
{
    size_t count = count_entries_up_to(entries, zxid);
    zxid_t end;

    /* A counter of 0 denotes the start of an epoch and not a transaction. */
    if (count == 0 || zxid_counter(zxid) == 0) {
        return false;
    }
    end = entry_end(entries, count - 1);
    if (zxid_epoch(zxid) == zxid_epoch(end) && tag != 0 &&
        tag != entry_tag(entries, count - 1)) {
        return true;
    }
    /* The history can still grow beyond its last entry. */
    return zxid > end && count < entry_count(entries);
}
