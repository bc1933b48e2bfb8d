/* Decides what a client may do according to the reference model. */
#include "tests/sim/model_access.h"

#include <string.h>

#include "proto/address.h"
#include "proto/path.h"
#include "proto/redaction.h"
#include "tests/sim/request_gen.h"

#define ACL_ENTRIES_MAX 1000
#define QUOTAS SLICE_LITERAL(MODEL_QUOTA_ROOT)
#define FENCES SLICE_LITERAL(FENCES_PATH)

const struct model_state *model_view_state(const struct model_view *view,
                                           struct slice path)
{
    return model_at(view->model, path, view->zxid);
}

/* ---- Validation of ACLs */

static bool entries_equal(const struct zk_acl *a, const struct zk_acl *b)
{
    return a->perms == b->perms && slice_equal(a->id.id, b->id.id) &&
           slice_equal(a->id.scheme, b->id.scheme);
}

bool model_acls_equal(const struct model_acl *a, const struct model_acl *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++) {
        if (!entries_equal(&a->entries[i], &b->entries[i])) {
            return false;
        }
    }
    return a->count == b->count;
}

static size_t count_bytes(struct slice text, uint8_t byte)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++) {
        count += text.ptr[i] == byte;
    }
    return count;
}

/* Returns true for "user", "user@REALM" and "user/host@REALM". */
static bool is_principal(struct slice id)
{
    const uint8_t *at = memchr(id.ptr, '@', id.len);

    return at == NULL ||
           (count_bytes(id, '@') == 1 && count_bytes(id, '/') <= 1 &&
            count_bytes(slice_after(id, (size_t)(at - id.ptr)), '/') == 0);
}

static bool id_is_valid(const struct model_view *view, struct zk_id id)
{
    struct address_prefix prefix;

    if (id.id.len == 0) {
        return false;
    }
    if (slice_equal_text(id.scheme, "digest")) {
        while (slice_ends_with(id.id, SLICE_LITERAL(":"))) {
            id.id.len--;
        }
        return count_bytes(id.id, ':') == 1;
    }
    if (slice_equal_text(id.scheme, "ip")) {
        return address_prefix_parse(id.id, &prefix);
    }
    if (slice_equal_text(id.scheme, "sasl")) {
        return view->features->optional_schemes && is_principal(id.id);
    }
    if (slice_equal_text(id.scheme, "x509")) {
        /* The generator puts "invalid" in every invalid name, so the model
         * needs no parser for X.500. */
        return view->features->optional_schemes &&
               memmem(id.id.ptr, id.id.len, "invalid", 7) == NULL;
    }
    return slice_equal_text(id.scheme, "world") &&
           slice_equal_text(id.id, "anyone");
}

static bool is_duplicate(const struct model_acl *acl, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (entries_equal(&acl->entries[i], &acl->entries[index])) {
            return true;
        }
    }
    return false;
}

/* Writes the entries that an "auth" entry stands for, and returns their
 * number. */
static size_t expand_auth(const struct model_view *view, int32_t perms,
                          struct zk_acl *to)
{
    size_t count = 0;

    for (size_t i = 0; i < view->ids_count; i++) {
        const struct zk_auth *id = &view->ids[i];

        if (!id->super && !slice_equal_text(id->scheme, "ip")) {
            to[count++] = (struct zk_acl){perms, {id->scheme, id->id}};
        }
    }
    return count;
}

bool model_acl_normalize(const struct model_view *view, struct model_acl *acl)
{
    struct zk_acl *stored;
    size_t count = 0;

    if (acl->count == 0 || acl->count > ACL_ENTRIES_MAX) {
        return false;
    }
    /* An entry is either copied or replaced by one entry for each identity. */
    stored = ARENA_NEW(view->arena, struct zk_acl,
                       acl->count * (view->ids_count + 1));
    for (size_t i = 0; i < acl->count; i++) {
        const struct zk_acl *entry = &acl->entries[i];
        size_t before = count;

        if (is_duplicate(acl, i)) {
            continue;
        }
        if (slice_equal_text(entry->id.scheme, "auth")) {
            count += expand_auth(view, entry->perms, stored + count);
        } else if (id_is_valid(view, entry->id)) {
            stored[count++] = *entry;
        }
        if (count == before) {
            return false;
        }
    }
    *acl = (struct model_acl){stored, count};
    return count <= ACL_ENTRIES_MAX;
}

/* ---- Permissions */

bool model_is_superuser(const struct model_view *view)
{
    for (size_t i = 0; i < view->ids_count; i++) {
        if (view->ids[i].super) {
            return true;
        }
    }
    return false;
}

