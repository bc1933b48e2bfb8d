/* Evaluates single write operations in the reference model. The order
 * of the checks matters, because it decides which error is returned. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/path.h"
#include "proto/redaction.h"
#include "tests/sim/model_write_internal.h"

#define LENGTH_SIZE 4 /* the length prefix of a name in a list of children */

struct model_state *write_draft(struct write *w, struct slice path)
{
    struct draft *draft = w->drafts;

    while (draft != NULL && !slice_equal(draft->path, path)) {
        draft = draft->next;
    }
    if (draft == NULL) {
        draft = ARENA_NEW(w->view->arena, struct draft, 1);
        *draft =
            (struct draft){w->drafts, path, *model_view_state(w->view, path)};
        w->drafts = draft;
    }
    return &draft->state;
}

static struct slice join(const struct write *w, const char *before,
                         struct slice middle, const char *after)
{
    size_t size = strlen(before) + middle.len + strlen(after);
    char *text = ARENA_NEW(w->view->arena, char, size + 1);

    (void)stpcpy(mempcpy(stpcpy(text, before), middle.ptr, middle.len), after);
    return slice_make(text, size);
}

/* ---- Quotas and limits */

/* Returns the last value of a key in the text of a quota, or a negative number
 * if there is no limit. */
static int64_t parse_limit(const char *text, const char *key)
{
    int64_t limit = -1;

    for (const char *at = text; (at = strstr(at, key)) != NULL;) {
        char *end;

        at += strlen(key);
        limit = strtoll(at, &end, 10);
        if (end == at || strchr(",;=", *end) == NULL) {
            limit = -1;
        }
    }
    return limit;
}

/* Returns true unless the data sets a hard limit on a subtree that the client
 * does not administer. */
static bool may_store_data(struct write *w, struct slice path,
                           struct slice data)
{
    const struct slice root = SLICE_LITERAL(MODEL_QUOTA_ROOT);
    const char *text;

    if (!path_is_within(path, root) || data.len == 0 ||
        !slice_equal_text(path_name(path), "zookeeper_limits") ||
        model_is_administrator(w->view)) {
        return true;
    }
    path = slice_after(path_parent(path), root.len);
    text = (const char *)join(w, "", data, "").ptr;
    if (path.len == 0 || path_is_within(path, SLICE_LITERAL("/zookeeper")) ||
        (parse_limit(text, "countHardLimit=") < 0 &&
         parse_limit(text, "byteHardLimit=") < 0)) {
        return true;
    }
    while (!write_draft(w, path)->exists) {
        path = path_parent(path);
    }
    return model_acl_allows(w->view, write_draft(w, path)->acl, ZK_PERM_ADMIN);
}

static bool exceeds(int64_t used, int64_t more, int64_t limit)
{
    return limit >= 0 && more > 0 && used + more > limit;
}

static void charge_subtree(struct write *w, struct slice path, int64_t count,
                           int64_t bytes)
{
    const struct model_view *view = w->view;
    const struct model_state *used = model_at(view->model, path, view->zxid);
    const struct model_state *limits = model_view_state(
        view, join(w, MODEL_QUOTA_ROOT, path, "/zookeeper_limits"));
    struct charge *charge = w->charges;
    int64_t count_max, bytes_max;
    const char *text;

    if (limits->value == NULL) {
        return;
    }
    while (charge != NULL && !slice_equal(charge->path, path)) {
        charge = charge->next;
    }
    if (charge == NULL) {
        charge = ARENA_NEW(view->arena, struct charge, 1);
        *charge = (struct charge){w->charges, path, 0, 0, NONE};
        w->charges = charge;
    }
    charge->count += count;
    charge->bytes += bytes;
    text = (const char *)join(w, "",
                              slice_make(limits->value, limits->data_len), "")
               .ptr;
    count_max = parse_limit(text, "countHardLimit=");
    bytes_max = parse_limit(text, "byteHardLimit=");
    if (!exceeds(used->subtree_count, charge->count, count_max) &&
        !exceeds(used->subtree_bytes, charge->bytes, bytes_max)) {
        charge->over_since = NONE;
    } else if (charge->over_since == NONE) {
        charge->over_since = w->index;
    }
}

