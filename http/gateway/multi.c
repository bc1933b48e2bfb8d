/* Implements POST /v1/multi, which executes several writes atomically or
 * several reads in one request. */
#include <stdlib.h>
#include <string.h>

#include "admin/import/input.h"
#include "base/array_size.h"
#include "base/mem.h"
#include "base/text.h"
#include "http/gateway/gateway_internal.h"
#include "proto/client.h"

/* The operations to pass to corral_multi(). Their strings and data point into
 * the parsed JSON, and their hashed ACLs into the arena. */
struct ops {
    struct corral_op *items;
    struct corral_acl_list *acls;
    const cJSON **acl_json;
    size_t count;
    struct arena *arena;
    enum server_kind server;
    bool ambiguous; /* The hashes depend on the kind of the server. */
};

/* The required and the optional keys of each operation type. */
static const struct op_syntax {
    const char *name;
    enum corral_op_type type;
    const char *needs, *may;
} types[] = {
    {"create", CORRAL_OP_CREATE, "op path", "data kind ttl_ms sequential acl"},
    {"delete", CORRAL_OP_DELETE, "op path", "version"},
    {"set", CORRAL_OP_SET, "op path data", "version"},
    {"check", CORRAL_OP_CHECK, "op path", "version"},
    {"get", CORRAL_OP_GET, "op path", ""},
    {"children", CORRAL_OP_CHILDREN, "op path", ""},
};

/* Returns the operation type that the "op" field names. If it is unknown,
 * appends a message to why and returns NULL. */
static const struct op_syntax *find_op_type(const cJSON *json, struct buf *why)
{
    const char *name =
        cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(json, "op"));

    for (size_t i = 0; name != NULL && i < ARRAY_SIZE(types); i++) {
        if (strcmp(types[i].name, name) == 0) {
            return &types[i];
        }
    }
    buf_append_text(
        why, "\"op\" must be create, delete, set, check, get or children");
    return NULL;
}

/* Parses the create mode and TTL of a create operation. Returns NULL on
 * success, or an error message. */
static const char *parse_create_mode(const struct call *call, const cJSON *json,
                                     struct corral_op *op)
{
    static const struct {
        const char *name;
        enum corral_kind kind, sequential;
    } kinds[] = {
        {"persistent", CORRAL_PERSISTENT, CORRAL_PERSISTENT_SEQUENTIAL},
        {"ephemeral", CORRAL_EPHEMERAL, CORRAL_EPHEMERAL_SEQUENTIAL},
        {"ttl", CORRAL_TTL, CORRAL_TTL_SEQUENTIAL},
        {"container", CORRAL_CONTAINER, CORRAL_CONTAINER},
    };
    const char *name = input_text(json, "kind");
    bool sequential = input_bool(json, "sequential");
    size_t i = 0;

    name = name == NULL ? "persistent" : name;
    while (i < ARRAY_SIZE(kinds) && strcmp(kinds[i].name, name) != 0) {
        i++;
    }
    if (i == ARRAY_SIZE(kinds)) {
        return "\"kind\" must be persistent, ephemeral, container or ttl";
    }
    if (kinds[i].kind == CORRAL_CONTAINER && sequential) {
        return "a container znode cannot be sequential";
    }
    if (kinds[i].kind == CORRAL_EPHEMERAL && call->session->token[0] == '\0') {
        return "creating an ephemeral znode requires a dedicated session; "
               "create one with POST /v1/session and send its token in the "
               "Corral-Session header";
    }
    op->create.kind = sequential ? kinds[i].sequential : kinds[i].kind;
    op->create.ttl_ms = input_number(json, "ttl_ms", 0);
    return (kinds[i].kind == CORRAL_TTL) == (op->create.ttl_ms > 0)
               ? NULL
               : "\"ttl_ms\" must be positive if \"kind\" is \"ttl\", and "
                 "omitted otherwise";
}

/* Gives a create operation a copy of acl whose passwords are hashed. Returns
 * NULL on success, or an error message. */
static const char *set_hashed_acl(const struct call *call, struct ops *ops,
                                  const struct corral_acl_list *acl,
                                  struct corral_op *op)
{
    struct corral_acl_list *hashed =
        ARENA_NEW(ops->arena, struct corral_acl_list, 1);

    *hashed = *acl;
    op->create.acl = hashed;
    ops->ambiguous = ops->ambiguous || api_acl_is_ambiguous(acl);
    return api_acl_hash(call, ops->arena, ops->server, hashed);
}

