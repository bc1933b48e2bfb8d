/* Implements /v1/sessions, which lists the sessions on all servers and
 * terminates a session. */
#include "admin/session_list.h"
#include "http/gateway/gateway_internal.h"

static void fail_sessions_call(struct call *call, int code)
{
    if (code == CORRAL_NO_AUTH) {
        call_fail_with_message(
            call, code,
            "only administrators can list or close sessions: use the "
            "credentials in dataDir/operator.auth on the server, or add your "
            "identity to the administrators key in zoo.cfg");
    } else {
        call_fail(call, code, NULL);
    }
}

static void reply_with_sessions(struct call *call, struct reports *reports)
{
    int code = reports_overall_code(reports);
    struct session_list list;
    struct json *json;

    if (code != CORRAL_OK) {
        fail_sessions_call(call, code);
        return;
    }
    session_list_from_reports(reports, &list);
    json = call_begin_reply(call, NULL);
    reports_write_json(&list.reports, json);
    json_open(json, "sessions", '[');
    for (size_t i = 0; i < list.count; i++) {
        listed_session_write_json(&list.items[i], json);
    }
    json_close(json, ']');
    session_list_deinit(&list);
    call_reply(call, 200);
}

static void on_admin_check(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        api_reports_collect(arg, ZK_OP_SESSIONS, NULL, true,
                            reply_with_sessions);
    } else {
        fail_sessions_call(arg, result->code);
    }
}

void api_sessions_get(struct call *call)
{
    int code;

    if (call->session->ensemble->operator_file == NULL) {
        api_reports_collect(call, ZK_OP_SESSIONS, NULL, false,
                            reply_with_sessions);
        return;
    }
    /* Check the caller's permissions on this server first, because the other
     * servers see the gateway's address instead of the caller's. */
    code =
        client_report(call->client, ZK_OP_SESSIONS, NULL, on_admin_check, call);
    if (code != CORRAL_OK) {
        call_fail(call, code, NULL);
    }
}

static void on_session_terminated(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        call_reply_no_content(arg);
    } else {
        fail_sessions_call(arg, result->code);
    }
}

void api_sessions_delete(struct call *call)
{
    int64_t id;
    int code;

    if (!session_id_parse(call->path + 1, &id)) {
        call_refuse(
            call, 400, "BAD_ARGUMENTS",
            "invalid session ID: expected a hexadecimal number (0x...)");
        return;
    }
    code = client_end_session(call->client, id, on_session_terminated, call);
    if (code != CORRAL_OK) {
        call_fail(call, code, NULL);
    }
}
