/* Writes the lines of an export. See export_json.h for the format. */
#include "client-lib/admin/export_json.h"

#include "client-lib/acl_text.h"
#include "client-lib/history/entries.h"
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
        .kind = details.kind,
        .ttl_ms = details.ttl_ms,
        .stat = content->stat};
}

struct export_node export_node_from_entry(const struct corral_entry *entry)
{
    return (struct export_node){.path = entry->path,
                                .data =
                                    slice_make(entry->data, entry->data_len),
                                .acl = entry->acl,
                                .sequence = entry_sequence(entry),
                                .kind = entry->node_kind,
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
