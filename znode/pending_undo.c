/* Undoes or commits pending changes, and frees their records. */
#include "base/check.h"
#include "base/mem.h"
#include "znode/pending_internal.h"

/* The largest capacity that an empty array may keep. Larger arrays, which
 * result from a large multi, are freed when they become empty. */
#define CAPACITY_KEPT ((size_t)4096)

void pending_init(struct pending *pending, const struct tree *tree,
                  uint64_t hash_seed)
{
    *pending = (struct pending){.tree = tree};
    map_init(&pending->entries, hash_seed);
    map_init(&pending->owners, hash_seed);
    list_init(&pending->queue);
    list_init(&pending->closing);
}

void pending_owner_free_if_unused(struct pending *pending,
                                  struct pending_owner *owner)
{
    if (!list_empty(&owner->entries) || owner->changes > 0 ||
        pending_owner_is_closing(owner)) {
        return;
    }
    CHECK(owner->count_change == 0);
    map_remove(&pending->owners, &owner->link);
    mem_free(owner->parents);
    mem_free(owner);
}

static void revert_count_delta(struct pending *pending,
                               const struct pending_change *change)
{
    change->parent->children_change -= change->change;
    change->parent->names_change -= change->names_change;
    if (change->owner != NULL) {
        change->owner->count_change -= change->change;
        change->owner->changes--;
        pending_owner_free_if_unused(pending, change->owner);
    }
}

static void discard_committed_deltas(struct pending *pending, zxid_t zxid)
{
    size_t left;

    while (pending->changes_first < pending->changes_count &&
           pending->changes[pending->changes_first].zxid <= zxid) {
        revert_count_delta(pending,
                           &pending->changes[pending->changes_first++]);
    }
    /* Compact the queue only when more than half of it is committed, so that
     * each element is moved about once. */
    if (pending->changes_first <= pending->changes_count / 2) {
        return;
    }
    left = pending->changes_count - pending->changes_first;
    memmove(pending->changes, pending->changes + pending->changes_first,
            left * sizeof(*pending->changes));
    pending->changes_first = 0;
    pending->changes_count = left;
    if (left == 0 && pending->changes_capacity > CAPACITY_KEPT) {
        mem_free(pending->changes);
        pending->changes = NULL;
        pending->changes_capacity = 0;
    }
}

static void discard_committed_closes(struct pending *pending, zxid_t zxid)
{
    while (!list_empty(&pending->closing)) {
        struct pending_owner *owner =
            LIST_ENTRY(pending->closing.next, struct pending_owner, closing);

        if (owner->zxid > zxid) {
            return;
        }
        for (size_t i = 0; i < owner->parents_count; i++) {
            owner->parents[i]->children_change++;
        }
        pending->closing_in_tree -= owner->in_tree;
        list_remove(&owner->closing);
        pending_owner_free_if_unused(pending, owner);
    }
}

struct pending_owner *pending_owner_get(struct pending *pending,
                                        uint64_t session_id)
{
    struct pending_owner *owner = pending_owner_find(pending, session_id);

    if (owner == NULL) {
        owner = MEM_NEW(struct pending_owner);
        list_init(&owner->entries);
        list_init(&owner->closing);
        map_add_number(&pending->owners, &owner->link, session_id);
    }
    return owner;
}

void pending_set_owner(struct pending *pending, struct pending_entry *entry)
{
    struct pending_owner *before = entry->owner;

    entry->owner = NULL;
    if (entry->exists &&
        zk_owner_kind(entry->view.owner) == ZK_NODE_EPHEMERAL) {
        entry->owner = pending_owner_get(pending, entry->view.owner);
    }
    if (entry->owner == before) {
        return;
    }
    list_remove(&entry->owned);
    if (entry->owner != NULL) {
        CHECK(!pending_owner_is_closing(entry->owner));
        list_push_back(&entry->owner->entries, &entry->owned);
    }
    if (before != NULL) {
        pending_owner_free_if_unused(pending, before);
    }
}

void pending_acl_unref(struct pending_acl *acl)
{
    if (acl != NULL && --acl->refs == 0) {
        mem_free(acl);
    }
}

static void entry_destroy(struct pending *pending, struct pending_entry *entry)
{
    CHECK(entry->children_change == 0);
    entry->exists = false;
    pending_set_owner(pending, entry);
    pending_acl_unref(entry->view.acl);
    list_remove(&entry->queue);
    list_remove(&entry->created);
    list_remove(&entry->sibling);
    map_remove(&pending->entries, &entry->link);
    mem_free(entry);
}

void pending_discard_committed(struct pending *pending, zxid_t zxid)
{
    discard_committed_deltas(pending, zxid);
    discard_committed_closes(pending, zxid);
    while (!list_empty(&pending->queue)) {
        struct pending_entry *entry =
            LIST_ENTRY(pending->queue.next, struct pending_entry, queue);

        if (entry->zxid > zxid) {
            return;
        }
        entry_destroy(pending, entry);
    }
}

void pending_deinit(struct pending *pending)
{
    pending_discard_committed(pending, UINT64_MAX);
    CHECK(map_count(&pending->owners) == 0);
    map_deinit(&pending->entries);
    map_deinit(&pending->owners);
    pending_acl_unref(pending->last_acl);
    mem_free(pending->changes);
    mem_free(pending->undo);
}

void pending_begin_savepoint(struct pending *pending, zxid_t zxid)
{
    CHECK(pending->undo_count == 0);
    CHECK(zxid >= pending->zxid);
    pending->zxid = zxid;
    pending->savepoint++;
    pending->rewritten_acl_bytes = 0;
    pending->changes_kept = pending->changes_count;
}

static void end_savepoint(struct pending *pending)
{
    pending->undo_count = 0;
    if (pending->undo_capacity > CAPACITY_KEPT) {
        mem_free(pending->undo);
        pending->undo = NULL;
        pending->undo_capacity = 0;
    }
}

void pending_keep_savepoint(struct pending *pending)
{
    for (size_t i = 0; i < pending->undo_count; i++) {
        struct pending_undo *undo = &pending->undo[i];

        pending_acl_unref(undo->view.acl);
        undo->entry->zxid = pending->zxid;
        list_remove(&undo->entry->queue);
        list_push_back(&pending->queue, &undo->entry->queue);
    }
    end_savepoint(pending);
}

/* Reverts the count deltas of the current savepoint. This must precede undoing
 * the entries, because each delta refers to its parent's entry. */
static void undo_changes(struct pending *pending)
{
    while (pending->changes_count > pending->changes_kept) {
        revert_count_delta(pending,
                           &pending->changes[--pending->changes_count]);
    }
}

static void undo_entry(struct pending *pending, struct pending_undo *undo)
{
    struct pending_entry *entry = undo->entry;

    if (undo->closing_owner != NULL) {
        entry->children_change++;
        undo->closing_owner->parents_count--;
    } else if (undo->made) {
        entry_destroy(pending, entry);
    } else {
        pending_acl_unref(entry->view.acl);
        entry->view = undo->view;
        entry->exists = undo->exists;
        entry->detached = undo->detached;
        pending_set_owner(pending, entry);
    }
}

void pending_undo(struct pending *pending)
{
    budget_charge(tree_budget(pending->tree), pending->undo_count);
    undo_changes(pending);
    for (size_t i = pending->undo_count; i > 0; i--) {
        undo_entry(pending, &pending->undo[i - 1]);
    }
    end_savepoint(pending);
}

size_t pending_count(const struct pending *pending)
{
    return map_count(&pending->entries);
}
