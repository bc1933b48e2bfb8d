/* Parses the requests POST /v1/import and POST /v1/copy. */
#include <stdlib.h>
#include <string.h>

#include "admin/import/input.h"
#include "base/array_size.h"
#include "base/mem.h"
#include "http/gateway/transfer.h"
#include "proto/path.h"

static bool has_parameter(const struct call *call, const char *name)
{
    return http_query(call->request, name) != NULL;
}

/* Appends a message to why if the parameter is present but is not a path. */
static void check_path_parameter(const struct call *call, const char *name,
                                 struct buf *why)
{
    const char *path = http_query(call->request, name);

    if (why->len == 0 && path != NULL &&
        !path_is_valid(slice_from_text(path))) {
        buf_printf(why, "invalid znode path in the parameter %s: %.512s", name,
                   path);
    }
}

void api_import_post(struct call *call)
{
    static const char *const conflicts[][2] = {{"to", "under"},
                                               {"skip-existing", "overwrite"},
                                               {"keep-numbers", "renumber"}};
    bool is_under = has_parameter(call, "under");
    const char *to = http_query(call->request, is_under ? "under" : "to");
    struct transfer *transfer;
    struct buf why = {0};

    for (size_t i = 0; i < ARRAY_SIZE(conflicts) && why.len == 0; i++) {
        if (has_parameter(call, conflicts[i][0]) &&
            has_parameter(call, conflicts[i][1])) {
            buf_printf(&why, "the parameters %s and %s cannot be combined",
                       conflicts[i][0], conflicts[i][1]);
        }
    }
    check_path_parameter(call, is_under ? "under" : "to", &why);
    if (why.len > 0) {
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
        return;
    }
    transfer = MEM_NEW(struct transfer);
    transfer->to = to == NULL ? NULL : mem_copy_text(to);
    transfer->file = http_take_body(call->request);
    transfer->import = (struct import_options){
        .to = is_under ? NULL : transfer->to,
        .under = is_under ? transfer->to : NULL,
        .skip = has_parameter(call, "skip-existing"),
        .overwrite = has_parameter(call, "overwrite"),
        .no_acl = has_parameter(call, "no-acl"),
        .no_fences = has_parameter(call, "no-subtree-acls"),
        .renumber = has_parameter(call, "renumber"),
        .keep_numbers = has_parameter(call, "keep-numbers")};
    transfer_start(call, transfer);
}

static bool is_znode_name(const cJSON *item)
{
    char *path;
    bool valid;

    if (!cJSON_IsString(item) || item->valuestring[0] == '\0' ||
        strchr(item->valuestring, '/') != NULL) {
        return false;
    }
    path = text_printf("/%s", item->valuestring);
    valid = path_is_valid(slice_from_text(path));
    mem_free(path);
    return valid;
}

/* Returns the array "children" of the body, or NULL if there is none. Appends a
 * message to why if the body is invalid. */
static const cJSON *find_children(cJSON *body, struct buf *why)
{
    const cJSON *children, *item;
    bool valid;

    if (body == NULL || why->len > 0 ||
        !input_validate_object(body, "", "children", why)) {
        return NULL;
    }
    children = json_get(body, "children");
    valid = children == NULL ||
            (cJSON_IsArray(children) && children->child != NULL);
    cJSON_ArrayForEach(item, children)
    {
        valid = valid && is_znode_name(item);
    }
    if (!valid) {
        buf_append_text(
            why, "\"children\" must be a non-empty array of znode names");
    }
    return children;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Stores the names in the transfer, sorted and without duplicates. */
static void copy_names(struct transfer *transfer, const cJSON *children)
{
    char **names = MEM_ARRAY(char *, (size_t)cJSON_GetArraySize(children) + 1);
    size_t count = 0, kept = 0;
    const cJSON *item;

    cJSON_ArrayForEach(item, children)
    {
        names[count++] = item->valuestring;
    }
    qsort((void *)names, count, sizeof(*names), compare_names);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || strcmp(names[kept - 1], names[i]) != 0) {
            names[kept++] = mem_copy_text(names[i]);
        }
    }
    transfer->names = names;
    transfer->copy.names = names;
    transfer->copy.names_count = kept;
}

void api_copy_post(struct call *call)
{
    bool has_body = slice_trim(http_body(call->request)).len > 0;
    cJSON *body = has_body ? call_parse_body(call) : NULL;
    const cJSON *children;
    struct buf why = {0};

    if (has_body && body == NULL) {
        return;
    }
    if (!path_is_valid(slice_from_text(call->path))) {
        buf_printf(&why, "invalid znode path: %.512s", call->path);
    } else if (!has_parameter(call, "to")) {
        buf_append_text(&why, "missing required parameter: to");
    }
    check_path_parameter(call, "to", &why);
    children = find_children(body, &why);
    if (why.len > 0) {
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
    } else {
        struct transfer *transfer = MEM_NEW(struct transfer);

        transfer->copy.from = transfer->from = mem_copy_text(call->path);
        transfer->copy.to = transfer->to =
            mem_copy_text(http_query(call->request, "to"));
        transfer->copy.move = has_parameter(call, "move");
        copy_names(transfer, children);
        transfer_start(call, transfer);
    }
    cJSON_Delete(body);
}