/* Parses one operation into the next slot of ops. On failure, appends a message
 * to why and returns false. */
static bool parse_op(const struct call *call, cJSON *json, struct ops *ops,
                     struct buf *why)
{
    size_t i = ops->count;
    struct corral_op *op = &ops->items[i];
    const struct op_syntax *type = find_op_type(json, why);
    struct slice data;
    cJSON *acl;
    const char *wrong = NULL;

    if (type == NULL ||
        !input_validate_object(json, type->needs, type->may, why)) {
        return false;
    }
    data = input_bytes(json, "data");
    op->type = type->type;
    op->path = input_text(json, "path");
    op->version = (int32_t)input_number(json, "version", -1);
    op->data = data.ptr;
    op->len = data.len;
    acl = cJSON_GetObjectItemCaseSensitive(json, "acl");
    if (acl != NULL) {
        if (!input_parse_acl(acl, &ops->acls[i], why)) {
            return false;
        }
        ops->acl_json[i] = acl;
        wrong = set_hashed_acl(call, ops, &ops->acls[i], op);
    }
    if (op->type == CORRAL_OP_SET && data.ptr == NULL) {
        wrong = "\"data\" must be a string; use \"\" to set empty data";
    } else if (op->type == CORRAL_OP_CREATE && wrong == NULL) {
        wrong = parse_create_mode(call, json, op);
        if (cJSON_GetObjectItemCaseSensitive(json, "data") == NULL &&
            data.ptr == NULL) {
            /* A missing "data" key means empty data. Only an explicit null
             * creates a znode with null data. */
            op->data = "";
        }
    }
    buf_append_text(why, wrong == NULL ? "" : wrong);
    return wrong == NULL;
}

static void ops_deinit(struct ops *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ops->acl_json[i] != NULL) {
            input_acl_free(ops->acl_json[i], &ops->acls[i]);
        }
    }
    mem_free(ops->items);
    mem_free(ops->acls);
    mem_free(ops->acl_json);
    arena_destroy(ops->arena);
}

/* ---- Response ---- */

/* The details of one operation that the HTTP reply needs but the result of a
 * multi does not include. */
struct part {
    struct pending *pending;
    enum corral_op_type type;
    char *path;
    bool has_stat;
    struct corral_stat stat; /* the parent's stat, for CORRAL_OP_CHILDREN */
};

/* Tracks the requests of one HTTP call. The struct is freed after the last
 * reply. */
struct pending {
    struct call *call;
    struct part *parts;
    size_t count;
    size_t outstanding; /* requests without a reply */
};

static void release_pending_multi(struct pending *pending)
{
    if (--pending->outstanding > 0) {
        return;
    }
    for (size_t i = 0; i < pending->count; i++) {
        mem_free(pending->parts[i].path);
    }
    mem_free(pending->parts);
    mem_free(pending);
}

/* Writes the fields that GET /v1/children returns for a complete list. */
static void write_children(struct json *json, const struct part *part,
                           const struct corral_result *result)
{
    const char **names = MEM_ARRAY(const char *, result->names_count + 1);

    for (size_t i = 0; i < result->names_count; i++) {
        names[i] = result->names[i];
    }
    qsort(names, result->names_count, sizeof(*names), text_compare_elements);
    json_open(json, "children", '[');
    for (size_t i = 0; i < result->names_count; i++) {
        json_text(json, NULL, names[i]);
    }
    json_close(json, ']');
    json_int(json, "left", 0);
    json_stat(json, part->has_stat ? &part->stat : NULL);
    mem_free(names);
}

/* Writes the fields that the API returns for the same operation outside a
 * multi. Delete and check operations have no fields. */
static void write_op_result(struct json *json, const struct part *part,
                            const struct corral_result *result)
{
    if (part->type == CORRAL_OP_DELETE || part->type == CORRAL_OP_CHECK) {
        return;
    }
    json_text(json, "path", result->path != NULL ? result->path : part->path);
    if (part->type == CORRAL_OP_CHILDREN) {
        write_children(json, part, result);
        return;
    }
    if (part->type == CORRAL_OP_GET) {
        json_bytes(json, "data", slice_make(result->data, result->data_len));
    }
    json_stat(json, result->stat);
}

