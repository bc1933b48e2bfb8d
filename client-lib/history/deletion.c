/* Decides which transactions belong to a recursive deletion. The session IDs in
 * the entries are 0 unless the client is an administrator, so the decision also
 * uses what each transaction deleted. This file performs no I/O. */
#include "client-lib/history/deletion.h"

#include <string.h>

#include "base/hash.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "client-lib/result.h"
#include "proto/path.h"

/* Only the deletion of its lock shows that a queue item was finished, and the
 * locks are in a sibling of `entries`. */
void deletion_widen_search(struct deletion *deletion, struct arena *arena)
{
    struct slice path = slice_from_text(deletion->path);

    if (slice_equal_text(path_name(path), "entries")) {
        deletion->search_path = result_copy_string(path_parent(path), arena);
    }
}

/* Of a plan's queries, only those of this search have a since_time. */
bool deletion_narrow_search(struct deletion *deletion,
                            const struct corral_history_options *query,
                            const struct corral_page *page)
{
    bool hidden =
        deletion->search_path != deletion->path && query->since_time != 0 &&
        query->next == NULL &&
        (page->code == CORRAL_OK || page->code == CORRAL_NO_AUTH) &&
        (page->entries_count == 0 || page->entries[0].zxid != query->at);

    if (hidden) {
        deletion->search_path = deletion->path;
    }
    return hidden;
}

static bool is_in_subtree(const struct deletion *deletion, const char *path)
{
    return deletion->path[1] == '\0' ||
           path_is_within(slice_from_text(path),
                          slice_from_text(deletion->path));
}

/* Returns true if the pending transaction is an application's ordinary work. */
static bool is_unrelated(const struct deletion *deletion)
{
    const struct deletion_txn *txn = &deletion->pending;

    /* A queue consumer records an attempt with a znode that never exists
     * outside its transaction. */
    if (txn->others == 0 && txn->entry->stat.czxid == txn->entry->zxid) {
        return true;
    }
    /* A queue consumer finishes a batch of items by deleting each of them with
     * its lock, which has the same name. */
    if (txn->numbered && txn->name_balance == 0) {
        return true;
    }
    /* A deletion that ends in a batch consists only of batches. */
    if (deletion->ends_in_batch) {
        return txn->others <= 1;
    }
    /* A queue consumer deletes a finished item together with its lock. */
    return txn->others == 1 && txn->numbered && txn->ephemerals > 0;
}

void deletion_end_transaction(struct deletion *deletion)
{
    const struct deletion_txn *txn = &deletion->pending;

    if (txn->entry != NULL && txn->zxid == deletion->last_zxid) {
        deletion->ends_in_batch =
            deletion->has_root && txn->ephemerals + txn->others > 1;
        deletion->first = txn->entry;
    } else if (txn->entry != NULL && !is_unrelated(deletion)) {
        deletion->first = txn->entry;
    }
    deletion->pending = (struct deletion_txn){0};
}

static void add_entry(struct deletion *deletion,
                      const struct corral_entry *entry)
{
    struct deletion_txn *txn = &deletion->pending;

    txn->entry = entry;
    if (entry->node_kind == CORRAL_EPHEMERAL) {
        txn->ephemerals++;
    } else {
        txn->others++;
        txn->numbered |= plan_path_is_numbered(entry->path);
    }
    if (deletion->first == NULL) {
        deletion->first = entry;
        deletion->last_zxid = entry->zxid;
    }
}

bool deletion_trace_back(struct deletion *deletion,
                         const struct corral_entry *entry, struct arena *arena)
{
    bool inside = is_in_subtree(deletion, entry->path);
    const struct corral_entry *first;

    if (deletion->pending.zxid != entry->zxid) {
        deletion_end_transaction(deletion);
        deletion->pending.zxid = entry->zxid;
    }
    first = deletion->first;
    if (first != NULL) {
        if (entry->kind == CORRAL_ENTRY_GAP ||
            first->time - entry->time > deletion->pause_ms) {
            return false;
        }
        /* The parent's earlier ACL may hide a part of the deletion. */
        if (!inside && entry->kind == CORRAL_ENTRY_ACL_SET &&
            strcmp(entry->path, deletion->search_path) == 0) {
            deletion->search_path = deletion->path;
            return false;
        }
        if (entry->session != first->session) {
            return true;
        }
        if (inside && entry->kind == CORRAL_ENTRY_CREATED &&
            entry->zxid < first->zxid && entry->node_kind != CORRAL_EPHEMERAL) {
            return false;
        }
    }
    if (entry->kind == CORRAL_ENTRY_DELETED) {
        uint64_t name = hash_bytes(0, path_name(slice_from_text(entry->path)));

        deletion->pending.name_balance +=
            entry->node_kind == CORRAL_EPHEMERAL ? -name : name;
        if (inside) {
            add_entry(deletion, entry_copy(arena, entry));
        }
    }
    return true;
}
