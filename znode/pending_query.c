/* Determines the children and the stat that a znode will have once all
 * in-flight transactions are applied. */
#include "base/check.h"
#include "znode/pending_internal.h"

#define SCANNED_ZNODES_PER_UNIT 4

void pending_children_begin(const struct pending *pending, struct slice path,
                            struct pending_children *children)
{
    const struct pending_entry *entry = pending_entry_find(pending, path);
    const struct znode *node = tree_find(pending->tree, path);

    *children = (struct pending_children){
        .in_tree = node == NULL ? NULL : znode_child_next(node, NULL),
        .created = entry == NULL ? NULL : entry->created.next,
        .created_end = entry == NULL ? NULL : &entry->created};
}

bool pending_children_next(const struct pending *pending,
                           struct pending_children *children,
                           struct arena *arena, struct slice *path)
{
    const struct znode *node = children->in_tree;
    const struct pending_entry *entry;
    struct pending_view view;

    *path = (struct slice){NULL, 0};
    if (node != NULL) {
        struct slice child = tree_build_znode_path(pending->tree, node, arena);

        children->in_tree = znode_child_next(znode_parent(node), node);
        if (pending_find(pending, child, &view)) {
            *path = child;
        }
        return true;
    }
    if (children->created == children->created_end) {
        return false;
    }
    entry = LIST_ENTRY(children->created, struct pending_entry, sibling);
    children->created = children->created->next;
    /* A path that is also in the tree has already been returned. */
    if (entry->exists &&
        tree_find(pending->tree, entry->link.key.bytes) == NULL) {
        *path = arena_copy(arena, entry->link.key.bytes);
    }
    return true;
}

/* Collects the effect of closing sessions on the stat of one znode. */
struct stat_scan {
    const struct pending *pending;
    const struct znode *parent;
    struct buf path;   /* The path of the current child. */
    size_t prefix_len; /* The length of that path without the child's name. */
    struct zk_stat *stat;
};

/* Updates the stat if node is a child that a closing session deletes. A child
 * that has a pending entry is already accounted for. */
static void subtract_if_closing(struct stat_scan *scan,
                                const struct znode *node)
{
    const struct pending *pending = scan->pending;
    const struct pending_owner *owner;

    if (znode_parent(node) != scan->parent) {
        return;
    }
    owner = pending_owner_find(pending, znode_owner(node));
    if (owner == NULL || !pending_owner_is_closing(owner)) {
        return;
    }
    scan->path.len = scan->prefix_len;
    buf_append(&scan->path, znode_name(node));
    budget_charge_bytes(tree_budget(pending->tree), scan->path.len);
    if (pending_entry_find(pending, buf_bytes(&scan->path)) == NULL) {
        scan->stat->num_children--;
        if (owner->zxid > scan->stat->pzxid) {
            scan->stat->pzxid = owner->zxid;
        }
    }
}

static void scan_children(struct stat_scan *scan)
{
    const struct znode *node = NULL;

    while ((node = znode_child_next(scan->parent, node)) != NULL) {
        subtract_if_closing(scan, node);
    }
}

static void scan_closing_sessions(struct stat_scan *scan)
{
    const struct tree *tree = scan->pending->tree;

    LIST_EACH (&scan->pending->closing, at, after) {
        uint64_t id =
            LIST_ENTRY(at, struct pending_owner, closing)->link.key.number;
        const struct znode *node = NULL;

        while ((node = tree_ephemeral_next(tree, id, node)) != NULL) {
            subtract_if_closing(scan, node);
        }
    }
}

/* Accounts for the children that closing sessions delete. Scans either the
 * children or the znodes of those sessions, whichever requires less work. */
static void subtract_closing_children(const struct pending *pending,
                                      struct slice path,
                                      const struct znode *parent,
                                      struct zk_stat *stat)
{
    struct stat_scan scan = {
        .pending = pending, .parent = parent, .stat = stat};
    size_t children = znode_children_count(parent);
    size_t closing =
        (size_t)pending->closing_in_tree + map_count(&pending->owners);

    buf_append(&scan.path, path);
    buf_append_text(&scan.path, path.len > 1 ? "/" : "");
    scan.prefix_len = scan.path.len;
    if (children < closing) {
        scan_children(&scan);
    } else {
        scan_closing_sessions(&scan);
    }
    budget_charge(tree_budget(pending->tree),
                  min_size(children, closing) / SCANNED_ZNODES_PER_UNIT);
    buf_deinit(&scan.path);
}

void pending_stat(const struct pending *pending, struct slice path,
                  bool with_children, struct zk_stat *stat)
{
    const struct znode *node = tree_find(pending->tree, path);
    struct pending_view view;

    CHECK(pending_find(pending, path, &view));
    *stat = (struct zk_stat){.czxid = view.czxid, .ctime = view.ctime_ms};
    if (node != NULL && znode_czxid(node) == view.czxid) {
        znode_stat(node, stat);
    }
    if (view.mtime_ms != PENDING_MTIME_OF_TREE) {
        stat->mzxid = view.mzxid;
        stat->mtime = view.mtime_ms;
    }
    if (view.pzxid > stat->pzxid) {
        stat->pzxid = view.pzxid;
    }
    stat->version = view.version;
    stat->aversion = view.aversion;
    stat->ephemeral_owner =
        zk_owner_kind(view.owner) == ZK_NODE_EPHEMERAL ? view.owner : 0;
    stat->data_length = (int32_t)view.data_len;
    stat->num_children = (int32_t)pending_children_count(pending, path);
    if (with_children && node != NULL && pending->closing_in_tree > 0) {
        subtract_closing_children(pending, path, node, stat);
    }
    /* Each child counts once for its creation, and again if it was deleted. */
    stat->cversion =
        (int32_t)(uint32_t)(2 * view.sequence - (uint64_t)stat->num_children);
}
