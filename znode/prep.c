/* Validates single operations on the leader and turns them into changes. */
#include "znode/prep_internal.h"

#include "proto/path.h"
#include "proto/redaction.h"
#include "proto/restore_znode.h"
#include "znode/acl.h"

/* Closing a session holds the paths of all of its ephemeral znodes in memory,
 * so their total length is limited. The limit is EPHEMERAL_PATH_BYTES times
 * ephemerals_max, or EPHEMERAL_BYTES_MIN, whichever is greater. */
#define EPHEMERAL_PATH_BYTES ((size_t)320)
#define EPHEMERAL_BYTES_MIN ((size_t)32 * 1024 * 1024)
/* An ACL of up to this size can be set even while memory is low, because a
 * client may need to change an ACL before it can delete znodes. */
#define SMALL_ACL_BYTES 256

/* Returns the opcode that determines the format of the reply to a create.
 * Within a multi, ZooKeeper's reply includes a stat unless the operation
 * created an ordinary znode with create or createTTL. */
static enum zk_op create_reply_op(const struct prep_work *work, enum zk_op op,
                                  uint64_t owner)
{
    if (!work->nested) {
        return op;
    }
    if (zk_owner_kind(owner) == ZK_NODE_CONTAINER) {
        return ZK_OP_CREATE_CONTAINER;
    }
    return op == ZK_OP_CREATE_TTL && zk_owner_kind(owner) != ZK_NODE_TTL
               ? ZK_OP_CREATE
               : op;
}

/* Validates the flags of a create and computes the ephemeralOwner to store.
 *
 * The rules follow ZooKeeper. Outside a multi, only createContainer creates a
 * container, and it does so regardless of the flags. A TTL znode requires
 * createTTL, which cannot create any other type. Within a multi, the flags can
 * also request a container, and createTTL can create every type. */
