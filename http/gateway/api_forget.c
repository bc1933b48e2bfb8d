/* Implements POST /v1/forget, which redacts old values from the history of all
 * servers. */
#include "http/gateway/history_calls.h"

#define DENIED                                                               \
    "a redaction requires an administrator who also has READ permission in " \
    "any subtree ACL on the path, or in every subtree ACL if the redaction " \
    "is recursive"

static void reply_with_redaction_result(struct call *call,
                                        struct reports *reports)
{
    int code = reports_overall_code(reports);
    bool whole = reports_are_complete(reports);
    bool succeeded = whole && redaction_is_replicated(reports);
    struct json *json;

    if (code == CORRAL_NO_AUTH) {
        call_fail_with_message(call, code, DENIED);
        return;
    }
    if (code != CORRAL_OK) {
        call_fail(call, code, call->path);
        return;
    }
    json = call_begin_reply(call, call->path);
    redaction_write_json(reports, json);
    if (!succeeded) {
        json_text(json, "error", "INCOMPLETE");
        json_text(
            json, "message",
            whole
                ? FORGET_NOT_REPLICATED
                : "the redaction is incomplete on at least one server; repeat "
                  "the request");
    }
    call_reply(call, succeeded ? 200 : 503);
}

static void redact_on_all_servers(struct call *call)
{
    api_reports_forget(
        call,
        &(struct forget_request){call->path, call_recursion_depth(call) != 0},
        reply_with_redaction_result);
}

static void on_permission_checked(void *arg, const struct corral_page *page)
{
    if (page->code == CORRAL_NO_AUTH) {
        call_fail_with_message(arg, page->code, DENIED);
    } else if (call_check_page(arg, page)) {
        redact_on_all_servers(arg);
    }
}

void api_forget_post(struct call *call)
{
    const struct corral_history_options options = {
        .question = CORRAL_HISTORY_FORGET,
        .moment = CORRAL_AT_ZXID,
        .depth = call_recursion_depth(call),
        .wait_ms = HISTORY_WAIT_MS};

    if (call->session->ensemble->operator_file == NULL) {
        redact_on_all_servers(call);
        return;
    }
    /* Check the caller's permission on this server first, because only this
     * server sees the caller's address. Requesting a redaction up to zxid 0
     * checks the permission without erasing any history. */
    call_fail_on_error(call, corral_history(call->client, call->path, &options,
                                            on_permission_checked, call));
}