/* Returns the first operation that leaves a subtree over its limit, or NONE. */
size_t write_first_over_quota(const struct write *w)
{
    size_t first = NONE;

    for (const struct charge *at = w->charges; at != NULL; at = at->next) {
        first = min_size(first, at->over_since);
    }
    w->outcome->may_exceed_quota |= first != NONE;
    return w->exempt ? NONE : first;
}

/* Charges a change to every quota that covers the path. The quotas of a multi
 * are checked after its last operation. */
static enum zk_code charge_quotas(struct write *w, struct slice path,
                                  int64_t count, int64_t bytes)
{
    if ((count == 0 && bytes == 0) ||
        path_is_within(path, SLICE_LITERAL("/zookeeper")) ||
        model_view_state(w->view, SLICE_LITERAL(MODEL_QUOTA_ROOT))
                ->children_count == 0) {
        return ZK_OK;
    }
    for (; path.len > 1; path = path_parent(path)) {
        charge_subtree(w, path, count, bytes);
    }
    return w->nested || write_first_over_quota(w) == NONE ? ZK_OK
                                                          : ZK_QUOTA_EXCEEDED;
}

/* Returns true if the request may be locking an item of a queue. The leader
 * looks for the item in an earlier state, so any past item qualifies. */
bool write_may_lock_queue_item(const struct write *w,
                               const struct client_request *request)
{
    const struct slice taken = SLICE_LITERAL("/taken");
    struct slice path, queue, entries;

    if (request->op == ZK_OP_MULTI && request->multi.count == 2 &&
        request->multi.ops[0].op == ZK_OP_CHECK) {
        request = &request->multi.ops[1];
    }
    if ((request->op != ZK_OP_CREATE && request->op != ZK_OP_CREATE2) ||
        request->create.flags != ZK_EPHEMERAL ||
        w->view->features->limit_queue_marks) {
        return false;
    }
    path = request->create.path;
    if (!path_is_valid(path) || !slice_ends_with(path_parent(path), taken)) {
        return false;
    }
    queue = slice_make(path.ptr, path_parent(path).len - taken.len);
    entries = join(w, "", queue, "/entries/");
    return model_find(w->view->model, join(w, (const char *)entries.ptr,
                                           path_name(path), "")) != NULL;
}

static bool has_too_many_ephemerals(const struct write *w)
{
    const struct model_view *view = w->view;
    const struct model_session *session =
        model_session(view->model, view->session_id);
    size_t ever = session == NULL ? 0 : session->ephemerals_count;
    int64_t max = features_ephemerals_max(view->features);
    int64_t count = w->ephemerals;

    if (count + (int64_t)ever < max) {
        return false;
    }
    for (size_t i = 0; i < ever; i++) {
        count += session->ephemerals[i].created <= view->zxid &&
                 session->ephemerals[i].deleted > view->zxid;
    }
    return count >= max;
}

static bool has_too_many_children(const struct write *w,
                                  const struct model_state *parent,
                                  struct slice name)
{
    const struct sim_features *features = w->view->features;
    size_t count = (size_t)parent->children_count + 1;
    size_t bytes = count * LENGTH_SIZE + parent->names_len + name.len;

    return (features->children_max != 0 && count > features->children_max) ||
           (features->children_bytes_max != 0 &&
            bytes > features->children_bytes_max);
}

/* ---- Operations */

