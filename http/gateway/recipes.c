/* Implements GET /v1/recipe and GET /v1/lock, which report who uses a recipe,
 * and POST /v1/requeue. */
#include "admin/recipe.h"
#include "admin/requeue.h"
#include "client-lib/report.h"
#include "http/gateway/gateway_internal.h"

/* sessions is NULL if session details are unavailable. */
static void reply_with_report(struct call *call,
                              const struct session_list *sessions)
{
    const struct recipe_report *report = call->recipe;
    struct json *json = call_begin_reply(call, call->path);

    if (!call->only_contenders) {
        recipe_report_write_json(report, sessions, json);
        call_reply(call, 200);
        return;
    }
    json_open(json, "line", '[');
    for (size_t i = 0; i < report->contenders_count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "name", report->participants[i].name);
        participant_write_json(&report->participants[i], sessions, json);
        json_close(json, '}');
    }
    json_close(json, ']');
    call_reply(call, 200);
}

static void on_session_reports(struct call *call, struct reports *reports)
{
    struct session_list list;

    session_list_from_reports(reports, &list);
    reply_with_report(call, &list);
    session_list_deinit(&list);
}

/* Handles the local session report, which succeeds only for an administrator.
 * Only then are the sessions of all servers collected. */
static void on_admin_check(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code == CORRAL_OK) {
        api_reports_collect(call, ZK_OP_SESSIONS, NULL,
                            call->session->ensemble->operator_file != NULL,
                            on_session_reports);
    } else {
        reply_with_report(call, NULL);
    }
}

static void on_report(void *arg, int code, struct recipe_report *report)
{
    struct call *call = arg;

    if (!call_check_result(call, code)) {
        return;
    }
    call->recipe = report;
    if (http_query(call->request, "addresses") == NULL ||
        report->participants_count == 0) {
        reply_with_report(call, NULL);
        return;
    }
    call_fail_on_error(call, client_report(call->client, ZK_OP_SESSIONS, NULL,
                                           on_admin_check, call));
}

void api_recipe_get(struct call *call)
{
    call_fail_on_error(
        call, recipe_inspect(call->client, call->path, on_report, call));
}

void api_lock_get(struct call *call)
{
    call->only_contenders = true;
    api_recipe_get(call);
}

static void on_requeued(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (call_check_result(call, result->code)) {
        (void)call_begin_reply(call, result->path);
        call_reply(call, 200);
    }
}

void api_requeue_post(struct call *call)
{
    const char *name = http_query(call->request, "item");

    if (name == NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "missing parameter: item (the name of the failed item)");
        return;
    }
    call_fail_on_error(
        call, requeue_item(call->client, call->path, name, on_requeued, call));
}
