/* Looks up and modifies the pending state of znodes, which is their state after
 * all proposed transactions have been committed. */
#include "znode/pending_internal.h"

#include "base/check.h"
#include "base/mem.h"
#include "proto/path.h"
#include "znode/acl.h"

#define LENGTH_SIZE 4 /* the length prefix of each child's name */

static struct pending_entry *create_entry(struct pending *pending,
                                          struct slice path,
                                          const struct znode *node);

static bool session_is_closing(const struct pending *pending, uint64_t owner)
{
    const struct pending_owner *found;

    if (list_empty(&pending->closing) || owner == 0) {
        return false;
    }
    found = pending_owner_find(pending, owner);
    return found != NULL && pending_owner_is_closing(found);
}

static void fill_view_from_znode(const struct znode *node,
                                 struct pending_view *view)
{
    *view = (struct pending_view){
        .sequence = znode_sequence(node),
        .owner = znode_owner(node),
        .czxid = znode_czxid(node),
        .mtime_ms = PENDING_MTIME_OF_TREE,
        .data_len = znode_data(node).len,
        .version = znode_version(node),
        .aversion = znode_aversion(node),
        .acl_id = znode_acl_id(node),
    };
}

bool pending_find(const struct pending *pending, struct slice path,
                  struct pending_view *view)
{
    const struct pending_entry *entry = pending_entry_find(pending, path);
    const struct znode *node;

    if (entry != NULL) {
        *view = entry->view;
        return entry->exists;
    }
    node = tree_find_checked(pending->tree, path);
    if (node == NULL || session_is_closing(pending, znode_owner(node))) {
        return false;
    }
    fill_view_from_znode(node, view);
    return true;
}

const struct zk_acl *pending_acl(const struct pending *pending,
                                 const struct pending_view *view,
                                 size_t *acl_count)
{
    if (view->acl == NULL) {
        return tree_acl(pending->tree, view->acl_id, acl_count);
    }
    *acl_count = view->acl->count;
    return view->acl->items;
}

bool pending_acl_allows(const struct pending *pending,
                        const struct pending_view *view, enum zk_perm perm,
                        const struct zk_auth *auth, size_t auth_count)
{
    const struct pending_acl *acl = view->acl;

    if (acl == NULL) {
        return tree_acl_allows(pending->tree, view->acl_id, perm, auth,
                               auth_count);
    }
    budget_charge(tree_budget(pending->tree),
                  acl_check_cost(acl->count, acl->stored_bytes, auth_count));
    return acl_allows(acl->items, acl->count, perm, auth, auth_count);
}

/* Returns the number of children of path, including in-flight changes. node is
 * the znode at path in the tree, or NULL if there is none. */
static size_t count_children(const struct pending *pending, struct slice path,
                             const struct znode *node)
{
    const struct pending_entry *entry = pending_entry_find(pending, path);
    int64_t children = entry == NULL ? 0 : entry->children_change;

    if (node != NULL) {
        children += (int64_t)znode_children_count(node);
    }
    CHECK(children >= 0);
    return (size_t)children;
}

size_t pending_children_count(const struct pending *pending, struct slice path)
{
    return count_children(pending, path, tree_find(pending->tree, path));
}

size_t pending_list_bytes_with(const struct pending *pending, struct slice path,
                               size_t name_len)
{
    const struct pending_entry *entry = pending_entry_find(pending, path);
    const struct znode *node = tree_find(pending->tree, path);
    int64_t bytes = LENGTH_SIZE + (int64_t)name_len;

    if (node != NULL) {
        bytes += (int64_t)tree_child_list_bytes(pending->tree, node);
    }
    if (entry != NULL) {
        bytes += LENGTH_SIZE * entry->children_change + entry->names_change;
    }
    return (size_t)bytes;
}

/* Returns true if the znode will have no children once all proposed
 * transactions are committed. */
static bool all_children_deleted(const struct pending *pending,
                                 struct slice path, const struct znode *node)
{
    size_t entries = map_count(&pending->entries);
    /* Number of children in the tree whose session is not closing. */
    size_t left = 0, visited = 0;

    for (const struct znode *child = NULL;
         left <= entries && (child = znode_child_next(node, child)) != NULL;) {
        left += session_is_closing(pending, znode_owner(child)) ? 0 : 1;
        visited++;
    }
    budget_charge(tree_budget(pending->tree), visited / 4);
    /* Some children must remain if they outnumber the pending entries, each of
     * which deletes at most one, or the children of closing sessions. */
    if (left > entries ||
        count_children(pending, path, node) > visited - left) {
        return false;
    }
    budget_charge(tree_budget(pending->tree), entries / 4);
    for (struct map_link *link = map_first(&pending->entries); link != NULL;
         link = map_next(&pending->entries, link)) {
        const struct pending_entry *entry =
            MAP_ENTRY(link, struct pending_entry, link);
        const struct znode *child;

        if (!slice_equal(path_parent(link->key.bytes), path)) {
            continue;
        }
        if (entry->exists) {
            return false;
        }
        child = tree_find(pending->tree, link->key.bytes);
        left -=
            child != NULL && !session_is_closing(pending, znode_owner(child))
                ? 1
                : 0;
    }
    return left == 0;
}

