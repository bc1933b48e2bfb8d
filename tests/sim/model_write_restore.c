/* Evaluates restoreZnode in the reference model. The operation has two phases.
 * The first creates the znode, replaces its ACL, or only changes whether it is
 * unfinished. The second raises its sequence counter. */
#include <string.h>

#include "proto/path.h"
#include "proto/restore_znode.h"
#include "tests/sim/model_write_internal.h"

/* A create or an ACL change, two changes for the counter, and a check. */
#define CHANGES_MAX 4

struct restore {
    struct write *w;
    const struct zk_restore_znode_request *request;
    struct model_state *node;
    bool unfinished;
    struct txn *changes;
    size_t count;
};

static bool arguments_are_valid(const struct zk_restore_znode_request *request)
{
    int32_t action = request->flags & ~ZK_ZNODE_UNFINISHED;

    if (action != 0 && action != ZK_ZNODE_CREATE &&
        action != ZK_ZNODE_SET_ACL) {
        return false;
    }
    if (request->mode != ZK_PERSISTENT && request->mode != ZK_CONTAINER &&
        request->mode != ZK_PERSISTENT_TTL) {
        return false;
    }
    return (uint64_t)request->sequence <= (uint64_t)ZK_SEQUENCE_RAISE_MAX &&
           path_is_valid(request->path) &&
           !path_is_within(request->path, SLICE_LITERAL("/zookeeper"));
}

static bool is_container_or_ttl(const struct model_state *node)
{
    return node->owner != 0 && zk_owner_kind(node->owner) != ZK_NODE_EPHEMERAL;
}

/* Returns the ID that a temporary entry names. An entry without permissions
 * names everyone. Any other entry names the client, by its address only if the
 * client is anonymous. */
static struct zk_id temporary_id(const struct model_view *view, int32_t perms)
{
    if (perms == 0) {
        return (struct zk_id){SLICE_LITERAL("world"), SLICE_LITERAL("anyone")};
    }
    for (size_t i = 0; i < view->ids_count; i++) {
        if (!slice_equal_text(view->ids[i].scheme, "ip")) {
            return (struct zk_id){SLICE_LITERAL("auth"), SLICE_LITERAL("")};
        }
    }
    return (struct zk_id){view->ids[0].scheme, view->ids[0].id};
}

static struct model_acl with_temporary_entry(const struct model_view *view,
                                             struct model_acl acl,
                                             int32_t perms)
{
    struct zk_acl *entries =
        ARENA_NEW(view->arena, struct zk_acl, acl.count + 1);

    memcpy(entries, acl.entries, acl.count * sizeof(*entries));
    entries[acl.count] =
        (struct zk_acl){ZK_PERM_UNFINISHED | perms, temporary_id(view, perms)};
    return (struct model_acl){entries, acl.count + 1};
}

/* Returns the ACL to request. The client cannot supply temporary entries. While
 * a znode is unfinished, the client keeps the CREATE permission, and the
 * znode must not expire. */
static struct model_acl choose_acl(const struct restore *restore, bool expires)
{
    const struct model_view *view = restore->w->view;
    struct model_acl acl = model_final_acl(
        (struct model_acl){restore->request->acl, restore->request->acl_count});
    struct model_acl stored = acl;

    if (!restore->unfinished || !model_acl_normalize(view, &stored)) {
        return acl;
    }
    if (!model_acl_allows(view, &stored, ZK_PERM_CREATE)) {
        return with_temporary_entry(view, acl, ZK_PERM_CREATE);
    }
    return expires ? with_temporary_entry(view, acl, 0) : acl;
}

static enum zk_code create(struct restore *restore)
{
    const struct zk_restore_znode_request *request = restore->request;
    struct model_acl acl = choose_acl(restore, request->mode != ZK_PERSISTENT);
    struct client_request plain = {
        .op = request->mode == ZK_PERSISTENT  ? ZK_OP_CREATE
              : request->mode == ZK_CONTAINER ? ZK_OP_CREATE_CONTAINER
                                              : ZK_OP_CREATE_TTL,
        .create = {request->path, request->data, acl.entries, acl.count,
                   request->mode, request->ttl}};
    struct write *w = restore->w;
    struct client_reply unused;
    enum zk_code code;

    w->outcome->creates_missing = true;
    w->restoring = true;
    code =
        write_create(w, &plain, &restore->changes[restore->count++], &unused);
    w->restoring = false;
    return code;
}

