/* Applies committed transactions to the reference model, and checks that each
 * transaction is possible in the current state. The functions return NULL, or a
 * description of the violation. */
#include "base/mem.h"
#include "proto/path.h"
#include "tests/sim/model_internal.h"

static const char *wrong_at(struct model *model, struct slice path,
                            const char *what)
{
    return model_wrong(model, "0x%llx %s: %.*s",
                       (unsigned long long)model->zxid, what, (int)path.len,
                       path.ptr);
}

static const char *wrong_session(struct model *model, uint64_t id,
                                 const char *what)
{
    return model_wrong(model, "0x%llx %s: session 0x%llx",
                       (unsigned long long)model->zxid, what,
                       (unsigned long long)id);
}

static void add_event(struct model *model, enum zk_event_type type,
                      const struct model_node *node,
                      const struct model_node *acl_of)
{
    model->events = mem_grow(model->events, &model->events_capacity,
                             model->events_count + 1, sizeof(*model->events));
    model->events[model->events_count++] =
        (struct model_event){type, &node->base, model_latest(acl_of)->acl};
}

/* Returns false unless the names that end with a dash and ten digits increase
 * with each create below a parent. */
static bool sequence_increases(struct model_node *parent, struct slice path)
{
    uint64_t number = 0;

    if (path.len < 12 || path.ptr[path.len - 11] != '-') {
        return true;
    }
    for (size_t i = path.len - 10; i < path.len; i++) {
        if (path.ptr[i] < '0' || path.ptr[i] > '9') {
            return true;
        }
        number = number * 10 + (uint64_t)(path.ptr[i] - '0');
    }
    if (number < parent->sequence_seen) {
        return false;
    }
    parent->sequence_seen = number + 1;
    return true;
}

static void add_ephemeral(struct model *model, struct model_owner *owner,
                          struct model_node *node)
{
    struct model_session *session = &owner->session;

    session->ephemerals =
        mem_grow(session->ephemerals, &owner->ephemerals_capacity,
                 session->ephemerals_count + 1, sizeof(*session->ephemerals));
    node->ephemeral_index = session->ephemerals_count++;
    session->ephemerals[node->ephemeral_index] =
        (struct model_ephemeral){&node->base, model->zxid, UINT64_MAX};
}

/* `op` is the transaction itself, or one operation of a multi. */
static const char *create(struct model *model, const struct txn *txn,
                          const struct txn *op)
{
    struct slice path = op->create.path;
    uint64_t id = op->create.ephemeral_owner;
    struct model_node *parent = model_find_node(model, path_parent(path));
    struct model_owner *owner = NULL;
    struct model_state *state;
    struct model_node *node;

    if (zk_owner_kind(id) == ZK_NODE_EPHEMERAL) {
        owner = model_find_owner(model, id);
        if (id != txn->session_id || owner == NULL) {
            return wrong_at(model, path, "creates a znode for another session");
        }
    }
    if (!model_latest(parent)->exists) {
        return wrong_at(model, path, "creates a znode without a parent");
    }
    if (model_latest(model_find_node(model, path))->exists) {
        return wrong_at(model, path, "creates an existing znode");
    }
    if (!sequence_increases(parent, path)) {
        return wrong_at(model, path, "uses an old sequence number");
    }
    node = model_create_node(model, path, id);
    model_set_value(model, node, op->create.data);
    state = model_change(model, node);
    state->czxid = state->mzxid = state->pzxid = model->zxid;
    state->ctime = state->mtime = txn->time_ms;
    state->acl = model_intern_acl(model, op->create.acl, op->create.acl_count);
    state = model_change(model, parent);
    state->pzxid = model->zxid;
    state->sequence++;
    if (owner != NULL) {
        add_ephemeral(model, owner, node);
    }
    add_event(model, ZK_EVENT_CREATED, node, node);
    add_event(model, ZK_EVENT_CHILDREN_CHANGED, parent, parent);
    return NULL;
}