/* Computes the ephemeralOwner field of a new znode. */
static enum zk_code choose_owner(const struct write *w,
                                 const struct client_request *request,
                                 uint64_t *owner)
{
    int32_t flags = request->create.flags;
    int64_t ttl = request->create.ttl;

    *owner = 0;
    if (flags < ZK_PERSISTENT || flags > ZK_PERSISTENT_SEQUENTIAL_TTL) {
        return ZK_BAD_ARGUMENTS;
    }
    if (flags >= ZK_PERSISTENT_TTL) {
        if (w->view->features->no_ttl) {
            return ZK_UNIMPLEMENTED;
        }
        if (request->op != ZK_OP_CREATE_TTL || ttl < 1 || ttl > ZK_TTL_MS_MAX) {
            return ZK_BAD_ARGUMENTS;
        }
        *owner = zk_owner_from_ttl(ttl);
    } else if (request->op == ZK_OP_CREATE_TTL && !w->nested) {
        return ZK_BAD_ARGUMENTS;
    } else if (request->op == ZK_OP_CREATE_CONTAINER ||
               (w->nested && flags == ZK_CONTAINER)) {
        *owner = ZK_OWNER_CONTAINER;
    } else if (flags == ZK_EPHEMERAL || flags == ZK_EPHEMERAL_SEQUENTIAL) {
        *owner = w->view->session_id;
        return w->view->local ? ZK_EPHEMERAL_ON_LOCAL_SESSION : ZK_OK;
    }
    return ZK_OK;
}

/* Validates the ACL of a new znode, and the restrictions on the znodes that
 * define subtree ACLs and redactions. */
static enum zk_code choose_acl(struct write *w,
                               const struct client_request *request,
                               struct model_acl *acl)
{
    const struct zk_create_ttl_request *create = &request->create;
    const struct slice fences = SLICE_LITERAL(FENCES_PATH);
    enum fence_kind kind;
    struct slice fenced;

    *acl = (struct model_acl){create->acl, create->acl_count};
    if (path_is_within(create->path, SLICE_LITERAL(REDACTIONS_PATH))) {
        return ZK_BAD_ARGUMENTS; /* The generator sends no valid redaction. */
    }
    if (path_is_within(create->path, fences)) {
        w->outcome->may_be_unimplemented = true;
        if (request->op == ZK_OP_CREATE_CONTAINER ||
            create->flags != ZK_PERSISTENT || create->data.len > 0) {
            return ZK_BAD_ARGUMENTS;
        }
        if (create->path.len == fences.len) {
            return fence_is_parent_acl(acl->entries, acl->count)
                       ? ZK_OK
                       : ZK_INVALID_ACL;
        }
        if (!write_draft(w, fences)->exists) {
            return ZK_NO_NODE;
        }
        if (!fence_name_parse(slice_after(create->path, fences.len + 1),
                              w->view->arena, &fenced, &kind)) {
            return ZK_BAD_ARGUMENTS;
        }
    }
    return model_acl_normalize(w->view, acl) ? ZK_OK : ZK_INVALID_ACL;
}

static enum zk_code check_permission(const struct write *w,
                                     const struct model_state *state,
                                     enum zk_perm perm)
{
    if (!state->exists) {
        return ZK_NO_NODE;
    }
    return model_acl_allows(w->view, state->acl, perm) ? ZK_OK : ZK_NO_AUTH;
}

bool write_may_restore_below(const struct write *w,
                             const struct model_state *node)
{
    return node->exists &&
           (node->czxid == w->zxid ||
            model_acl_allows(w->view, node->acl, ZK_PERM_CREATE));
}

static enum zk_code check_loose_path(struct slice path)
{
    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    return path_is_loosely_valid(path) ? ZK_OK : ZK_BAD_ARGUMENTS;
}

/* Checks everything that precedes the choice of a new znode's name, and then
 * appends the sequence number to *path if the znode is sequential. */
static enum zk_code choose_path(struct write *w,
                                const struct client_request *request,
                                struct model_acl *acl, struct slice *path)
{
    int32_t flags = request->create.flags;
    bool sequential = flags == ZK_PERSISTENT_SEQUENTIAL ||
                      flags == ZK_EPHEMERAL_SEQUENTIAL ||
                      flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
    enum zk_code code = check_loose_path(*path);
    const struct model_state *parent;
    char digits[24];

