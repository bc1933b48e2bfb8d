/* Checks writes against the subtree ACLs on the leader, and protects the znodes
 * that define subtree ACLs, quotas and redactions. */
#include "base/check.h"
#include "proto/path.h"
#include "proto/quota_limits.h"
#include "proto/redaction.h"
#include "znode/prep_internal.h"
#include "znode/quota.h"

#define FENCES SLICE_LITERAL(FENCES_PATH)
#define REDACTIONS SLICE_LITERAL(REDACTIONS_PATH)

/* Returns true unless an enforced subtree ACL denies the access. Records the
 * most restrictive verdict in the context for logging. */
static bool subtree_acls_allow(struct prep_work *work, struct slice path,
                               enum zk_perm perm)
{
    struct prep_context *context = work->context;
    struct fence_request request = {path, perm, context->author.auth,
                                    context->author.auth_count};
    enum fence_verdict verdict = fences_check(work->prep->tree, &request);

    if (verdict > context->fence_verdict) {
        context->fence_verdict = verdict;
        context->fenced = request;
    }
    return verdict != FENCE_REFUSES;
}

enum rules { RULES_QUOTAS = 1, RULES_FENCES = 2 };

/* Returns RULES_FENCES if a change to this path affects subtree ACLs,
 * RULES_QUOTAS if it affects quotas, and 0 otherwise. Creating either znode of
 * a quota counts as a quota change, because it makes every server count the
 * znodes in a subtree. */
static unsigned rule_kind_for_path(struct slice path, bool creates)
{
    if (!slice_starts_with(path, SLICE_LITERAL("/zookeeper/"))) {
        return 0;
    }
    if (creates ? quota_flags_for_path(path) != 0
                : quota_is_limits_path(path)) {
        return RULES_QUOTAS;
    }
    return path_is_within(path, FENCES) ? RULES_FENCES : 0;
}

/* Returns a bitmask that tells whether the request changes subtree ACLs, quotas
 * or both. */
static unsigned changed_rule_kinds(const struct client_request *request)
{
    const struct client_request *op;
    unsigned rules = 0;

    /* Keeper's writes need no check, because they reject /zookeeper. */
    for (size_t i = 0; (op = client_request_op(request, i)) != NULL; i++) {
        const struct client_op *row = client_op_get(op->op);

        if (row->txn == ZK_OP_CREATE || row->txn == ZK_OP_DELETE ||
            row->txn == ZK_OP_SET_DATA) {
            rules |= rule_kind_for_path(client_op_path(row, op),
                                        row->txn == ZK_OP_CREATE);
        }
    }
    return rules;
}

bool prep_changes_fences_or_quotas(const struct client_request *request)
{
    return changed_rule_kinds(request) != 0;
}

bool prep_anyone_may_set_quotas(const struct tree *tree,
                                struct slice administrators)
{
    return administrators.len == 0 && tree_fences(tree)->enforced == 0;
}

bool prep_may_change_rules(const struct tree *tree,
                           const struct client_request *request,
                           struct slice administrators,
                           const struct zk_auth *auth, size_t auth_count)
{
    unsigned rules = changed_rule_kinds(request);

    if ((rules & RULES_FENCES) != 0) {
        return acl_auth_is_superuser(auth, auth_count);
    }
    return rules != 0 && (prep_anyone_may_set_quotas(tree, administrators) ||
                          acl_auth_is_listed(administrators, auth, auth_count));
}

static enum zk_code authorize_quota_access(struct prep_work *work,
                                           struct slice path, enum zk_perm perm)
{
    const struct prep_context *context = work->context;