bool pending_has_children(const struct pending *pending, struct slice path)
{
    const struct znode *node = tree_find(pending->tree, path);
    size_t children = count_children(pending, path, node);

    if (children == 0) {
        return false;
    }
    /* Some children may be ephemerals whose session is closing. */
    if (node == NULL || children > pending->closing_in_tree) {
        return true;
    }
    return !all_children_deleted(pending, path, node);
}

uint64_t pending_ephemeral_count(const struct pending *pending,
                                 uint64_t session_id)
{
    const struct pending_owner *owner = pending_owner_find(pending, session_id);
    int64_t number = (int64_t)tree_ephemeral_count(pending->tree, session_id);

    if (owner != NULL) {
        number += owner->count_change;
    }
    CHECK(number >= 0);
    return (uint64_t)number;
}

struct slice pending_first_ephemeral(const struct pending *pending,
                                     uint64_t session_id)
{
    const struct pending_owner *owner = pending_owner_find(pending, session_id);

    CHECK(owner != NULL && !list_empty(&owner->entries));
    return LIST_ENTRY(owner->entries.next, struct pending_entry, owned)
        ->link.key.bytes;
}

bool pending_session_is_closing(const struct pending *pending,
                                uint64_t session_id)
{
    return session_is_closing(pending, session_id);
}

static void append_undo_record(struct pending *pending,
                               struct pending_undo undo)
{
    pending->undo = mem_grow(pending->undo, &pending->undo_capacity,
                             pending->undo_count + 1, sizeof(*pending->undo));
    pending->undo[pending->undo_count++] = undo;
}

/* Saves the entry's state in the undo log, unless it has already been saved for
 * the transaction being prepared. */
static void save_entry_for_undo(struct pending *pending,
                                struct pending_entry *entry)
{
    if (entry->savepoint != pending->savepoint) {
        entry->savepoint = pending->savepoint;
        if (entry->view.acl != NULL) {
            entry->view.acl->refs++;
        }
        append_undo_record(pending,
                           (struct pending_undo){.entry = entry,
                                                 .exists = entry->exists,
                                                 .detached = entry->detached,
                                                 .view = entry->view});
    }
}

/* Adds the ACL size of a changed znode to rewritten_acl_bytes, because the next
 * checkpoint of a server without ACL records must write the ACL again. Each
 * znode is counted at most once per transaction. */
static void count_rewritten_acl(struct pending *pending,
                                struct pending_entry *entry)
{
    const struct pending_view *view = &entry->view;

    if (entry->exists && entry->rewritten_in != pending->savepoint) {
        entry->rewritten_in = pending->savepoint;
        pending->rewritten_acl_bytes +=
            view->acl != NULL ? view->acl->stored_bytes
                              : tree_acl_bytes(pending->tree, view->acl_id);
    }
}

struct pending_entry *pending_entry_for_change(struct pending *pending,
                                               struct slice path)
{
    struct pending_entry *entry = pending_entry_find(pending, path);

    if (entry != NULL) {
        save_entry_for_undo(pending, entry);
    } else {
        const struct znode *node = tree_find_checked(pending->tree, path);

        if (node == NULL) {
            return NULL;
        }
        entry = create_entry(pending, path, node);
    }
    count_rewritten_acl(pending, entry);
    return entry->exists ? entry : NULL;
}

/* Returns the entry for path, creating it if necessary, and saves its state in
 * the undo log. */
static struct pending_entry *get_entry_for_update(struct pending *pending,
                                                  struct slice path)
{
    struct pending_entry *entry = pending_entry_find(pending, path);

    if (entry == NULL) {
        return create_entry(pending, path,
                            tree_find_checked(pending->tree, path));
    }
    save_entry_for_undo(pending, entry);
    return entry;
}

struct pending_entry *pending_entry_for_create(struct pending *pending,
                                               struct slice path)
{
    struct pending_entry *entry = get_entry_for_update(pending, path);

    return entry->exists ? NULL : entry;
}

const struct pending_view *pending_view(const struct pending_entry *entry)
{
    return &entry->view;
}