static const char *delete_znode(struct model *model, struct slice path)
{
    struct model_node *node = model_find_node(model, path);
    const struct model_state *state = model_latest(node);

    if (!state->exists || node->parent == NULL) {
        return wrong_at(model, path, "deletes a missing znode");
    }
    if (state->children_count > 0) {
        return wrong_at(model, path, "deletes a znode that has children");
    }
    if (zk_owner_kind(state->owner) == ZK_NODE_EPHEMERAL) {
        model_find_owner(model, state->owner)
            ->session.ephemerals[node->ephemeral_index]
            .deleted = model->zxid;
    }
    /* The ACL of a znode that defines a subtree ACL applies to the subtree. */
    add_event(model, ZK_EVENT_DELETED, node,
              node->parent == model->fences ? node->parent : node);
    add_event(model, ZK_EVENT_CHILDREN_CHANGED, node->parent, node->parent);
    model_delete_node(model, node);
    model_change(model, node->parent)->pzxid = model->zxid;
    return NULL;
}

static const char *apply_delete(struct model *model, const struct txn *txn,
                                const struct txn *op)
{
    struct slice path = op->remove.path;
    bool expires = op->request_op == ZK_OP_DELETE_CONTAINER;

    if (expires &&
        !model_has_expired(model_latest(model_find_node(model, path)),
                           txn->time_ms)) {
        return wrong_at(model, path, "deletes a znode that has not expired");
    }
    return delete_znode(model, path);
}

static const char *set_data(struct model *model, const struct txn *txn,
                            const struct txn *op)
{
    struct slice path = op->set_data.path;
    struct model_node *node = model_find_node(model, path);
    struct model_state *state;

    if (!model_latest(node)->exists) {
        return wrong_at(model, path, "sets the data of a missing znode");
    }
    /* A membership change sets the version to -1, as in ZooKeeper. */
    if (op->set_data.version != model_latest(node)->version + 1 &&
        !(op->request_op == ZK_OP_RECONFIG && op->set_data.version == -1)) {
        return wrong_at(model, path, "skips or repeats a data version");
    }
    model_set_value(model, node, op->set_data.data);
    state = model_change(model, node);
    state->version = op->set_data.version;
    state->mzxid = model->zxid;
    state->mtime = txn->time_ms;
    add_event(model, ZK_EVENT_DATA_CHANGED, node, node);
    return NULL;
}

static void record_subtree_change(struct model *model, struct model_node *node)
{
    for (; node->parent != NULL; node = node->parent) {
        (void)model_change(model, node);
    }
}

static const char *set_acl(struct model *model, const struct txn *op)
{
    struct slice path = op->set_acl.path;
    struct model_node *node = model_find_node(model, path);
    struct model_state *state;

    if (!model_latest(node)->exists) {
        return wrong_at(model, path, "sets the ACL of a missing znode");
    }
    if (op->set_acl.version != model_latest(node)->aversion + 1) {
        return wrong_at(model, path, "skips or repeats an ACL version");
    }
    state = model_change(model, node);
    model->acl_changed = model->zxid;
    state->aversion = op->set_acl.version;
    state->acl =
        model_intern_acl(model, op->set_acl.acl, op->set_acl.acl_count);
    record_subtree_change(model, node);
    return NULL;
}

/* Applies a pair of counter_only changes, which watches do not report. Older
 * releases really create and delete the child, so that must be possible and
 * must leave nothing behind. `deletion` is NULL at the end of the multi. */
static const char *raise_counter(struct model *model, const struct txn *op,
                                 const struct txn *deletion)
{
    struct slice path = txn_path(op);
    struct model_node *parent = model_find_node(model, path_parent(path));
    struct model_state *state;

    if (op->op != ZK_OP_CREATE || deletion == NULL || !deletion->counter_only ||
        deletion->op != ZK_OP_DELETE ||
        !slice_equal(deletion->remove.path, path)) {
        return wrong_at(model, path, "has an unpaired change of a counter");
    }
    if (!path_is_valid(path) || !model_latest(parent)->exists ||
        zk_owner_kind(model_latest(parent)->owner) == ZK_NODE_EPHEMERAL ||
        model_latest(model_find_node(model, path))->exists) {
        return wrong_at(model, path, "raises a counter with an invalid child");
    }
    if (op->create.parent_sequence <= model_latest(parent)->sequence) {
        return wrong_at(model, path, "does not raise the counter");
    }
    state = model_change(model, parent);
    state->sequence = op->create.parent_sequence;
    state->pzxid = model->zxid;
    record_subtree_change(model, parent);
    return NULL;
}