    if (code != ZK_OK) {
        return code;
    }
    parent = write_draft(w, path_parent(*path));
    code = model_authorize_write(
        w->view, sequential ? path_parent(*path) : *path, ZK_PERM_CREATE);
    if (code == ZK_OK) {
        code = choose_acl(w, request, acl);
    }
    if (code == ZK_OK &&
        !(w->restoring && write_may_restore_below(w, parent))) {
        code = check_permission(w, parent, ZK_PERM_CREATE);
    }
    /* Temporary entries grant CREATE only to restoreZnode. */
    if (code == ZK_OK && !w->restoring) {
        struct model_acl final = model_final_acl(*parent->acl);

        code = model_acl_allows(w->view, &final, ZK_PERM_CREATE) ? ZK_OK
                                                                 : ZK_NO_AUTH;
    }
    if (code == ZK_OK && sequential) {
        (void)snprintf(digits, sizeof(digits), "%010llu",
                       (unsigned long long)parent->sequence);
        *path = join(w, "", *path, digits);
        code = model_authorize_write(w->view, *path, ZK_PERM_CREATE);
    }
    return code == ZK_OK && !path_is_valid(*path) ? ZK_BAD_ARGUMENTS : code;
}

enum zk_code write_create(struct write *w, const struct client_request *request,
                          struct txn *txn, struct client_reply *reply)
{
    struct model_acl *acl = ARENA_NEW(w->view->arena, struct model_acl, 1);
    struct slice path = request->create.path, data = request->create.data;
    struct model_state *parent, *node;
    uint64_t owner;
    enum zk_code code = choose_owner(w, request, &owner);
    bool ephemeral = zk_owner_kind(owner) == ZK_NODE_EPHEMERAL;

    if (code == ZK_OK) {
        code = choose_path(w, request, acl, &path);
    }
    if (code != ZK_OK) {
        return code;
    }
    if (!may_store_data(w, path, data)) {
        return ZK_NO_AUTH;
    }
    parent = write_draft(w, path_parent(path));
    node = write_draft(w, path);
    if (node->exists) {
        return ZK_NODE_EXISTS;
    }
    if (zk_owner_kind(parent->owner) == ZK_NODE_EPHEMERAL) {
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    }
    if ((ephemeral && has_too_many_ephemerals(w)) ||
        has_too_many_children(w, parent, path_name(path))) {
        return ZK_QUOTA_EXCEEDED;
    }
    *node = (struct model_state){.exists = true,
                                 .czxid = w->zxid,
                                 .mzxid = w->zxid,
                                 .pzxid = w->zxid,
                                 .ctime = w->time_ms,
                                 .mtime = w->time_ms,
                                 .owner = owner,
                                 .acl = acl,
                                 .data_len = (uint32_t)data.len};
    parent->pzxid = w->zxid;
    parent->children_count++;
    parent->names_len += (uint32_t)path_name(path).len;
    parent->sequence++;
    w->ephemerals += ephemeral;
    *txn = (struct txn){.op = ZK_OP_CREATE,
                        .create = {path, data, owner, parent->sequence,
                                   acl->entries, acl->count}};
    /* In a multi, the type of the znode decides whether there is a stat. */
    if (w->nested && request->op != ZK_OP_CREATE2) {
        reply->op = owner == 0 || ephemeral ? ZK_OP_CREATE : ZK_OP_CREATE2;
    }
    reply->path_stat = (struct zk_path_stat){path, model_stat(node)};
    return charge_quotas(w, path, 1, (int64_t)data.len);
}

static bool version_matches(int32_t expected, int32_t current)
{
    return expected == -1 || expected == current;
}

enum zk_code write_delete(struct write *w,
                          const struct zk_path_version *request,
                          struct txn *txn)
{
    struct slice path = request->path;
    enum zk_code code = check_loose_path(path);
    struct model_state *parent, *node;
    int64_t bytes;

    if (code != ZK_OK || path_is_builtin(path)) {
        return code != ZK_OK ? code : ZK_BAD_ARGUMENTS;
    }
    parent = write_draft(w, path_parent(path));
    node = write_draft(w, path);
    code = model_authorize_write(w->view, path, ZK_PERM_DELETE);
    if (code == ZK_OK) {
        code = check_permission(w, parent, ZK_PERM_DELETE);
    }
    if (code != ZK_OK || !node->exists) {
        return code != ZK_OK ? code : ZK_NO_NODE;
    }
    if (!version_matches(request->version, node->version)) {
        return ZK_BAD_VERSION;
    }
    if (node->children_count > 0) {
        return ZK_NOT_EMPTY;
    }
    bytes = node->data_len;
    w->ephemerals -= node->owner == w->view->session_id;
    *node = (struct model_state){0};
    parent->pzxid = w->zxid;
    parent->children_count--;
    parent->names_len -= (uint32_t)path_name(path).len;
    *txn = (struct txn){.op = ZK_OP_DELETE, .remove = {path}};
    return charge_quotas(w, path, -1, -bytes);
}

