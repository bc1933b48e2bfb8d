/* Stores every state of the reference model, and answers queries about them. */
#include "tests/sim/model.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/mem.h"
#include "proto/path.h"
#include "proto/restore_znode.h"
#include "tests/sim/model_internal.h"

#define ARENA_SIZE ((size_t)64 * 1024)
#define USAGE_NAME "zookeeper_stats"

struct interned_acl {
    struct map_link link;
    struct model_acl acl;
};

static const struct model_state absent;

uint64_t model_hash(struct slice bytes)
{
    return bytes.len == 0 ? 0 : hash_bytes(7, bytes);
}

zxid_t model_zxid(const struct model *model)
{
    return model->zxid;
}

const char *model_wrong(struct model *model, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(model->wrong, sizeof(model->wrong), format, args);
    va_end(args);
    return model->wrong;
}

/* ---- Queries */

static const struct model_node *node_of(const struct model_path *path)
{
    return (const struct model_node *)(const void *)path;
}

struct model_node *model_find_node(const struct model *model, struct slice path)
{
    struct map_link *link = map_find_bytes(&model->nodes, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct model_node, link);
}

const struct model_path *model_find(const struct model *model,
                                    struct slice path)
{
    const struct model_node *node = model_find_node(model, path);

    return node == NULL ? NULL : &node->base;
}

const struct model_path *model_fences(const struct model *model)
{
    return model->fences == NULL ? NULL : &model->fences->base;
}

const struct model_state *model_latest(const struct model_node *node)
{
    return node == NULL || node->count == 0 ? &absent
                                            : &node->states[node->count - 1];
}