/* Adds change to the parent's number of children and, if the child is
 * ephemeral, to its owner's number of ephemeral znodes. Queues the delta so
 * that it can be reverted on commit or undo. */
static void adjust_child_counts(struct pending *pending,
                                struct pending_entry *parent,
                                const struct pending_entry *child,
                                int64_t change)
{
    uint64_t owner = child->view.owner;
    int64_t names = change * (int64_t)path_name(child->link.key.bytes).len;
    struct pending_owner *of = zk_owner_kind(owner) == ZK_NODE_EPHEMERAL
                                   ? pending_owner_get(pending, owner)
                                   : NULL;
    struct pending_change *last;

    parent->children_change += change;
    parent->names_change += names;
    if (of != NULL) {
        of->count_change += change;
    }
    if (pending->changes_count > pending->changes_kept) {
        last = &pending->changes[pending->changes_count - 1];
        if (last->parent == parent && last->owner == of) {
            last->change += change;
            last->names_change += names;
            return;
        }
    }
    if (of != NULL) {
        of->changes++;
    }
    pending->changes =
        mem_grow(pending->changes, &pending->changes_capacity,
                 pending->changes_count + 1, sizeof(*pending->changes));
    pending->changes[pending->changes_count++] =
        (struct pending_change){.zxid = pending->zxid,
                                .parent = parent,
                                .owner = of,
                                .change = change,
                                .names_change = names};
}

static struct pending_acl *acl_copy(const struct zk_acl *acl, size_t count)
{
    size_t size = sizeof(struct pending_acl) + count * sizeof(*acl);
    struct pending_acl *copy;
    uint8_t *at;

    for (size_t i = 0; i < count; i++) {
        size += acl[i].id.scheme.len + acl[i].id.id.len;
    }
    copy = mem_alloc(size);
    copy->refs = 1;
    copy->count = count;
    copy->stored_bytes = acl_stored_bytes(acl, count);
    at = (uint8_t *)&copy->items[count];
    for (size_t i = 0; i < count; i++) {
        struct slice scheme = acl[i].id.scheme, id = acl[i].id.id;

        copy->items[i].perms = acl[i].perms;
        copy->items[i].id.scheme = slice_make(at, scheme.len);
        copy->items[i].id.id = slice_make(at + scheme.len, id.len);
        if (scheme.len > 0) {
            memcpy(at, scheme.ptr, scheme.len);
        }
        if (id.len > 0) {
            memcpy(at + scheme.len, id.ptr, id.len);
        }
        at += scheme.len + id.len;
    }
    return copy;
}

static bool acl_copy_equals(const struct pending_acl *copy,
                            const struct zk_acl *acl, size_t count)
{
    if (copy->count != count) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (copy->items[i].perms != acl[i].perms ||
            !slice_equal(copy->items[i].id.scheme, acl[i].id.scheme) ||
            !slice_equal(copy->items[i].id.id, acl[i].id.id)) {
            return false;
        }
    }
    return true;
}

static void set_entry_acl(struct pending *pending, struct pending_entry *entry,
                          const struct zk_acl *acl, size_t acl_count)
{
    if (pending->last_acl == NULL ||
        !acl_copy_equals(pending->last_acl, acl, acl_count)) {
        pending_acl_unref(pending->last_acl);
        pending->last_acl = acl_copy(acl, acl_count);
    }
    pending->last_acl->refs++;
    pending_acl_unref(entry->view.acl);
    entry->view.acl = pending->last_acl;
}

void pending_create(struct pending *pending, struct pending_entry *parent,
                    struct pending_entry *entry, const struct txn *txn,
                    int64_t time_ms)
{
    CHECK(parent->exists);
    CHECK(!entry->exists);
    parent->view.sequence = txn->create.parent_sequence;
    parent->view.pzxid = pending->zxid;
    list_remove(&entry->sibling);
    list_push_back(&parent->created, &entry->sibling);
    entry->exists = true;
    pending_acl_unref(entry->view.acl);
    entry->view = (struct pending_view){
        .owner = txn->create.ephemeral_owner,
        .czxid = pending->zxid,
        .mzxid = pending->zxid,
        .pzxid = pending->zxid,
        .ctime_ms = time_ms,
        .mtime_ms = time_ms,
        .data_len = txn->create.data.len,
    };
    set_entry_acl(pending, entry, txn->create.acl, txn->create.acl_count);
    pending_set_owner(pending, entry);
    adjust_child_counts(pending, parent, entry, 1);
}

static void mark_entry_deleted(struct pending *pending,
                               struct pending_entry *entry)
{
    struct pending_entry *parent;

