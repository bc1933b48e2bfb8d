/* Parses the JSON lines of an export file. This module performs no I/O. */
#include "admin/import/export_format.h"

#include <string.h>

#include "admin/export_json.h"
#include "admin/import/input.h"
#include "base/err.h"
#include "proto/path.h"

static bool has_key(const cJSON *json, const char *key)
{
    return cJSON_GetObjectItemCaseSensitive(json, key) != NULL;
}

static const char *parse_header(struct export_line *node)
{
    if (input_number(node->json, EXPORT_MARK, 0) != EXPORT_VERSION) {
        return "unsupported export version (written by a newer Corral "
               "release?): " EXPORT_MARK " must be 1";
    }
    node->root = input_text(node->json, "root");
    return path_is_valid(slice_from_text(node->root))
               ? NULL
               : "\"root\" is not a valid znode path";
}

static bool parse_kind(const char *name, enum corral_kind *kind)
{
    *kind = name == NULL                     ? CORRAL_PERSISTENT
            : strcmp(name, "ephemeral") == 0 ? CORRAL_EPHEMERAL
            : strcmp(name, "container") == 0 ? CORRAL_CONTAINER
            : strcmp(name, "ttl") == 0       ? CORRAL_TTL
                                             : CORRAL_PERSISTENT;
    return name == NULL || *kind != CORRAL_PERSISTENT;
}

static const char *parse_node(struct export_line *node, struct buf *why)
{
    struct slice data = input_bytes(node->json, "data");
    cJSON *acl = cJSON_GetObjectItemCaseSensitive(node->json, "acl");

    node->path = input_text(node->json, "path");
    node->ttl_ms = input_number(node->json, "ttl_ms", 0);
    node->sequence = input_number(node->json, "sequence", -1);
    node->data = data.ptr;
    node->len = data.len;
    if (!path_is_valid(slice_from_text(node->path))) {
        return "\"path\" is not a valid znode path";
    }
    if (!parse_kind(input_text(node->json, "kind"), &node->kind)) {
        return "invalid \"kind\": expected \"ephemeral\", \"container\" or "
               "\"ttl\"";
    }
    if (node->kind == CORRAL_TTL ? node->ttl_ms <= 0
                                 : has_key(node->json, "ttl_ms")) {
        return "\"ttl_ms\" must be positive if \"kind\" is \"ttl\", and "
               "omitted otherwise";
    }
    if (node->sequence < 0 && has_key(node->json, "sequence")) {
        return "\"sequence\" is not a valid sequence number";
    }
    if (acl != NULL) {
        (void)input_parse_acl(acl, &node->acl, why);
    }
    return NULL;
}

static const char *parse_fence(struct export_line *line, struct buf *why)
{
    cJSON *acl = cJSON_GetObjectItemCaseSensitive(line->json, "acl");

    line->fence = input_text(line->json, EXPORT_FENCE);
    line->trial = input_bool(line->json, "trial");
    if (!path_is_valid(slice_from_text(line->fence))) {
        return "\"" EXPORT_FENCE "\" is not a valid znode path";
    }
    if (acl == NULL) {
        return line->trial ? "a dry-run subtree ACL must have an \"acl\""
                           : NULL;
    }
    (void)input_parse_acl(acl, &line->acl, why);
    return NULL;
}

static void parse_line_object(struct export_line *node, struct buf *why)
{
    cJSON *json = node->json;
    const char *reason = NULL;

    /* GET /v1/export writes such a line when it fails. */
    if (has_key(json, "error")) {
        reason = "the file is incomplete: this line reports an error that "
                 "interrupted the export (export the subtree again)";
    } else if (has_key(json, EXPORT_MARK)) {
        reason = input_validate_object(json, EXPORT_MARK " root", "", why)
                     ? parse_header(node)
                     : NULL;
    } else if (has_key(json, EXPORT_FENCE) ||
               has_key(json, EXPORT_FENCE "_base64")) {
        reason = input_validate_object(json, EXPORT_FENCE, "acl trial", why)
                     ? parse_fence(node, why)
                     : NULL;
    } else if (has_key(json, EXPORT_END) && !has_key(json, "path")) {
        if (input_validate_object(json, EXPORT_END, "", why)) {
            node->nodes = input_number(json, EXPORT_END, 0);
            if (node->nodes < 0) {
                reason = "\"" EXPORT_END "\" must not be negative";
            }
        }
    } else if (input_validate_object(json, "path data",
                                     "acl kind ttl_ms sequence stat", why)) {
        reason = parse_node(node, why);
    }
    buf_append_text(why, reason == NULL ? "" : reason);
}

void export_line_deinit(struct export_line *node)
{
    input_acl_free(cJSON_GetObjectItemCaseSensitive(node->json, "acl"),
                   &node->acl);
    cJSON_Delete(node->json);
    *node = (struct export_line){.nodes = -1, .sequence = -1};
}

int export_line_parse(const char *line, size_t len, struct export_line *node,
                      struct buf *why)
{
    const char *reason = NULL;

    *node = (struct export_line){.nodes = -1, .sequence = -1};
    node->json = input_parse_text(slice_make(line, len), &reason);
    if (node->json != NULL) {
        parse_line_object(node, why);
    } else {
        buf_append_text(why, reason);
    }
    if (why->len > 0) {
        export_line_deinit(node);
        return ERR_MALFORMED;
    }
    return 0;
}