static const char *open_session(struct model *model, uint64_t id)
{
    struct model_owner *owner;

    if (id == 0 || model_find_owner(model, id) != NULL) {
        return wrong_session(model, id, "reuses a session ID");
    }
    owner = ARENA_NEW(model->arena, struct model_owner, 1);
    *owner = (struct model_owner){.session = {.id = id, .opened = model->zxid}};
    map_add_number(&model->owners, &owner->link, id);
    model->open_count++;
    return NULL;
}

static const char *close_session(struct model *model, const struct txn *txn)
{
    struct model_owner *owner = model_find_owner(model, txn->session_id);
    const char *wrong = NULL;

    if (owner == NULL) {
        return wrong_session(model, txn->session_id,
                             "closes an unknown session");
    }
    owner->session.closed = model->zxid;
    owner->session.asked = txn->origin_request != 0;
    model->open_count--;
    for (size_t i = 0; i < owner->session.ephemerals_count && wrong == NULL;
         i++) {
        const struct model_ephemeral *ephemeral = &owner->session.ephemerals[i];

        if (ephemeral->deleted == UINT64_MAX) {
            wrong = delete_znode(model, ephemeral->node->path);
        }
    }
    return wrong;
}

static const char *apply_op(struct model *model, const struct txn *txn,
                            const struct txn *op)
{
    const char *wrong = NULL;

    switch ((int)op->op) {
        case ZK_OP_CREATE:
            return create(model, txn, op);
        case ZK_OP_DELETE:
            return apply_delete(model, txn, op);
        case ZK_OP_SET_DATA:
            return set_data(model, txn, op);
        case ZK_OP_SET_ACL:
            return set_acl(model, op);
        case ZK_OP_CREATE_SESSION:
            return open_session(model, txn->session_id);
        case ZK_OP_CLOSE_SESSION:
            return close_session(model, txn);
        case ZK_OP_MULTI:
            for (size_t i = 0; i < op->multi.count && wrong == NULL; i++) {
                const struct txn *part = &op->multi.ops[i];

                if (part->counter_only) {
                    i++;
                    wrong = raise_counter(
                        model, part, i < op->multi.count ? part + 1 : NULL);
                } else {
                    wrong = apply_op(model, txn, part);
                }
            }
            return wrong;
        default: /* A check and a moveSession change nothing. */
            return NULL;
    }
}

static const char *check_session(struct model *model, const struct txn *txn)
{
    const struct model_session *session = model_session(model, txn->session_id);

    if (session == NULL && txn->session_id != 0 &&
        txn->op != ZK_OP_CREATE_SESSION &&
        !model_session_is_local(txn->session_id)) {
        return wrong_session(model, txn->session_id,
                             "belongs to an unknown session");
    }
    /* A membership change completes even if the session that requested it has
     * been closed since the JOINT record. */
    if (session != NULL && session->closed != 0 &&
        txn->request_op != ZK_OP_RECONFIG) {
        return wrong_session(model, txn->session_id,
                             "belongs to a closed session");
    }
    return NULL;
}

const char *model_apply(struct model *model, zxid_t zxid, const struct txn *txn)
{
    const char *wrong;

    if (zxid <= model->zxid) {
        return model_wrong(model, "0x%llx is committed after 0x%llx",
                           (unsigned long long)zxid,
                           (unsigned long long)model->zxid);
    }
    model->zxid = zxid;
    model->events_count = 0;
    wrong = check_session(model, txn);
    if (wrong == NULL) {
        wrong = apply_op(model, txn, txn);
    }
    if (wrong != NULL) {
        return wrong;
    }
    wrong = model_quotas_end(&model->quotas);
    if (wrong != NULL) {
        return wrong_at(model, slice_from_text(wrong), "exceeds a hard quota");
    }
    model_end_txn(model, txn);
    return NULL;
}
