/* Prepares removeRecursive, one znode per call.
 *
 * The subtree is traversed breadth-first, with the transaction's list of
 * changes as the queue. That part of the list is then reversed, so that
 * children are deleted before their parents. A final CHECK tells the client's
 * server where the changes of the operation stop.
 *
 * All znodes of one level are authorized before the size of the next level can
 * cause an error. A client therefore cannot vary the limit to count znodes that
 * it may not list, and the error does not depend on the order of siblings. */
#include "base/check.h"
#include "proto/path.h"
#include "znode/prep_internal.h"

/* An upper bound for the encoded size of a DELETE or CHECK, excluding the path.
 * The general bound, PART_OVERHEAD, would reject many subtrees that fit. */
#define DELETE_OVERHEAD ((size_t)16)

/* Adds a znode to the queue, or sets too_large if a limit prevents that. */
static void enqueue_znode(struct prep_work *work, struct slice path)
{
    struct prep_removal *removal = &work->removal;
    size_t size = work->size_max -
                  work->removed * (PART_OVERHEAD - DELETE_OVERHEAD) + path.len +
                  removal->root.len + 2 * DELETE_OVERHEAD;

    if (work->parts_count - removal->first >= removal->limit) {
        removal->too_large = true;
    } else if (work->removed == ZK_REMOVE_RECURSIVE_MAX ||
               size > prep_size_limit(work)) {
        removal->too_large = true;
        work->context->over_budget =
            "the subtree is too large to delete in one transaction; delete "
            "smaller subtrees first";
    } else {
        *prep_append_part(work) = (struct txn){.op = ZK_OP_DELETE,
                                               .request_op = ZK_OP_DELETE,
                                               .remove.path = path};
        prep_add_size(work, path.len, NULL, 0);
        work->removed++;
    }
}

static enum zk_code
begin_removal(struct prep_work *work,
              const struct zk_remove_recursive_request *request)
{
    const struct pending *pending = &work->prep->pending;
    struct slice path = request->path;
    struct pending_view view;

    if (!prep_is_valid_keeper_path(path) || path_is_builtin(path)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (prep_authorize_path(work, path, ZK_PERM_DELETE) != ZK_OK ||
        (pending_find(pending, path_parent(path), &view) &&
         !prep_has_permission(work, &view, ZK_PERM_DELETE))) {
        return ZK_NO_AUTH;
    }
    work->removal = (struct prep_removal){.phase = REMOVAL_AUTHORIZING,
                                          .root = path,
                                          .limit = (uint32_t)request->limit,
                                          .first = work->parts_count,
                                          .next = work->parts_count,
                                          .level_end = work->parts_count};
    if (pending_find(pending, path, &view)) {
        enqueue_znode(work, path);
    }
    return ZK_OK;
}

/* Returns true if the client could list and delete the znode's children with
 * separate requests. */
static bool may_delete_children(struct prep_work *work, struct slice path)
{
    struct pending_view view;

    CHECK(pending_find(&work->prep->pending, path, &view));
    return prep_authorize_path(work, path, ZK_PERM_READ) == ZK_OK &&
           prep_has_permission(work, &view, ZK_PERM_READ) &&
           prep_has_permission(work, &view, ZK_PERM_DELETE);
}

static enum zk_code authorize_next_znode(struct prep_work *work)
{
    const struct pending *pending = &work->prep->pending;
    struct prep_removal *removal = &work->removal;
    struct slice path = work->parts[removal->next++].remove.path;
    size_t children;

    if (prep_authorize_path(work, path, ZK_PERM_DELETE) != ZK_OK) {
        return ZK_NO_AUTH;
    }
    children = pending_children_count(pending, path);
    if (children == 0) {
        return ZK_OK;
    }
    if (!may_delete_children(work, path)) {
        /* The count includes the ephemeral znodes of closing sessions. */
        return pending_has_children(pending, path) ? ZK_NO_AUTH : ZK_OK;
    }
    /* Do not list children that certainly exceed the client's limit. */
    removal->too_large |= children > removal->limit + pending->closing_in_tree;
    pending_children_begin(pending, path, &removal->children);
    removal->phase = REMOVAL_LISTING;
    return ZK_OK;
}

static void list_next_child(struct prep_work *work)
{
    struct prep_removal *removal = &work->removal;
    struct slice path;

    if (removal->too_large ||
        !pending_children_next(&work->prep->pending, &removal->children,
                               work->arena, &path)) {
        removal->phase = REMOVAL_AUTHORIZING;
    } else if (!slice_is_absent(path)) {
        enqueue_znode(work, path);
    }
}

static void reverse_deletes(struct txn *parts, size_t count)
{
    for (size_t i = 0; i < count / 2; i++) {
        struct slice path = parts[i].remove.path;

        parts[i].remove.path = parts[count - 1 - i].remove.path;
        parts[count - 1 - i].remove.path = path;
    }
}

static enum zk_code complete_level(struct prep_work *work)
{
    struct prep_removal *removal = &work->removal;

    if (removal->too_large) {
        return ZK_NOT_EMPTY;
    }
    removal->level_end = work->parts_count;
    if (removal->next == work->parts_count) {
        reverse_deletes(work->parts + removal->first,
                        work->parts_count - removal->first);
        removal->next = removal->first;
        removal->phase = REMOVAL_DELETING;
    }
    return ZK_OK;
}

static enum zk_code delete_next_znode(struct prep_work *work)
{
    struct prep_removal *removal = &work->removal;
    struct pending_view view;
    struct slice path;

    if (removal->next == work->parts_count) {
        removal->phase = REMOVAL_IDLE;
        return prep_no_change(work, removal->root, prep_append_part(work));
    }
    path = work->parts[removal->next++].remove.path;
    CHECK(pending_find(&work->prep->pending, path, &view));
    return prep_record_delete(work, path, view.data_len);
}

enum zk_code
prep_continue_removal(struct prep_work *work,
                      const struct zk_remove_recursive_request *request)
{
    switch (work->removal.phase) {
        case REMOVAL_IDLE:
            return begin_removal(work, request);
        case REMOVAL_AUTHORIZING:
            return work->removal.next == work->removal.level_end
                       ? complete_level(work)
                       : authorize_next_znode(work);
        case REMOVAL_LISTING:
            list_next_child(work);
            return ZK_OK;
        case REMOVAL_DELETING:
            return delete_next_znode(work);
    }
    UNREACHABLE();
}
