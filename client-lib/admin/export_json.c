/* Writes the lines of an export. See export_json.h for the format. */
#include "client-lib/admin/export_json.h"

#include "client-lib/acl_text.h"

struct export_node export_node_from_walk(const struct walk_node *node)
{
    const struct corral_result *content = node->content;

    return (struct export_node){
        .path = node->path,
        .data = slice_make(content->data, content->data_len),
        .acl = {.items = node->acl->acl, .count = node->acl->acl_count},
        .sequence = next_sequence(content->stat),
        .ephemeral = content->stat->ephemeral_owner != 0,
        .stat = content->stat};
}

struct export_node export_node_from_entry(const struct corral_entry *entry)
{
    return (struct export_node){
        .path = entry->path,
        .data = slice_make(entry->data, entry->data_len),
        .acl = entry->acl,
        .sequence = next_sequence(&entry->stat),
        .ephemeral = entry->node_kind == CORRAL_EPHEMERAL,
        .stat = &entry->stat};
}

bool export_node_has_masked_acl(const struct export_node *node)
{
    return !node->ephemeral && acl_is_masked(node->acl.items, node->acl.count);
}

void export_json_header(struct json *json, const char *root)
{
    json_int(json, EXPORT_MARK, EXPORT_VERSION);
    json_bytes(json, "root", slice_from_text(root));
}

void export_json_node(struct json *json, const struct export_node *node,
                      int flags)
{
    bool with_acl = (flags & EXPORT_NO_ACL) == 0 &&
                    !acl_is_open(node->acl.items, node->acl.count);

    json_bytes(json, "path", slice_from_text(node->path));
    json_bytes(json, "data", node->data);
    if (with_acl && (flags & EXPORT_ACL_LAST) == 0) {
        json_acl(json, "acl", node->acl.items, node->acl.count, true);
    }
    if (node->sequence > 0) {
        json_int(json, "sequence", node->sequence);
    }
    if (node->ephemeral) {
        json_text(json, "kind", "ephemeral");
    }
    if ((flags & EXPORT_STAT) != 0) {
        json_stat(json, node->stat);
    }
    if (with_acl && (flags & EXPORT_ACL_LAST) != 0) {
        json_acl(json, "acl", node->acl.items, node->acl.count, true);
    }
}
