/* Writes the lines of an export. See export_json.h for the format. */
#include "admin/export_json.h"

#include "client-lib/acl_text.h"
#include "client-lib/history/entries.h"
#include "proto/path.h"
#include "proto/restore_znode.h"

struct export_node export_node_from_walk(const struct walk_node *node)
{
    const struct corral_result *content = node->content;
    const struct walk_details details =
        node->details != NULL
            ? *node->details
            : (struct walk_details){.kind = content->stat->ephemeral_owner != 0
                                                ? CORRAL_EPHEMERAL
                                                : CORRAL_PERSISTENT,
                                    .sequence = next_sequence(content->stat)};

    return (struct export_node){
        .path = node->path,
        .data = slice_make(content->data, content->data_len),
        .acl = {.items = node->acl->acl, .count = node->acl->acl_count},
        .sequence = details.sequence,
        .kind = kind_to_recreate(details.kind, content->stat->aversion),
        .ttl_ms = details.ttl_ms,
        .stat = content->stat,
        .details = node->details};
}

struct export_node export_node_from_entry(const struct corral_entry *entry)
{
    return (struct export_node){
        .path = entry->path,
        .data = slice_make(entry->data, entry->data_len),
        .acl = entry->acl,
        .sequence = entry_sequence(entry),
        .kind = kind_to_recreate(entry->node_kind, entry->stat.aversion),
        .ttl_ms = entry->ttl_ms,
        .stat = &entry->stat};
}

struct corral_acl_list export_final_acl(struct corral_acl_list acl)
{
    while (acl.count > 1 &&
           zk_perms_are_temporary(acl.items[acl.count - 1].perms)) {
        acl.count--;
    }
    return acl;
}

bool export_node_has_masked_acl(const struct export_node *node)
{
    const struct corral_acl_list acl = export_final_acl(node->acl);

    return node->kind != CORRAL_EPHEMERAL &&
           acl_is_masked(acl.items, acl.count);
}

void export_json_header(struct json *json, const char *root)
{
    json_int(json, EXPORT_MARK, EXPORT_VERSION);
    json_bytes(json, "root", slice_from_text(root));
}

void export_json_node(struct json *json, const struct export_node *node,
                      int flags)
{
    const struct corral_acl_list acl = export_final_acl(node->acl);
    bool with_acl =
        (flags & EXPORT_NO_ACL) == 0 && !acl_is_open(acl.items, acl.count);

    json_bytes(json, "path", slice_from_text(node->path));
    json_bytes(json, "data", node->data);
    if (with_acl && (flags & EXPORT_ACL_LAST) == 0) {
        json_acl(json, "acl", acl.items, acl.count, true);
    }
    if (node->sequence > 0) {
        json_int(json, "sequence", node->sequence);
    }
    if (node->kind == CORRAL_EPHEMERAL) {
        json_text(json, "kind", "ephemeral");
    } else if (node->kind == CORRAL_CONTAINER) {
        json_text(json, "kind", "container");
    } else if (node->kind == CORRAL_TTL) {
        json_text(json, "kind", "ttl");
        json_int(json, "ttl_ms", node->ttl_ms);
    }
    if ((flags & EXPORT_STAT) != 0) {
        json_stat(json, node->stat);
    }
    if (with_acl && (flags & EXPORT_ACL_LAST) != 0) {
        json_acl(json, "acl", acl.items, acl.count, true);
    }
}

struct export_fence export_fence_from_list(const struct listed_fence *fence)
{
    return (struct export_fence){
        .path = fence->path,
        .kind = fence->kind,
        .acl = {.items = fence->node->acl, .count = fence->node->acl_count},
        .denies_all = listed_fence_denies_all(fence)};
}

bool export_includes_fence(const char *root, const struct export_fence *fence)
{
    struct slice top = slice_from_text(root);
    struct slice path = slice_from_text(fence->path);

    /* No subtree ACL can be set on a copy below /zookeeper. */
    return !path_is_within(top, SLICE_LITERAL("/zookeeper")) &&
           fence_overlaps_path(path, top) &&
           (fence->kind == FENCE_ENFORCED || path.len >= top.len);
}

void export_json_fence(struct json *json, const struct export_fence *fence)
{
    static const struct corral_acl nobody = {0, "world", "anyone"};

    json_bytes(json, EXPORT_FENCE, slice_from_text(fence->path));
    if (fence->kind == FENCE_TRIAL) {
        json_bool(json, "trial", true);
    }
    if (fence->denies_all || fence->acl.count == 0) {
        json_acl(json, "acl", &nobody, 1, true);
    } else {
        json_acl(json, "acl", fence->acl.items, fence->acl.count, true);
    }
}

struct slice export_fence_ancestor(struct slice path, int levels)
{
    for (; levels > 0 && path.len > 1; levels--) {
        path = path_parent(path);
    }
    return path;
}

struct slice export_hidden_fence(const struct export_node *node, bool is_root)
{
    int levels = node->details != NULL ? node->details->fence_levels
                 : is_root             ? 0
                                       : -1;

    return levels == 0 || (levels > 0 && is_root)
               ? export_fence_ancestor(slice_from_text(node->path), levels)
               : (struct slice){0};
}

void export_json_hidden_fence(struct json *json, struct slice path)
{
    json_bytes(json, EXPORT_FENCE, path);
}