static bool client_has_id(const struct model_view *view, struct zk_id id)
{
    struct address_prefix prefix, address;

    if (slice_equal_text(id.scheme, "world")) {
        return true;
    }
    if (slice_equal_text(id.scheme, "ip")) {
        /* A client's first ID is its address. */
        return address_prefix_parse(id.id, &prefix) &&
               address_parse(view->ids[0].id, &address) &&
               address_matches(&address, &prefix);
    }
    for (size_t i = 0; i < view->ids_count; i++) {
        if (slice_equal(view->ids[i].id, id.id) &&
            slice_equal(view->ids[i].scheme, id.scheme)) {
            return true;
        }
    }
    return false;
}

static bool acl_grants(const struct model_view *view,
                       const struct model_acl *acl, enum zk_perm perm)
{
    for (size_t i = 0; i < acl->count; i++) {
        if ((~(uint32_t)acl->entries[i].perms & perm) == 0 &&
            client_has_id(view, acl->entries[i].id)) {
            return true;
        }
    }
    return model_is_superuser(view);
}

bool model_acl_allows(const struct model_view *view,
                      const struct model_acl *acl, enum zk_perm perm)
{
    return view->features->skip_acl || acl_grants(view, acl, perm);
}

static const struct model_path *next_fence(const struct model_view *view,
                                           const struct model_path *fence)
{
    return model_next_child(model_fences(view->model), fence, view->zxid);
}

static bool any_fence_is_enforced(const struct model_view *view)
{
    const struct model_path *fence = NULL;

    do {
        fence = next_fence(view, fence);
    } while (fence != NULL && fence->fence_kind != FENCE_ENFORCED);
    return fence != NULL;
}

int32_t model_fence_depth(const struct model_view *view, struct slice path)
{
    const struct model_path *fence = NULL;
    int32_t depth = -1;

    if (slice_equal_text(path, "/zookeeper/config")) {
        return -1;
    }
    if (path_is_within(path, QUOTAS)) {
        path = slice_after(path, QUOTAS.len);
    }
    while ((fence = next_fence(view, fence)) != NULL) {
        struct slice top = fence->fenced;
        int32_t names = (int32_t)path_depth(top);

        top.len -= top.len == 1;
        if (fence->fence_kind == FENCE_ENFORCED && path_is_within(path, top) &&
            names > depth) {
            depth = names;
        }
    }
    return depth;
}

bool model_fences_allow(const struct model_view *view, struct slice path,
                        enum zk_perm perm)
{
    const struct model_path *fence = next_fence(view, NULL);

    if (fence == NULL || slice_equal_text(path, "/zookeeper/config")) {
        return true;
    }
    if (path_is_within(path, FENCES)) {
        return model_is_superuser(view);
    }
    /* The znodes of a quota are protected like the subtree that it limits. */
    if (path_is_within(path, QUOTAS)) {
        path = slice_after(path, QUOTAS.len);
    }
    for (; fence != NULL; fence = next_fence(view, fence)) {
        struct slice top = fence->fenced;

        top.len -= top.len == 1;
        if (fence->fence_kind == FENCE_ENFORCED && path_is_within(path, top) &&
            !acl_grants(view, model_state(fence, view->zxid)->acl, perm)) {
            return false;
        }
    }
    return true;
}

bool model_is_administrator(const struct model_view *view)
{
    struct zk_id bob = {SLICE_LITERAL("digest"), SLICE_LITERAL(GEN_BOB_ID)};

    return model_is_superuser(view) ||
           (view->features->administrators && client_has_id(view, bob));
}

static bool anyone_may_change(const struct model_acl *acl)
{
    const struct zk_auth stranger_id = {.scheme = SLICE_LITERAL("ip"),
                                        .id = SLICE_LITERAL("0.0.0.0")};
    const struct model_view stranger = {.ids = &stranger_id, .ids_count = 1};

    return acl_grants(&stranger, acl, ZK_PERM_ADMIN);
}

bool model_root_acl_is_reserved(const struct model_view *view,
                                const struct model_acl *root)
{
    return view->features->administrators && !view->features->skip_acl &&
           anyone_may_change(root) && !model_is_administrator(view);
}

static bool may_change_quotas(const struct model_view *view)
{
    return model_is_administrator(view) ||
           (!view->features->administrators && !any_fence_is_enforced(view));
}

enum zk_code model_authorize_write(const struct model_view *view,
                                   struct slice path, enum zk_perm perm)
{
    bool reads = perm == ZK_PERM_READ, allowed;

    if (path_is_within(path, QUOTAS)) {
        allowed = model_fences_allow(view, path, ZK_PERM_READ) &&
                  (reads || may_change_quotas(view));
    } else if (path_is_within(path, FENCES) ||
               (!reads &&
                path_is_within(path, SLICE_LITERAL(REDACTIONS_PATH)))) {
        allowed = model_is_superuser(view);
        if (allowed && (perm == ZK_PERM_WRITE || perm == ZK_PERM_ADMIN)) {
            return ZK_BAD_ARGUMENTS; /* These znodes are immutable. */
        }
    } else {
        allowed = model_fences_allow(view, path, perm);
    }
    return allowed ? ZK_OK : ZK_NO_AUTH;
}
