/* Implements /v1/node, which reads, creates, updates and deletes a single
 * znode, and /v1/sync. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "http/gateway/gateway_internal.h"

/* ---- Read ---- */

static void on_node_read(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct http_request *request = call->request;
    const struct slice data = slice_make(result->data, result->data_len);
    struct json *json;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (!call_check_read_conditions(call, ETAG_OF_DATA, result->stat)) {
        return;
    }
    call_add_etag(call, ETAG_OF_DATA, result->stat);
    if (http_query(request, "raw") != NULL) {
        call_reply_raw(call, data);
        return;
    }
    json = call_begin_reply(call, call->path);
    if (http_query(request, "nodata") == NULL) {
        if (result->data != NULL && http_query(request, "base64") != NULL) {
            json_base64(json, "data", data);
        } else {
            json_bytes(json, "data", data);
        }
    }
    json_stat(json, result->stat);
    call_reply(call, 200);
}

void api_node_get(struct call *call)
{
    /* Use exists if the data is not needed, because it does not require read
     * permission. */
    call_fail_on_error(
        call,
        http_query(call->request, "nodata") != NULL ||
                http_method(call->request) == HTTP_HEAD
            ? corral_exists(call->client, call->path, NULL, on_node_read, call)
            : corral_get(call->client, call->path, NULL, on_node_read, call));
}

/* ---- Create ---- */

/* Parses the create mode and TTL from the query parameters. If they are
 * invalid, replies with 400 and returns false. */
static bool parse_create_mode(struct call *call,
                              struct corral_create_options *options)
{
    struct http_request *request = call->request;
    bool sequential = http_query(request, "sequential") != NULL;
    bool ephemeral = http_query(request, "ephemeral") != NULL;
    bool container = http_query(request, "container") != NULL;
    bool ttl = http_query(request, "ttl") != NULL;

    if (ephemeral + container + ttl > 1 || (container && sequential)) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "conflicting parameters: ephemeral, container and ttl are "
                    "mutually exclusive, and a container cannot be sequential");
        return false;
    }
    if (ephemeral &&
        !call_require_dedicated_session(call, "creating an ephemeral znode")) {
        return false;
    }
    options->kind =
        ephemeral ? sequential ? CORRAL_EPHEMERAL_SEQUENTIAL : CORRAL_EPHEMERAL
        : ttl     ? sequential ? CORRAL_TTL_SEQUENTIAL : CORRAL_TTL
        : container  ? CORRAL_CONTAINER
        : sequential ? CORRAL_PERSISTENT_SEQUENTIAL
                     : CORRAL_PERSISTENT;
    return call_parse_number(call, "ttl", 1, INT64_MAX >> 24, &options->ttl_ms);
}

static void on_created(void *arg, const struct corral_result *result);

static void create_node(struct call *call)
{
    const char *acl = http_query(call->request, "acl");
    struct slice data = http_body(call->request);
    struct corral_create_options options = {0};

    if (!parse_create_mode(call, &options)) {
        return;
    }
    options.acl = acl_by_name(acl == NULL ? "open" : acl);
    if (options.acl == NULL) {
        call_refuse(
            call, 400, "BAD_ARGUMENTS",
            "invalid value for parameter acl: expected open, read or creator");
        return;
    }
    call_fail_on_error(
        call, corral_create(call->client, call->path,
                            data.ptr == NULL ? "" : (const char *)data.ptr,
                            data.len, &options, on_created, call));
}

static void on_parents_created(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    call->has_parents = true;
    if (call_check_write_result(call, result->code)) {
        create_node(call);
    }
}

static void make_parents(struct call *call)
{
    char *parent = mem_copy_text(call->path);

    *strrchr(parent, '/') = '\0';
    call_fail_on_error(call, corral_make_path(call->client,
                                              *parent == '\0' ? "/" : parent,
                                              on_parents_created, call));
    mem_free(parent);
}

static void on_created(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code == CORRAL_NO_NODE && !call->has_parents &&
        http_query(call->request, "parents") != NULL) {
        make_parents(call);
        return;
    }
    if (result->code == CORRAL_NODE_EXISTS &&
        http_header(call->request, "If-None-Match") != NULL) {
        call_refuse(
            call, 412, "NODE_EXISTS",
            "If-None-Match precondition failed: the znode already exists");
        return;
    }
    if (call_check_write_result(call, result->code)) {
        call_reply_stat(call, 201, result->path, result->stat);
    }
}

void api_node_create(struct call *call)
{
    if (call_check_create_conditions(call)) {
        create_node(call);
    }
}

/* ---- Update and delete ---- */

static void on_data_set(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (call_check_write_result(call, result->code)) {
        call_add_etag(call, ETAG_OF_DATA, result->stat);
        call_reply_stat(call, 200, call->path, result->stat);
    }
}

static void set_node_data(struct call *call, int32_t version)
{
    struct slice data = http_body(call->request);

    call_fail_on_error(
        call, corral_set(call->client, call->path,
                         data.ptr == NULL ? "" : (const char *)data.ptr,
                         data.len, version, on_data_set, call));
}

void api_node_set(struct call *call)
{
    if (http_header(call->request, "Content-Range") != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "the Content-Range header is not supported; send the "
                    "complete data");
    } else {
        call_conditional_write(call, ETAG_OF_DATA, set_node_data);
    }
}

static void delete_node(struct call *call, int32_t version)
{
    call_fail_on_error(call, corral_delete(call->client, call->path, version,
                                           call_on_done, call));
}

void api_node_delete(struct call *call)
{
    call_conditional_write(call, ETAG_OF_DATA, delete_node);
}

void api_sync_post(struct call *call)
{
    call_fail_on_error(
        call, corral_sync(call->client, call->path, call_on_done, call));
}