    if (!subtree_acls_allow(work, path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (perm == ZK_PERM_READ) {
        return ZK_OK;
    }
    return prep_anyone_may_set_quotas(work->prep->tree,
                                      context->administrators) ||
                   acl_auth_is_listed(context->administrators,
                                      context->author.auth,
                                      context->author.auth_count)
               ? ZK_OK
               : ZK_NO_AUTH;
}

/* Finds the znode at path, or else its nearest ancestor. The binary search
 * bounds the cost for a path with many components. */
static void find_nearest_znode(const struct pending *pending, struct slice path,
                               struct pending_view *nearest)
{
    size_t existing = 0, missing = path.len + 1, len;

    CHECK(pending_find(pending, SLICE_LITERAL("/"), nearest));
    while ((len = path_prefix_between(path, existing, missing)) > 0) {
        struct pending_view view;

        if (pending_find(pending, slice_make(path.ptr, len), &view)) {
            *nearest = view;
            existing = len;
        } else {
            missing = len;
        }
    }
}

bool prep_may_store_data(const struct prep_work *work, struct slice path,
                         struct slice data)
{
    const struct prep_context *context = work->context;
    struct quota_limits limits;
    struct pending_view limited;

    if (!quota_is_limits_path(path) ||
        acl_auth_is_listed(context->administrators, context->author.auth,
                           context->author.auth_count)) {
        return true;
    }
    quota_limits_parse(data, &limits);
    if (limits.count_hard < 0 && limits.bytes_hard < 0) {
        return true;
    }
    find_nearest_znode(&work->prep->pending,
                       slice_after(path_parent(path), QUOTA_ROOT.len),
                       &limited);
    return prep_has_permission(work, &limited, ZK_PERM_ADMIN);
}

enum zk_code prep_authorize_path(struct prep_work *work, struct slice path,
                                 enum zk_perm perm)
{
    const struct acl_author *author = &work->context->author;

    if (path_is_within(path, QUOTA_ROOT)) {
        return authorize_quota_access(work, path, perm);
    }
    if (!path_is_within(path, FENCES) &&
        (perm == ZK_PERM_READ || !path_is_within(path, REDACTIONS))) {
        return !fences_exist(tree_fences(work->prep->tree)) ||
                       subtree_acls_allow(work, path, perm)
                   ? ZK_OK
                   : ZK_NO_AUTH;
    }
    if (!acl_auth_is_superuser(author->auth, author->auth_count)) {
        return ZK_NO_AUTH;
    }
    /* A subtree ACL can only be replaced, not modified. This prevents a
     * recursive setACL, which is the usual way to repair lost ACLs, from
     * opening a protected subtree or altering a redaction. */
    return perm == ZK_PERM_WRITE || perm == ZK_PERM_ADMIN ? ZK_BAD_ARGUMENTS
                                                          : ZK_OK;
}

/* Validates the path of a new znode that defines a subtree ACL, and enforces
 * the limit on the number of such znodes. */
static enum zk_code validate_new_fence(struct prep_work *work,
                                       struct slice path)
{
    const struct pending *pending = &work->prep->pending;
    const struct zk_acl *acl;
    struct pending_view parent;
    enum fence_kind kind;
    struct slice fenced;
    size_t count;

    if (!pending_find(pending, FENCES, &parent)) {
        return ZK_NO_NODE;
    }
    acl = pending_acl(pending, &parent, &count);
    if (!fence_is_parent_acl(acl, count) ||
        !slice_equal(path_parent(path), FENCES) ||
        !fence_name_parse(path_name(path), work->arena, &fenced, &kind)) {
        return ZK_BAD_ARGUMENTS;
    }
    return pending_children_count(pending, FENCES) < FENCES_MAX
               ? ZK_OK
               : ZK_QUOTA_EXCEEDED;
}

/* Validates a create at or below REDACTIONS_PATH. Accepts only the parent znode
 * and the sequential children that replica/write/redactions.c creates. */
static enum zk_code
validate_redaction_create(const struct client_request *request)
{
    const struct zk_create_ttl_request *create = &request->create;
    bool is_parent = create->path.len == REDACTIONS.len;
    struct redaction redaction;

    if (request->op != ZK_OP_CREATE || create->data.len > 0 ||
        create->path.len > REDACTIONS.len + 1 ||
        create->flags !=
            (is_parent ? ZK_PERSISTENT : ZK_PERSISTENT_SEQUENTIAL)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (is_parent) {
        return create->acl_count == REDACTION_PARENT_ACL_COUNT &&
                       redaction_acl_is_genuine(create->acl, create->acl_count)
                   ? ZK_OK
                   : ZK_INVALID_ACL;
    }
    return redaction_decode(create->acl, create->acl_count, &redaction)
               ? ZK_OK
               : ZK_INVALID_ACL;
}

enum zk_code prep_create_acl(struct prep_work *work,
                             const struct client_request *request,
                             struct txn *txn)
{
    const struct zk_create_ttl_request *create = &request->create;
    enum zk_code code = ZK_OK;

    if (path_is_within(create->path, REDACTIONS)) {
        txn->create.acl = create->acl;
        txn->create.acl_count = create->acl_count;
        return validate_redaction_create(request);
    }
    if (path_is_within(create->path, FENCES)) {
        if (request->op == ZK_OP_CREATE_CONTAINER ||
            create->flags != ZK_PERSISTENT || create->data.len > 0) {
            return ZK_BAD_ARGUMENTS;
        }
        if (create->path.len == FENCES.len) {
            txn->create.acl = &fence_parent_acl;
            txn->create.acl_count = 1;
            return fence_is_parent_acl(create->acl, create->acl_count)
                       ? ZK_OK
                       : ZK_INVALID_ACL;
        }
        code = validate_new_fence(work, create->path);
    }
    return code != ZK_OK
               ? code
               : acl_validate_and_normalize(
                     create->acl, create->acl_count, &work->context->author,
                     work->arena, &txn->create.acl, &txn->create.acl_count);
}