static enum zk_code set_acl(struct restore *restore)
{
    struct model_acl acl =
        choose_acl(restore, is_container_or_ttl(restore->node));
    struct zk_set_acl_request plain = {restore->request->path, acl.entries,
                                       acl.count, -1};
    struct client_reply unused;

    return write_set_acl(restore->w, &plain,
                         &restore->changes[restore->count++], &unused);
}

/* Adds or removes temporary entries. A request that has any effect needs CREATE
 * permission. Otherwise READ is enough, but then the subtree ACLs must grant it
 * too, because the result reveals the counter. */
static enum zk_code keep_acl(struct restore *restore)
{
    const struct model_view *view = restore->w->view;
    struct model_acl *acl = ARENA_NEW(view->arena, struct model_acl, 1);
    struct slice path = restore->request->path;
    struct model_state *node = restore->node;
    bool changes_acl;

    if (!model_fences_allow(view, path, ZK_PERM_CREATE)) {
        return ZK_NO_AUTH;
    }
    if (!node->exists) {
        return ZK_NO_NODE;
    }
    *acl = model_final_acl(*node->acl);
    changes_acl = acl->count < node->acl->count
                      ? !restore->unfinished
                      : restore->unfinished && is_container_or_ttl(node);
    if (!write_may_restore_below(restore->w, node) &&
        (changes_acl || (uint64_t)restore->request->sequence > node->sequence ||
         !model_acl_allows(view, node->acl, ZK_PERM_READ) ||
         !model_fences_allow(view, path, ZK_PERM_READ))) {
        return ZK_NO_AUTH;
    }
    /* A counter above 31 bits needs ADMIN, unless the znode is new. */
    if (restore->request->sequence > INT32_MAX &&
        (uint64_t)restore->request->sequence > node->sequence &&
        node->czxid != restore->w->zxid &&
        !(model_fences_allow(view, path, ZK_PERM_ADMIN) &&
          model_acl_allows(view, node->acl, ZK_PERM_ADMIN))) {
        return ZK_NO_AUTH;
    }
    if (changes_acl) {
        if (restore->unfinished) {
            *acl = with_temporary_entry(view, *acl, 0);
        }
        node->acl = acl;
        node->aversion++;
        restore->changes[restore->count++] = (struct txn){
            .op = ZK_OP_SET_ACL,
            .set_acl = {path, acl->entries, acl->count, node->aversion}};
    }
    return ZK_OK;
}

/* A raised counter uses no quota, and is exempt from the limits on children. */
static enum zk_code raise_counter(struct restore *restore)
{
    uint64_t sequence = (uint64_t)restore->request->sequence;
    struct slice path = restore->request->path;
    struct model_state *node = restore->node;

    if (sequence <= node->sequence) {
        return ZK_OK;
    }
    if (zk_owner_kind(node->owner) == ZK_NODE_EPHEMERAL) {
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    }
    if (!model_fences_allow(restore->w->view, path, ZK_PERM_CREATE)) {
        return ZK_NO_AUTH;
    }
    node->sequence = sequence;
    node->pzxid = restore->w->zxid;
    restore->changes[restore->count++] =
        (struct txn){.op = ZK_OP_CREATE,
                     .counter_only = true,
                     .create = {.path = path, .parent_sequence = sequence}};
    restore->changes[restore->count++] = (struct txn){
        .op = ZK_OP_DELETE, .counter_only = true, .remove = {path}};
    return ZK_OK;
}

enum zk_code write_restore_znode(struct write *w,
                                 const struct zk_restore_znode_request *request,
                                 struct txn *txn)
{
    struct restore restore = {
        .w = w,
        .request = request,
        .unfinished = (request->flags & ZK_ZNODE_UNFINISHED) != 0,
        .changes = ARENA_NEW(w->view->arena, struct txn, CHANGES_MAX)};
    enum zk_code code;

    if (!arguments_are_valid(request)) {
        return ZK_BAD_ARGUMENTS;
    }
    restore.node = write_draft(w, request->path);
    code = (request->flags & ZK_ZNODE_CREATE) != 0    ? create(&restore)
           : (request->flags & ZK_ZNODE_SET_ACL) != 0 ? set_acl(&restore)
                                                      : keep_acl(&restore);
    if (code == ZK_OK) {
        code = raise_counter(&restore);
    }
    restore.changes[restore.count++] =
        (struct txn){.op = ZK_OP_CHECK, .check = {SLICE_LITERAL("/")}};
    *txn = (struct txn){.op = ZK_OP_MULTI,
                        .multi = {restore.changes, restore.count}};
    return code;
}