/* Checks the access to an existing znode. */
static enum zk_code check_access(struct write *w, struct slice path,
                                 enum zk_perm perm)
{
    enum zk_code code = model_authorize_write(w->view, path, perm);

    if (code != ZK_OK || !path_is_valid(path)) {
        return code != ZK_OK ? code : ZK_BAD_ARGUMENTS;
    }
    return check_permission(w, write_draft(w, path), perm);
}

enum zk_code write_set_data(struct write *w,
                            const struct zk_set_data_request *request,
                            struct txn *txn, struct client_reply *reply)
{
    enum zk_code code = check_access(w, request->path, ZK_PERM_WRITE);
    struct model_state *node = write_draft(w, request->path);

    if (code == ZK_OK && !may_store_data(w, request->path, request->data)) {
        code = ZK_NO_AUTH;
    }
    if (code == ZK_OK) {
        code = charge_quotas(w, request->path, 0,
                             (int64_t)request->data.len - node->data_len);
    }
    if (code != ZK_OK || !version_matches(request->version, node->version)) {
        return code != ZK_OK ? code : ZK_BAD_VERSION;
    }
    node->version++;
    node->mzxid = w->zxid;
    node->mtime = w->time_ms;
    node->data_len = (uint32_t)request->data.len;
    *txn =
        (struct txn){.op = ZK_OP_SET_DATA,
                     .set_data = {request->path, request->data, node->version}};
    reply->stat = model_stat(node);
    return ZK_OK;
}

enum zk_code write_set_acl(struct write *w,
                           const struct zk_set_acl_request *request,
                           struct txn *txn, struct client_reply *reply)
{
    struct model_acl *acl = ARENA_NEW(w->view->arena, struct model_acl, 1);
    struct model_state *node = write_draft(w, request->path);
    enum zk_code code;

    if (!path_is_valid(request->path)) {
        return ZK_BAD_ARGUMENTS;
    }
    *acl = (struct model_acl){request->acl, request->acl_count};
    if (!model_acl_normalize(w->view, acl)) {
        return ZK_INVALID_ACL;
    }
    code = check_access(w, request->path, ZK_PERM_ADMIN);
    if (code == ZK_OK && slice_equal_text(request->path, "/") &&
        model_root_acl_is_reserved(w->view, node->acl) &&
        !model_acls_equal(acl, node->acl)) {
        code = ZK_NO_AUTH;
    }
    if (code != ZK_OK || !version_matches(request->version, node->aversion)) {
        return code != ZK_OK ? code : ZK_BAD_VERSION;
    }
    node->aversion++;
    node->acl = acl;
    *txn = (struct txn){
        .op = ZK_OP_SET_ACL,
        .set_acl = {request->path, acl->entries, acl->count, node->aversion}};
    reply->stat = model_stat(node);
    return ZK_OK;
}

enum zk_code write_check(struct write *w, const struct client_request *request,
                         struct txn *txn, struct client_reply *reply)
{
    const struct zk_check_stat_request *stat = &request->check_stat;
    struct slice path = request->path.path;
    const struct model_state *node = write_draft(w, path);
    enum zk_code code = path_is_valid(path)
                            ? check_access(w, path, ZK_PERM_READ)
                            : ZK_BAD_ARGUMENTS;
    bool matches =
        request->op == ZK_OP_CHECK
            ? version_matches(request->path_version.version, node->version)
            : stat->czxid == node->czxid &&
                  version_matches(stat->version, node->version) &&
                  version_matches(stat->aversion, node->aversion);

    *txn = (struct txn){.op = ZK_OP_CHECK, .check = {path}};
    reply->op = ZK_OP_CHECK;
    return code == ZK_OK && !matches ? ZK_BAD_VERSION : code;
}
