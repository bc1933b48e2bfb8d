/* Implements /v1/fences, which lists, sets and removes subtree ACLs
 * (fences). */
#include <string.h>

#include "admin/fence_change.h"
#include "admin/import/input.h"
#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "client-lib/caller.h"
#include "http/gateway/gateway_internal.h"
#include "proto/path.h"

/* Replies with 400 and returns false if the gateway uses a chroot or if
 * problem, an error message about the request's path, is not NULL. */
static bool validate_fence_request(struct call *call, const char *problem)
{
    if (strchr(call->session->ensemble->options.hosts, '/') != NULL) {
        problem = "subtree ACLs (fences) are not available because corral web "
                  "was started with a chroot in its server list";
    }
    if (problem != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS", problem);
    }
    return problem == NULL;
}

/* ---- Listing fences ---- */

/* Replies with the list of fences. reports contains the servers' counts of
 * denied requests, or is NULL if the counts were not requested. */
static void reply_with_fences(struct call *call, struct reports *reports)
{
    struct json *json = call_begin_reply(call, NULL);

    if (reports != NULL) {
        fence_list_add_denials(call->fences, reports);
        reports_write_json(reports, json);
    }
    json_open(json, "fences", '[');
    for (size_t i = 0; i < call->fences->count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "path", call->fences->items[i].path);
        listed_fence_write_json(&call->fences->items[i], reports != NULL, json);
        json_close(json, '}');
    }
    json_close(json, ']');
    call_reply(call, 200);
}

static void on_fence_list(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code != CORRAL_OK) {
        call_fail_with_message(call, result->code,
                               fence_list_explain_error(result->code));
    } else if (http_query(call->request, "refused") == NULL) {
        reply_with_fences(call, NULL);
    } else if (call->fences->count == 0) {
        reply_with_fences(call, &(struct reports){0});
    } else {
        /* Query the other servers with the operator credentials. This grants no
         * extra privileges, because the caller has just read a subtree ACL,
         * which only the superuser can do. */
        api_reports_collect(call, ZK_OP_LOAD, FENCES_QUERY,
                            call->session->ensemble->operator_file != NULL,
                            reply_with_fences);
    }
}

void api_fences_get(struct call *call)
{
    if (validate_fence_request(call, path_is_valid(slice_from_text(call->path))
                                         ? NULL
                                         : "invalid path")) {
        call->fences = MEM_NEW(struct fence_list);
        call_fail_on_error(call,
                           fence_list_read(call->client, call->path,
                                           call->fences, on_fence_list, call));
    }
}

/* ---- Fences of an export ---- */

struct export_call {
    struct call *call;
    call_fn *next;
};

static void on_export_fences(void *arg, const struct corral_result *result)
{
    struct export_call pending = *(struct export_call *)arg;
    struct call *call = pending.call;
    int code = result->code;

    mem_free(arg);
    /* With a chroot, CORRAL_OK means that inaccessible fences exist. */
    if (code == CORRAL_NO_AUTH || code == CORRAL_UNIMPLEMENTED ||
        (code == CORRAL_OK && client_has_chroot(call->client))) {
        http_add_header(call->request, "Corral-Fences", "omitted");
        call->hides_fences = code != CORRAL_UNIMPLEMENTED;
        fence_list_deinit(call->fences);
    } else if (code != CORRAL_OK && code != CORRAL_NO_NODE) {
        call_fail(call, code, call->path);
        return;
    }
    pending.next(call);
}

void api_fences_read_for_export(struct call *call, call_fn *next)
{
    struct export_call *pending = MEM_NEW(struct export_call);
    int code;

    *pending = (struct export_call){call, next};
    call->fences = MEM_NEW(struct fence_list);
    code = client_has_chroot(call->client)
               ? fence_list_probe(call->client, on_export_fences, pending)
               : fence_list_read(call->client, call->path, call->fences,
                                 on_export_fences, pending);
    if (code != CORRAL_OK) {
        on_export_fences(pending, &(struct corral_result){.code = code});
    }
}

/* ---- Changing fences ---- */

struct fence_call {
    struct call *call;
    struct fence_change change;
    struct arena *arena; /* the arena that holds this struct and the ACL */
};

static void on_fence_changed(void *arg, const struct corral_result *result)
{
    struct fence_call *fence_call = arg;

    if (result->code == CORRAL_OK) {
        call_reply_no_content(fence_call->call);
    } else {
        call_fail_with_message(fence_call->call, result->code,
                               fence_call->change.why);
    }
    arena_destroy(fence_call->arena);
}

/* Copies the ACL into the change and hashes its passwords. Returns NULL on
 * success, or a static error message. */
static const char *copy_hashed_acl(struct fence_call *fence_call,
                                   const struct corral_acl_list *acl)
{
    for (size_t i = 0; i < acl->count; i++) {
        const char *problem = acl_check_subject(&acl->items[i]);

        if (problem != NULL) {
            return problem;
        }
    }
    fence_call->change.acl = *acl;
    return api_acl_hash(fence_call->call, fence_call->arena, SERVER_CORRAL,
                        &fence_call->change.acl);
}

static void start_fence_change(struct call *call, enum fence_action action,
                               const struct corral_acl_list *acl)
{
    struct fence_call *fence_call;
    struct arena *arena;
    int code;

    if (!validate_fence_request(call, fence_validate_path(call->path))) {
        return;
    }
    arena = arena_create(1024);
    fence_call = ARENA_NEW(arena, struct fence_call, 1);
    *fence_call =
        (struct fence_call){.call = call,
                            .change = {.action = action, .path = call->path},
                            .arena = arena};
    fence_call->change.why =
        acl == NULL ? NULL : copy_hashed_acl(fence_call, acl);
    code = fence_call->change.why != NULL
               ? CORRAL_INVALID_ACL
               : fence_change(call->client, &fence_call->change,
                              on_fence_changed, fence_call);
    if (code != CORRAL_OK) {
        on_fence_changed(fence_call, &(struct corral_result){.code = code});
    }
}

static bool is_dry_run_request(const struct call *call)
{
    return http_query(call->request, "trial") != NULL;
}

void api_fences_put(struct call *call)
{
    cJSON *json = call_parse_body(call);
    struct corral_acl_list acl;
    struct buf why = {0};

    if (json == NULL) {
        return;
    }
    if (input_parse_acl(json, &acl, &why)) {
        start_fence_change(
            call, is_dry_run_request(call) ? FENCE_TRY : FENCE_SET, &acl);
        input_acl_free(json, &acl);
    } else {
        call_refuse_input(call, "INVALID_ACL", &why);
    }
    cJSON_Delete(json);
}

void api_fences_post(struct call *call)
{
    start_fence_change(call, FENCE_ENFORCE, NULL);
}

void api_fences_delete(struct call *call)
{
    start_fence_change(
        call, is_dry_run_request(call) ? FENCE_REMOVE_TRIAL : FENCE_REMOVE,
        NULL);
}