    entry->exists = false;
    entry->detached = true;
    /* Update the counts first, because pending_set_owner() may free the owner
     * when it removes the entry from the owner's list. */
    parent = get_entry_for_update(pending, path_parent(entry->link.key.bytes));
    parent->view.pzxid = pending->zxid;
    count_rewritten_acl(pending, parent);
    adjust_child_counts(pending, parent, entry, -1);
    pending_set_owner(pending, entry);
}

void pending_delete(struct pending *pending, struct slice path)
{
    struct pending_entry *entry = get_entry_for_update(pending, path);
    const struct znode *node = tree_find(pending->tree, path);

    CHECK(entry->exists);
    /* The deletion relies on the count, which no digest covers. */
    if (node != NULL && znode_czxid(node) == entry->view.czxid) {
        tree_check_children_count(pending->tree, node);
    }
    mark_entry_deleted(pending, entry);
}

void pending_set_data(const struct pending *pending,
                      struct pending_entry *entry, const struct txn *txn,
                      int64_t time_ms)
{
    CHECK(entry->exists);
    entry->view.version = txn->set_data.version;
    entry->view.data_len = txn->set_data.data.len;
    entry->view.mzxid = pending->zxid;
    entry->view.mtime_ms = time_ms;
}

void pending_set_acl(struct pending *pending, const struct txn *txn)
{
    struct pending_entry *entry =
        get_entry_for_update(pending, txn->set_acl.path);

    CHECK(entry->exists);
    entry->view.aversion = txn->set_acl.version;
    set_entry_acl(pending, entry, txn->set_acl.acl, txn->set_acl.acl_count);
}

/* Records that a session is closing. The cost depends on the number of the
 * session's ephemeral znodes that have an entry, not on the number in the
 * tree. */
void pending_close_session(struct pending *pending, uint64_t session_id)
{
    struct pending_owner *owner = pending_owner_get(pending, session_id);

    if (pending_owner_is_closing(owner)) {
        return;
    }
    LIST_EACH (&owner->entries, at, after) {
        struct pending_entry *entry =
            LIST_ENTRY(at, struct pending_entry, owned);

        mark_entry_deleted(
            pending,
            /* This removes the entry from owner->entries. */
            get_entry_for_update(pending, entry->link.key.bytes));
    }
    owner->zxid = pending->zxid;
    owner->in_tree = tree_ephemeral_count(pending->tree, session_id);
    pending->closing_in_tree += owner->in_tree;
    list_push_back(&pending->closing, &owner->closing);
}

/* Handles a new pending entry for an ephemeral znode whose session is being
 * closed. The entry marks the znode as deleted, so the znode must be subtracted
 * from its parent's number of children. This adjustment lasts until the session
 * close is committed, even if the current transaction is undone. names_change
 * needs no adjustment, because no request is prepared while a limit on children
 * still counts such a znode. */
static void detach_closing_ephemeral(struct pending *pending,
                                     struct pending_entry *entry)
{
    struct pending_owner *owner = pending_owner_find(
        pending, znode_owner(tree_find(pending->tree, entry->link.key.bytes)));
    struct pending_entry *parent =
        get_entry_for_update(pending, path_parent(entry->link.key.bytes));

    CHECK(owner != NULL);
    entry->detached = true;
    parent->children_change--;
    if (owner->zxid > parent->view.pzxid) {
        parent->view.pzxid = owner->zxid;
    }
    owner->parents =
        mem_grow(owner->parents, &owner->parents_capacity,
                 owner->parents_count + 1, sizeof(struct pending_entry *));
    owner->parents[owner->parents_count++] = parent;
    append_undo_record(pending, (struct pending_undo){.entry = parent,
                                                      .closing_owner = owner});
}

/* Creates the entry for path and initializes it from node, which is the znode
 * at path in the tree, or NULL if there is none. */
static struct pending_entry *create_entry(struct pending *pending,
                                          struct slice path,
                                          const struct znode *node)
{
    struct pending_entry *entry = mem_alloc(sizeof(*entry) + path.len);

    *entry = (struct pending_entry){.savepoint = pending->savepoint};
    memcpy(entry->path, path.ptr, path.len);
    list_init(&entry->queue);
    list_init(&entry->owned);
    list_init(&entry->created);
    list_init(&entry->sibling);
    map_add_bytes(&pending->entries, &entry->link,
                  slice_make(entry->path, path.len));
    append_undo_record(pending,
                       (struct pending_undo){.entry = entry, .made = true});
    if (node == NULL) {
        return entry;
    }
    if (session_is_closing(pending, znode_owner(node))) {
        detach_closing_ephemeral(pending, entry);
        return entry;
    }
    entry->exists = true;
    fill_view_from_znode(node, &entry->view);
    pending_set_owner(pending, entry);
    return entry;
}