static enum zk_code validate_create_flags(const struct prep_work *work,
                                          const struct client_request *request,
                                          uint64_t *owner)
{
    const struct prep_context *context = work->context;
    int32_t flags = request->create.flags;
    int64_t ttl_ms = request->create.ttl;
    bool ttl_op = request->op == ZK_OP_CREATE_TTL;
    bool ttl_node =
        flags == ZK_PERSISTENT_TTL || flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
    bool container = request->op == ZK_OP_CREATE_CONTAINER ||
                     (work->nested && flags == ZK_CONTAINER);

    *owner = 0;
    if (flags < ZK_PERSISTENT || flags > ZK_PERSISTENT_SEQUENTIAL_TTL) {
        return ZK_BAD_ARGUMENTS;
    }
    if (ttl_node && !context->ttl_nodes) {
        return ZK_UNIMPLEMENTED;
    }
    if (ttl_node != ttl_op && (ttl_node || !work->nested)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (ttl_node) {
        if (ttl_ms <= 0 || ttl_ms > ZK_TTL_MS_MAX) {
            return ZK_BAD_ARGUMENTS;
        }
        *owner = zk_owner_from_ttl(ttl_ms);
    } else if (container) {
        *owner = ZK_OWNER_CONTAINER;
    } else if (flags == ZK_EPHEMERAL || flags == ZK_EPHEMERAL_SEQUENTIAL) {
        if (context->session_local) {
            return ZK_EPHEMERAL_ON_LOCAL_SESSION;
        }
        *owner = context->session_id;
        if (context->session_closing ||
            zk_owner_kind(*owner) != ZK_NODE_EPHEMERAL ||
            pending_session_is_closing(&work->prep->pending, *owner)) {
            return ZK_SESSION_EXPIRED;
        }
    }
    return ZK_OK;
}

/* Returns true if the parent can have another child without exceeding
 * children_max or children_bytes_max. */
static bool parent_can_add_child(const struct prep_work *work,
                                 struct slice parent, size_t name_len)
{
    const struct pending *pending = &work->prep->pending;
    size_t count_max = work->context->children_max;
    size_t bytes_max = work->context->children_bytes_max;

    return (count_max == 0 ||
            pending_children_count(pending, parent) < count_max) &&
           (bytes_max == 0 ||
            pending_list_bytes_with(pending, parent, name_len) <= bytes_max);
}

enum zk_code prep_check_quotas(const struct prep_work *work, size_t *part)
{
    struct usage_excess excess =
        pending_usage_exceeded_limit(&work->prep->usage);

    work->context->quota_path = excess.path;
    if (!excess.hard || !work->context->hard_quotas) {
        return ZK_OK;
    }
    *part = excess.part;
    return ZK_QUOTA_EXCEEDED;
}

/* Adds a change to the request's quota usage and checks the limits. A multi is
 * checked only after its last operation, based on its net effect. */
static enum zk_code charge_quota(const struct prep_work *work,
                                 struct slice path, int64_t count_change,
                                 int64_t bytes_change)
{
    size_t part;

    if ((count_change == 0 && bytes_change == 0) ||
        tree_quotas_count(work->prep->tree) == 0) {
        return ZK_OK;
    }
    pending_usage_add(&work->prep->usage, path,
                      (struct tree_usage){count_change, bytes_change});
    return work->nested ? ZK_OK : prep_check_quotas(work, &part);
}

static bool may_add_ephemeral(const struct prep_work *work, uint64_t owner,
                              struct slice path)
{
    size_t count_max = work->context->ephemerals_max;
    size_t bytes = tree_ephemeral_bytes(work->prep->tree, owner) + path.len;

    if (bytes > EPHEMERAL_BYTES_MIN &&
        bytes / EPHEMERAL_PATH_BYTES > count_max) {
        work->context->over_budget =
            "the paths of the session's ephemeral znodes are too long in "
            "total; use shorter paths or several sessions";
        return false;
    }
    return pending_ephemeral_count(&work->prep->pending, owner) < count_max;
}

static enum zk_code check_create_limits(const struct prep_work *work,
                                        struct slice path, uint64_t owner,
                                        size_t data_len)
{
    struct slice parent = path_parent(path);

    if (work->context->disk_low || work->context->memory_low) {
        work->context->no_space = true;
        return ZK_QUOTA_EXCEEDED;
    }
    if (zk_owner_kind(owner) == ZK_NODE_EPHEMERAL &&
        !may_add_ephemeral(work, owner, path)) {
        return ZK_QUOTA_EXCEEDED;
    }
    /* Exempt REDACTIONS_PATH, because any client could otherwise block
     * redactions by filling /zookeeper. */
    if (!parent_can_add_child(work, parent, path_name(path).len) &&
        !slice_equal_text(path, REDACTIONS_PATH)) {
        work->context->full_path = parent;
        return ZK_QUOTA_EXCEEDED;
    }
    return charge_quota(work, path, 1, (int64_t)data_len);
}

bool prep_has_permission(const struct prep_work *work,
                         const struct pending_view *view, enum zk_perm perm)
{
    const struct acl_author *author = &work->context->author;

    return work->context->skip_acl ||
           pending_acl_allows(&work->prep->pending, view, perm, author->auth,
                              author->auth_count);
}

bool prep_may_restore_below(const struct prep_work *work,
                            const struct pending_view *view)
{
    return view->czxid == work->context->zxid ||
           prep_has_permission(work, view, ZK_PERM_CREATE);
}

/* Returns true if the client may create a child with an ordinary request. The
 * temporary entries of an unfinished znode do not count, because an interrupted
 * restore leaves them behind. They serve only restoreZnode. */
static bool may_create_below(const struct prep_work *work,
                             const struct pending_view *view)
{
    const struct acl_author *author = &work->context->author;
    size_t count;
    const struct zk_acl *acl = pending_acl(&work->prep->pending, view, &count);

    if (work->context->skip_acl || !zk_acl_is_unfinished(acl, count)) {
        return prep_has_permission(work, view, ZK_PERM_CREATE);
    }
    budget_charge(tree_budget(work->prep->tree),
                  acl_check_cost(count, acl_stored_bytes(acl, count),
                                 author->auth_count));
    return acl_allows(acl, zk_acl_final_count(acl, count), ZK_PERM_CREATE,
                      author->auth, author->auth_count);
}

void prep_add_size(struct prep_work *work, size_t texts,
                   const struct zk_acl *acl, size_t acl_count)
{
    size_t size_before = work->size_max;

    work->size_min += texts;
    work->size_max += texts + PART_OVERHEAD;
    for (size_t i = 0; i < acl_count; i++) {
        size_t len = acl[i].id.scheme.len + acl[i].id.id.len;

        /* The open ACL is omitted from the encoded transaction, so a single
         * entry may take no space. */
        work->size_min += acl_count > 1 ? len : 0;
        work->size_max += len + ACL_OVERHEAD;
    }
    budget_charge(tree_budget(work->prep->tree), acl_count / 2);
    budget_charge_bytes(tree_budget(work->prep->tree),
                        work->size_max - size_before);
}

struct txn *prep_append_part(struct prep_work *work)
{
    if (work->parts_count == work->parts_capacity) {
        const struct txn *old = work->parts;

        work->parts_capacity *= 2;
        work->parts = ARENA_NEW(work->arena, struct txn, work->parts_capacity);
        memcpy(work->parts, old, work->parts_count * sizeof(*old));
    }
    work->parts[work->parts_count] = (struct txn){0};
    return &work->parts[work->parts_count++];
}

/* Prepares a create, following ZooKeeper's
 * PrepRequestProcessor.pRequest2TxnCreate(). */
static enum zk_code prepare_create(struct prep_work *work,
                                   const struct client_request *request,
                                   struct txn *txn)
{
    const struct zk_create_ttl_request *create = &request->create;
    struct pending *pending = &work->prep->pending;
    struct slice path = create->path;
    struct pending_entry *parent_entry, *entry;
    const struct pending_view *parent;
    bool sequential = create->flags == ZK_PERSISTENT_SEQUENTIAL ||
                      create->flags == ZK_EPHEMERAL_SEQUENTIAL ||
                      create->flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
    uint64_t owner;
    enum zk_code code = validate_create_flags(work, request, &owner);

    if (code != ZK_OK) {
        return code;
    }
    if (!path_is_loosely_valid(path)) {
        return slice_is_absent(path) ? ZK_MARSHALLING_ERROR : ZK_BAD_ARGUMENTS;
    }
    tree_prefetch(work->prep->tree, path);
    /* The name of a sequential znode is not known yet, so check the parent now
     * and the full path later. */
    code = prep_authorize_path(work, sequential ? path_parent(path) : path,
                               ZK_PERM_CREATE);
    if (code == ZK_OK) {
        code = prep_create_acl(work, request, txn);
    }
    if (code != ZK_OK) {
        return code;
    }
    parent_entry = pending_entry_for_change(pending, path_parent(path));
    if (parent_entry == NULL) {
        return ZK_NO_NODE;
    }
    parent = pending_view(parent_entry);
    if (work->restoring ? !prep_may_restore_below(work, parent)
                        : !may_create_below(work, parent)) {
        return ZK_NO_AUTH;
    }
    if (sequential) {
        path = path_with_sequence(path, parent->sequence, work->arena);
        code = prep_authorize_path(work, path, ZK_PERM_CREATE);
    }
    if (code != ZK_OK || !path_is_valid(path)) {
        return code != ZK_OK ? code : ZK_BAD_ARGUMENTS;
    }
    if (!prep_may_store_data(work, path, create->data)) {
        return ZK_NO_AUTH;
    }
    entry = pending_entry_for_create(pending, path);
    if (entry == NULL) {
        return ZK_NODE_EXISTS;
    }
    if (zk_owner_kind(parent->owner) == ZK_NODE_EPHEMERAL) {
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    }
    code = check_create_limits(work, path, owner, create->data.len);
    if (code != ZK_OK) {
        return code;
    }
    txn->op = ZK_OP_CREATE;
    txn->request_op = create_reply_op(work, request->op, owner);
    txn->create.path = path;
    txn->create.data = create->data;
    txn->create.ephemeral_owner = owner;
    txn->create.parent_sequence = parent->sequence + 1;
    prep_add_size(work, path.len + create->data.len, txn->create.acl,
                  txn->create.acl_count);
    pending_create(pending, parent_entry, entry, txn, work->context->time_ms);
    return ZK_OK;
}

int32_t prep_next_version(int32_t current)
{
    uint32_t raised = (uint32_t)current + 1;

    return raised == UINT32_MAX ? 0 : (int32_t)raised;
}

/* Checks the expected version and computes the next version. */
static enum zk_code next_version(int32_t current, int32_t expected,
                                 int32_t *next)
{
    if (expected != -1 && expected != current) {
        return ZK_BAD_VERSION;
    }
    *next = prep_next_version(current);
    return ZK_OK;
}

enum zk_code prep_record_delete(struct prep_work *work, struct slice path,
                                size_t data_len)
{
    pending_delete(&work->prep->pending, path);
    return charge_quota(work, path, -1, -(int64_t)data_len);
}

static enum zk_code prepare_delete(struct prep_work *work,
                                   const struct client_request *request,
                                   struct txn *txn)
{
    struct pending *pending = &work->prep->pending;
    struct slice path = request->path_version.path;
    struct pending_view parent, node;
    int32_t version;
    enum zk_code code;

    if (!path_is_loosely_valid(path) || path_is_builtin(path)) {
        return slice_is_absent(path) ? ZK_MARSHALLING_ERROR : ZK_BAD_ARGUMENTS;
    }
    code = prep_authorize_path(work, path, ZK_PERM_DELETE);
    if (code != ZK_OK) {
        return code;
    }
    if (!pending_find(pending, path_parent(path), &parent)) {
        return ZK_NO_NODE;
    }
    if (!prep_has_permission(work, &parent, ZK_PERM_DELETE)) {
        return ZK_NO_AUTH;
    }
    if (!pending_find(pending, path, &node)) {
        return ZK_NO_NODE;
    }
    code = next_version(node.version, request->path_version.version, &version);
    if (code != ZK_OK) {
        return code;
    }
    if (pending_has_children(pending, path)) {
        return ZK_NOT_EMPTY;
    }
    txn->op = ZK_OP_DELETE;
    txn->remove.path = path;
    prep_add_size(work, path.len, NULL, 0);
    return prep_record_delete(work, path, node.data_len);
}

static enum zk_code prepare_set_data(struct prep_work *work,
                                     const struct client_request *request,
                                     struct txn *txn)
{
    const struct zk_set_data_request *set = &request->set_data;
    struct pending *pending = &work->prep->pending;
    struct pending_entry *entry;
    const struct pending_view *node;
    enum zk_code code = prep_authorize_path(work, set->path, ZK_PERM_WRITE);

    if (code != ZK_OK) {
        return code;
    }
    entry = pending_entry_for_change(pending, set->path);
    /* Validate the path only if the lookup fails, because the path of an
     * existing znode is always valid. */
    if (entry == NULL) {
        return path_is_valid(set->path) ? ZK_NO_NODE : ZK_BAD_ARGUMENTS;
    }
    node = pending_view(entry);
    if (!prep_has_permission(work, node, ZK_PERM_WRITE) ||
        !prep_may_store_data(work, set->path, set->data)) {
        return ZK_NO_AUTH;
    }
    /* data_len includes the effect of outstanding proposals and of the earlier
     * operations of a multi. */
    if (work->context->memory_low && set->data.len > node->data_len) {
        work->context->no_space = true;
        return ZK_QUOTA_EXCEEDED;
    }
    code = charge_quota(work, set->path, 0,
                        (int64_t)set->data.len - (int64_t)node->data_len);
    if (code != ZK_OK) {
        return code;
    }
    code = next_version(node->version, set->version, &txn->set_data.version);
    if (code != ZK_OK) {
        return code;
    }
    txn->op = ZK_OP_SET_DATA;
    txn->set_data.path = set->path;
    txn->set_data.data = set->data;
    prep_add_size(work, set->path.len + set->data.len, NULL, 0);
    pending_set_data(pending, entry, txn, work->context->time_ms);
    return ZK_OK;
}

static bool has_same_acl(const struct pending *pending,
                         const struct pending_view *node, const struct txn *txn)
{
    size_t count;
    const struct zk_acl *old = pending_acl(pending, node, &count);
    const struct zk_acl *acl = txn->set_acl.acl;
    bool same = count == txn->set_acl.acl_count;

    for (size_t i = 0; same && i < count; i++) {
        same = old[i].perms == acl[i].perms &&
               slice_equal(old[i].id.scheme, acl[i].id.scheme) &&
               slice_equal(old[i].id.id, acl[i].id.id);
    }
    return same;
}

/* Reserves changes to an open ACL of "/" for the configured administrators,
 * so that no other client can lock them out of "/". Anyone may set the same ACL
 * again, as an import of the whole tree does. */
static bool may_set_root_acl(const struct prep_work *work,
                             const struct pending_view *root,
                             const struct txn *txn)
{
    const struct prep_context *context = work->context;
    const struct pending *pending = &work->prep->pending;

    return (context->administrators.len == 0 && !context->restricts_root) ||
           context->skip_acl ||
           acl_auth_is_listed(context->administrators, context->author.auth,
                              context->author.auth_count) ||
           !pending_acl_allows(pending, root, ZK_PERM_ADMIN, acl_anybody,
                               ACL_ANYBODY_COUNT) ||
           has_same_acl(pending, root, txn);
}

static enum zk_code prepare_set_acl(struct prep_work *work,
                                    const struct client_request *request,
                                    struct txn *txn)
{
    const struct zk_set_acl_request *set = &request->set_acl;
    struct pending *pending = &work->prep->pending;
    struct pending_view node;
    enum zk_code code;

    if (!path_is_valid(set->path)) {
        return ZK_BAD_ARGUMENTS;
    }
    code = acl_validate_and_normalize(
        set->acl, set->acl_count, &work->context->author, work->arena,
        &txn->set_acl.acl, &txn->set_acl.acl_count);
    if (code == ZK_OK) {
        code = prep_authorize_path(work, set->path, ZK_PERM_ADMIN);
    }
    if (code != ZK_OK) {
        return code;
    }
    if (!pending_find(pending, set->path, &node)) {
        return ZK_NO_NODE;
    }
    if (!prep_has_permission(work, &node, ZK_PERM_ADMIN) ||
        (slice_equal_text(set->path, "/") &&
         !may_set_root_acl(work, &node, txn))) {
        return ZK_NO_AUTH;
    }
    code = next_version(node.aversion, set->version, &txn->set_acl.version);
    if (code != ZK_OK) {
        return code;
    }
    if (work->context->memory_low &&
        acl_stored_bytes(txn->set_acl.acl, txn->set_acl.acl_count) >
            (work->context->memory_exhausted ? 0 : SMALL_ACL_BYTES)) {
        work->context->no_space = true;
        return ZK_QUOTA_EXCEEDED;
    }
    txn->op = ZK_OP_SET_ACL;
    txn->set_acl.path = set->path;
    prep_add_size(work, set->path.len, txn->set_acl.acl,
                  txn->set_acl.acl_count);
    pending_set_acl(pending, txn);
    return ZK_OK;
}

/* Prepares a check or checkStat operation. Both produce the same transaction.
 */
static enum zk_code prepare_check(struct prep_work *work,
                                  const struct client_request *request,
                                  struct txn *txn)
{
    const struct zk_check_stat_request *stat = &request->check_stat;
    /* The check and checkStat requests both begin with the path, so
     * request->path works for either. */
    struct slice path = request->path.path;
    struct pending_view node;
    int32_t next;

    if (!path_is_valid(path)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (prep_authorize_path(work, path, ZK_PERM_READ) != ZK_OK) {
        return ZK_NO_AUTH;
    }
    if (!pending_find(&work->prep->pending, path, &node)) {
        return ZK_NO_NODE;
    }
    if (!prep_has_permission(work, &node, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    txn->op = txn->request_op = ZK_OP_CHECK;
    txn->check.path = path;
    prep_add_size(work, path.len, NULL, 0);
    if (request->op == ZK_OP_CHECK) {
        return next_version(node.version, request->path_version.version, &next);
    }
    if (node.czxid != stat->czxid ||
        next_version(node.aversion, stat->aversion, &next) != ZK_OK) {
        return ZK_BAD_VERSION;
    }
    return next_version(node.version, stat->version, &next);
}

enum zk_code prep_single_op(struct prep_work *work,
                            const struct client_request *request,
                            struct txn *txn)
{
    txn->request_op = request->op;
#define not_single_op(...) ZK_UNIMPLEMENTED
#define reject_reconfig(...) ZK_RECONFIG_DISABLED
#define CASE_WRITE(type, resend, prepare) return prepare(work, request, txn);
#define CASE_NESTED(type, prepare) return prepare(work, request, txn);
#define CASE_READ(...) break;
#define CASE_OTHER(...) break;
#define OP(id, number, text, lop, use, in, out, path, counter, audit, kind) \
    case ZK_OP_##id:                                                        \
        CASE_##kind
    switch (request->op) { /* NOLINTBEGIN(bugprone-branch-clone) */
#include "proto/client_ops.def"
    } /* NOLINTEND(bugprone-branch-clone) */
    return ZK_UNIMPLEMENTED;
}