const struct model_state *model_state(const struct model_path *path,
                                      zxid_t zxid)
{
    const struct model_node *node = node_of(path);
    size_t low = 0, high;

    if (model_latest(node)->zxid <= zxid) {
        return model_latest(node);
    }
    for (high = node->count; low < high;) {
        size_t middle = (low + high) / 2;

        if (node->states[middle].zxid <= zxid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == 0 ? &absent : &node->states[low - 1];
}

const struct model_state *model_visible_state(const struct model *model,
                                              const struct model_path *node,
                                              zxid_t zxid)
{
    const struct slice root = SLICE_LITERAL(MODEL_QUOTA_ROOT);
    const struct model_state *state = model_state(node, zxid), *limited;
    struct model_state *visible;
    struct slice value;
    char text[64];

    if (!state->exists || !slice_equal_text(node->name, USAGE_NAME) ||
        !path_is_within(node->path, root)) {
        return state;
    }
    limited =
        model_at(model, slice_after(path_parent(node->path), root.len), zxid);
    (void)snprintf(text, sizeof(text), "count=%lld,bytes=%lld",
                   (long long)limited->subtree_count,
                   (long long)limited->subtree_bytes);
    value = arena_copy(model->arena, slice_from_text(text));
    visible = ARENA_NEW(model->arena, struct model_state, 1);
    *visible = *state;
    visible->value = value.ptr;
    visible->data_len = (uint32_t)value.len;
    visible->data = model_hash(value);
    return visible;
}

const struct model_state *model_at(const struct model *model, struct slice path,
                                   zxid_t zxid)
{
    return model_visible_state(model, model_find(model, path), zxid);
}

struct zk_stat model_stat(const struct model_state *state)
{
    bool ephemeral = zk_owner_kind(state->owner) == ZK_NODE_EPHEMERAL;
    /* The built-in children were never created, so this number can be
     * negative. */
    int64_t deletions = (int64_t)state->sequence - state->children_count;

    return (struct zk_stat){
        .czxid = state->czxid,
        .mzxid = state->mzxid,
        .pzxid = state->pzxid,
        .ctime = state->ctime,
        .mtime = state->mtime,
        .version = state->version,
        .cversion = (int32_t)((int64_t)state->sequence + deletions),
        .aversion = state->aversion,
        .ephemeral_owner = ephemeral ? state->owner : 0,
        .data_length = (int32_t)state->data_len,
        .num_children = (int32_t)state->children_count,
    };
}

const struct model_path *model_next_child(const struct model_path *parent,
                                          const struct model_path *child,
                                          zxid_t zxid)
{
    const struct model_node *above = node_of(parent);
    const struct list *at;

    if (parent == NULL) {
        return NULL;
    }
    at = child == NULL ? &above->children : &node_of(child)->in_parent;
    for (;;) {
        const struct model_node *node;

        at = at->next == &above->children ? above->deleted.next : at->next;
        if (at == &above->deleted) {
            return NULL;
        }
        node = LIST_ENTRY((uintptr_t)at, struct model_node, in_parent);
        if (model_state(&node->base, zxid)->exists) {
            return &node->base;
        }
        if (!model_latest(node)->exists && model_latest(node)->zxid <= zxid) {
            return NULL; /* The remaining children were deleted even earlier. */
        }
    }
}

size_t model_txns_upto(const struct model *model, zxid_t zxid)
{
    size_t low = 0, high = model->txns_count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (model->txns[middle].zxid <= zxid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct model_txn *model_txn(const struct model *model, size_t index)
{
    return index < model->txns_count ? &model->txns[index] : NULL;
}

struct model_owner *model_find_owner(const struct model *model, uint64_t id)
{
    struct map_link *link = map_find_number(&model->owners, id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct model_owner, link);
}

const struct model_session *model_session(const struct model *model,
                                          uint64_t id)
{
    const struct model_owner *owner = model_find_owner(model, id);

    return owner == NULL ? NULL : &owner->session;
}

size_t model_sessions_open(const struct model *model)
{
    return model->open_count;
}

struct model_acl model_final_acl(struct model_acl acl)
{
    const int32_t optional = ZK_PERM_CREATE;
    size_t count = 0;

    for (size_t i = 0; i < acl.count; i++) {
        if (i == 0 || (acl.entries[i].perms | optional) !=
                          (ZK_PERM_UNFINISHED | optional)) {
            count = i + 1;
        }
    }
    return (struct model_acl){acl.entries, count};
}

bool model_has_expired(const struct model_state *state, int64_t wall_ms)
{
    enum zk_node_kind kind = zk_owner_kind(state->owner);
    int64_t age_ms = wall_ms - state->mtime;

    if (!state->exists || state->children_count > 0 ||
        model_final_acl(*state->acl).count < state->acl->count) {
        return false;
    }
    if (kind == ZK_NODE_CONTAINER) {
        return state->sequence > 0 || age_ms > MODEL_UNUSED_CONTAINER_MS;
    }
    return kind == ZK_NODE_TTL && age_ms > zk_owner_ttl_ms(state->owner);
}

const struct model_path *model_find_expired(const struct model *model,
                                            int64_t wall_ms)
{
    LIST_EACH (&model->expirable, at, after) {
        struct model_node *node =
            LIST_ENTRY(at, struct model_node, in_expirable);

        if (model_has_expired(model_latest(node), wall_ms)) {
            return &node->base;
        }
    }
    return NULL;
}

/* ---- Changes */

struct model_state *model_change(struct model *model, struct model_node *node)
{
    if (node->count == 0 || model_latest(node)->zxid != model->zxid) {
        if (node->count == node->capacity) {
            node->capacity = max_size(2, 2 * node->capacity);
            node->states = mem_realloc(node->states,
                                       node->capacity * sizeof(*node->states));
        }
        node->states[node->count] = *model_latest(node);
        node->states[node->count++].zxid = model->zxid;
    }
    return &node->states[node->count - 1];
}

/* Updates the totals of the znode and of its ancestors. */
static void add_usage(struct model *model, struct model_node *node,
                      int64_t count, int64_t bytes)
{
    for (; node->parent != NULL; node = node->parent) {
        struct model_state *state = model_change(model, node);

        state->subtree_count += count;
        state->subtree_bytes += bytes;
    }
}

static struct model_node *add_path(struct model *model, struct slice path)
{
    struct model_node *node = ARENA_NEW(model->arena, struct model_node, 1);
    struct model_path *base = &node->base;

    *node = (struct model_node){.base.path = arena_copy(model->arena, path)};
    base->name = path_name(base->path);
    base->name_hash = model_hash(base->name);
    list_init(&node->children);
    list_init(&node->deleted);
    list_init(&node->in_parent);
    list_init(&node->in_expirable);
    if (path.len > 1) {
        node->parent = model_find_node(model, path_parent(path));
    }
    if (slice_equal_text(path, FENCES_PATH)) {
        model->fences = node;
    } else if (node->parent != NULL && node->parent == model->fences) {
        CHECK(fence_name_parse(base->name, model->arena, &base->fenced,
                               &base->fence_kind));
    }
    map_add_bytes(&model->nodes, &node->link, base->path);
    return node;
}

struct model_node *model_create_node(struct model *model, struct slice path,
                                     uint64_t owner)
{
    struct model_node *node = model_find_node(model, path);
    enum zk_node_kind kind = zk_owner_kind(owner);
    struct model_state *state;

    if (node == NULL) {
        node = add_path(model, path);
    }
    state = model_change(model, node);
    *state = (struct model_state){.zxid = model->zxid,
                                  .exists = true,
                                  .owner = owner,
                                  .acl = model->open_acl,
                                  .value = SLICE_LITERAL("").ptr};
    node->sequence_seen = 0;
    if (kind == ZK_NODE_CONTAINER || kind == ZK_NODE_TTL) {
        list_push_back(&model->expirable, &node->in_expirable);
    }
    if (node->parent != NULL) {
        state = model_change(model, node->parent);
        state->children += node->base.name_hash;
        state->children_count++;
        state->names_len += (uint32_t)node->base.name.len;
        list_remove(&node->in_parent);
        list_push_back(&node->parent->children, &node->in_parent);
    }
    add_usage(model, node, 1, 0);
    model_quotas_change(&model->quotas, path, 1, 0, (struct slice){0});
    return node;
}

void model_delete_node(struct model *model, struct model_node *node)
{
    int64_t bytes = model_latest(node)->data_len;
    struct model_state *state;

    add_usage(model, node, -1, -bytes);
    model_quotas_change(&model->quotas, node->base.path, -1, -bytes,
                        (struct slice){0});
    state = model_change(model, node);
    *state = (struct model_state){.zxid = model->zxid};
    list_remove(&node->in_expirable);
    if (node->parent != NULL) {
        state = model_change(model, node->parent);
        state->children -= node->base.name_hash;
        state->children_count--;
        state->names_len -= (uint32_t)node->base.name.len;
        list_remove(&node->in_parent);
        list_push_front(&node->parent->deleted, &node->in_parent);
    }
}

void model_set_value(struct model *model, struct model_node *node,
                     struct slice value)
{
    struct model_state *state = model_change(model, node);
    int64_t more = (int64_t)value.len - state->data_len;

    state->data = model_hash(value);
    state->data_len = (uint32_t)value.len;
    state->value = value.len > MODEL_VALUE_MAX
                       ? NULL
                       : arena_copy(model->arena, value).ptr;
    add_usage(model, node, 0, more);
    model_quotas_change(&model->quotas, node->base.path, 0, more, value);
}

const struct model_acl *model_intern_acl(struct model *model,
                                         const struct zk_acl *entries,
                                         size_t count)
{
    struct interned_acl *interned;
    struct map_link *link;
    struct zk_acl *copy;

    buf_clear(&model->scratch);
    for (size_t i = 0; i < count; i++) {
        const size_t head[] = {(size_t)entries[i].perms,
                               entries[i].id.scheme.len, entries[i].id.id.len};

        buf_append(&model->scratch, slice_make(head, sizeof(head)));
        buf_append(&model->scratch, entries[i].id.scheme);
        buf_append(&model->scratch, entries[i].id.id);
    }
    link = map_find_bytes(&model->acls, buf_bytes(&model->scratch));
    if (link != NULL) {
        return &MAP_ENTRY(link, struct interned_acl, link)->acl;
    }
    copy = ARENA_NEW(model->arena, struct zk_acl, count);
    for (size_t i = 0; i < count; i++) {
        copy[i].perms = entries[i].perms;
        copy[i].id.scheme = arena_copy(model->arena, entries[i].id.scheme);
        copy[i].id.id = arena_copy(model->arena, entries[i].id.id);
    }
    interned = ARENA_NEW(model->arena, struct interned_acl, 1);
    interned->acl = (struct model_acl){copy, count};
    map_add_bytes(&model->acls, &interned->link,
                  arena_copy(model->arena, buf_bytes(&model->scratch)));
    return &interned->acl;
}

void model_end_txn(struct model *model, const struct txn *txn)
{
    size_t count = model->events_count;
    struct model_event *events =
        ARENA_NEW(model->arena, struct model_event, count);

    for (size_t i = 0; i < count; i++) {
        events[i] = model->events[i];
    }
    model->events_count = 0;
    model->txns = mem_grow(model->txns, &model->txns_capacity,
                           model->txns_count + 1, sizeof(*model->txns));
    model->txns[model->txns_count++] =
        (struct model_txn){.zxid = model->zxid,
                           .acl_changed = model->acl_changed,
                           .events = events,
                           .events_count = count,
                           .unordered = txn->op == ZK_OP_CLOSE_SESSION};
    for (size_t i = 0; i < model->listeners_count; i++) {
        model->listeners[i].call(model->listeners[i].context, model->zxid, txn);
    }
}

void model_listen(struct model *model,
                  void (*listener)(void *context, zxid_t zxid,
                                   const struct txn *txn),
                  void *context)
{
    CHECK(model->listeners_count < 2);
    model->listeners[model->listeners_count].call = listener;
    model->listeners[model->listeners_count++].context = context;
}

struct model *model_create(void)
{
    struct zk_acl world = {ZK_PERM_ALL,
                           {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    struct model *model = MEM_NEW(struct model);
    struct model_state *config;

    model->arena = arena_create(ARENA_SIZE);
    map_init(&model->nodes, 1);
    map_init(&model->owners, 2);
    map_init(&model->acls, 3);
    list_init(&model->expirable);
    model->open_acl = model_intern_acl(model, &world, 1);
    model->root = model_create_node(model, SLICE_LITERAL("/"), 0);
    (void)model_create_node(model, SLICE_LITERAL("/zookeeper"), 0);
    (void)model_create_node(model, SLICE_LITERAL(MODEL_QUOTA_ROOT), 0);
    config = model_change(
        model, model_create_node(model, SLICE_LITERAL("/zookeeper/config"), 0));
    world.perms = ZK_PERM_READ;
    config->acl = model_intern_acl(model, &world, 1);
    config->aversion = -1;
    return model;
}

void model_destroy(struct model *model)
{
    if (model == NULL) {
        return;
    }
    for (struct map_link *link = map_first(&model->nodes); link != NULL;
         link = map_next(&model->nodes, link)) {
        mem_free(MAP_ENTRY(link, struct model_node, link)->states);
    }
    for (struct map_link *link = map_first(&model->owners); link != NULL;
         link = map_next(&model->owners, link)) {
        mem_free(MAP_ENTRY(link, struct model_owner, link)->session.ephemerals);
    }
    map_deinit(&model->nodes);
    map_deinit(&model->owners);
    map_deinit(&model->acls);
    buf_deinit(&model->scratch);
    mem_free(model->txns);
    mem_free(model->events);
    arena_destroy(model->arena);
    mem_free(model);
}