static void reply_with_results(const struct pending *pending,
                               const struct corral_result *result)
{
    struct call *call = pending->call;
    struct json *json = call_begin_reply(call, NULL);

    if (result->code != CORRAL_OK) {
        json_error(json, result->code, NULL);
    }
    json_open(json, "results", '[');
    for (size_t i = 0; i < result->parts_count && i < pending->count; i++) {
        const struct corral_result *one = &result->parts[i];

        json_open(json, NULL, '{');
        if (one->code != CORRAL_OK) {
            json_error(json, one->code, pending->parts[i].path);
        } else if (result->code == CORRAL_OK) {
            /* A successful operation of a failed multi was rolled back, so
             * report its fields only if the multi succeeded. */
            write_op_result(json, &pending->parts[i], one);
        }
        json_close(json, '}');
    }
    json_close(json, ']');
    call_reply(call, http_status_for_code(result->code));
}

static void on_multi_reply(void *arg, const struct corral_result *result)
{
    struct pending *pending = arg;

    if (result->code != CORRAL_OK && result->parts_count == 0) {
        call_fail(pending->call, result->code, NULL);
    } else {
        reply_with_results(pending, result);
    }
    release_pending_multi(pending);
}

static void on_parent_stat(void *arg, const struct corral_result *result)
{
    struct part *part = arg;

    if (result->code == CORRAL_OK) {
        part->stat = *result->stat;
        part->has_stat = true;
    }
    release_pending_multi(part->pending);
}

/* Sends the multi. A multi returns the children of a znode without the znode's
 * stat, so each stat is requested separately first. Those replies arrive before
 * the reply to the multi. */
static void send_ops(struct call *call, const struct ops *ops)
{
    struct pending *pending = MEM_NEW(struct pending);
    int code;

    *pending = (struct pending){.call = call,
                                .parts = MEM_ARRAY(struct part, ops->count),
                                .count = ops->count,
                                .outstanding = 1};
    for (size_t i = 0; i < ops->count; i++) {
        struct part *part = &pending->parts[i];

        part->pending = pending;
        part->type = ops->items[i].type;
        part->path = mem_copy_text(ops->items[i].path);
        if (part->type == CORRAL_OP_CHILDREN &&
            corral_exists(call->client, part->path, NULL, on_parent_stat,
                          part) == CORRAL_OK) {
            pending->outstanding++;
        }
    }
    code = corral_multi(call->client, ops->items, ops->count, on_multi_reply,
                        pending);
    if (code != CORRAL_OK) {
        call_fail(call, code, NULL);
        release_pending_multi(pending);
    }
}

static void on_server_identified(void *arg, const struct corral_result *result);

/* Parses and sends the operations. If an ACL is ambiguous and the server is
 * unknown, identifies the server and then starts again. */
static void run_multi(struct call *call, enum server_kind server)
{
    cJSON *json = call_parse_body(call);
    int count = cJSON_GetArraySize(json);
    struct ops ops = {.server = server};
    struct buf why = {0};
    cJSON *item;

    if (json == NULL) {
        return;
    }
    if (!cJSON_IsArray(json) || count == 0 ||
        count > ZK_MULTI_WRITE_PARTS_MAX) {
        cJSON_Delete(json);
        call_refuse(
            call, 400, "BAD_ARGUMENTS",
            "the request body must be a JSON array of 1 to 262,144 operations");
        return;
    }
    ops.items = MEM_ARRAY(struct corral_op, (size_t)count);
    ops.acls = MEM_ARRAY(struct corral_acl_list, (size_t)count);
    ops.acl_json = MEM_ARRAY(const cJSON *, (size_t)count);
    ops.arena = arena_create(1024);
    cJSON_ArrayForEach(item, json)
    {
        if (!parse_op(call, item, &ops, &why)) {
            break;
        }
        ops.count++;
    }
    if (item == NULL && ops.ambiguous && server == SERVER_UNKNOWN) {
        call_fail_on_error(call, client_identify_server(
                                     call->client, on_server_identified, call));
    } else if (item == NULL) {
        send_ops(call, &ops);
    } else {
        buf_printf(&why, " (operation %zu)", ops.count + 1);
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
    }
    ops_deinit(&ops, (size_t)count);
    cJSON_Delete(json);
}

static void on_server_identified(void *arg, const struct corral_result *result)
{
    if (call_check_result(arg, result->code)) {
        run_multi(arg, (enum server_kind)result->number);
    }
}

void api_multi_post(struct call *call)
{
    run_multi(call, SERVER_UNKNOWN);
}
