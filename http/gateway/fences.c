/* Implements /v1/fences, which lists, sets and removes subtree ACLs
 * (fences). */
#include <string.h>

#include "base/mem.h"
#include "client-lib/admin/fence_change.h"
#include "client-lib/admin/password.h"
#include "http/gateway/gateway_internal.h"
#include "http/gateway/input.h"
#include "proto/path.h"

/* Replies with 400 and returns false if the gateway uses a chroot or if
 * problem, an error message about the request's path, is not NULL. */
static bool may_begin(struct call *call, const char *problem)
{
    if (strchr(call->session->ensemble->options.hosts, '/') != NULL) {
        problem = "fences cannot be seen below a chroot";
    }
    if (problem != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS", problem);
    }
    return problem == NULL;
}

/* ---- Listing fences ---- */

/* Replies with the list of fences. reports contains the servers' counts of
 * denied requests, or is NULL if the counts were not requested. */
static void answer_fences(struct call *call, struct reports *reports)
{
    struct json *json = call_begin(call, NULL);

    if (reports != NULL) {
        fence_list_count(call->fences, reports);
        reports_json(reports, json);
    }
    json_open(json, "fences", '[');
    for (size_t i = 0; i < call->fences->count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "path", call->fences->items[i].path);
        listed_fence_json(&call->fences->items[i], reports != NULL, json);
        json_close(json, '}');
    }
    json_close(json, ']');
    call_answer(call, 200);
}

static void on_list(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code != CORRAL_OK) {
        call_fail_as(call, result->code, fence_list_problem(result->code));
    } else if (http_query(call->request, "refused") == NULL) {
        answer_fences(call, NULL);
    } else if (call->fences->count == 0) {
        answer_fences(call, &(struct reports){0});
    } else {
        /* The operator credentials are safe to use here, because only the
         * superuser can have read a fence. */
        api_reports_ask(call, ZK_OP_LOAD, FENCES_QUERY,
                        call->session->ensemble->operator_file != NULL,
                        answer_fences);
    }
}

void api_fences_get(struct call *call)
{
    if (may_begin(call, path_is_valid(slice_from_text(call->path))
                            ? NULL
                            : "not a path")) {
        call->fences = MEM_NEW(struct fence_list);
        call_ask(call, fence_list_read(call->client, call->path, call->fences,
                                       on_list, call));
    }
}

/* ---- Changing fences ---- */

struct fence_call {
    struct call *call;
    struct fence_change change;
    struct arena *arena; /* the arena that holds this struct and the ACL */
};

static void on_changed(void *arg, const struct corral_result *result)
{
    struct fence_call *asked = arg;

    if (result->code == CORRAL_OK) {
        call_answer_nothing(asked->call);
    } else {
        call_fail_as(asked->call, result->code, asked->change.why);
    }
    arena_destroy(asked->arena);
}

static const char *copy_text(struct arena *arena, const char *text)
{
    return (const char *)arena_copy(arena, slice_make(text, strlen(text) + 1))
        .ptr;
}

/* Copies the ACL into the change and hashes its passwords. Returns NULL on
 * success, or a static error message. */
static const char *take_acl(struct fence_call *asked,
                            const struct corral_acl_list *acl)
{
    struct corral_acl *items =
        ARENA_NEW(asked->arena, struct corral_acl, acl->count);
    const char *problem = NULL;

    for (size_t i = 0; i < acl->count && problem == NULL; i++) {
        struct buf id = {0};

        problem = password_hash(&acl->items[i], &id);
        items[i] = (struct corral_acl){
            .perms = acl->items[i].perms,
            .scheme = copy_text(asked->arena, acl->items[i].scheme),
            .id = copy_text(asked->arena, buf_text(&id))};
        buf_finish(&id);
    }
    asked->change.acl = (struct corral_acl_list){items, acl->count};
    return problem;
}

static void change(struct call *call, enum fence_action action,
                   const struct corral_acl_list *acl)
{
    struct fence_call *asked;
    struct arena *arena;
    int code;

    if (!may_begin(call, fence_path_problem(call->path))) {
        return;
    }
    arena = arena_create(1024);
    asked = ARENA_NEW(arena, struct fence_call, 1);
    *asked =
        (struct fence_call){.call = call,
                            .change = {.action = action, .path = call->path},
                            .arena = arena};
    asked->change.why = acl == NULL ? NULL : take_acl(asked, acl);
    code = asked->change.why != NULL
               ? CORRAL_INVALID_ACL
               : fence_change(call->client, &asked->change, on_changed, asked);
    if (code != CORRAL_OK) {
        on_changed(asked, &(struct corral_result){.code = code});
    }
}

static bool is_of_trial(const struct call *call)
{
    return http_query(call->request, "trial") != NULL;
}

void api_fences_put(struct call *call)
{
    cJSON *json = input_parse(call);
    struct corral_acl_list acl;
    struct buf why = {0};

    if (json == NULL) {
        return;
    }
    if (input_acl(json, &acl, &why)) {
        change(call, is_of_trial(call) ? FENCE_TRY : FENCE_SET, &acl);
        input_acl_free(json, &acl);
    } else {
        call_refuse_input(call, "INVALID_ACL", &why);
    }
    cJSON_Delete(json);
}

void api_fences_post(struct call *call)
{
    change(call, FENCE_ENFORCE, NULL);
}

void api_fences_delete(struct call *call)
{
    change(call, is_of_trial(call) ? FENCE_REMOVE_TRIAL : FENCE_REMOVE, NULL);
}
