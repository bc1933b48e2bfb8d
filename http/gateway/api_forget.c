/* Implements POST /v1/forget, which redacts old values from the history of all
 * servers. */
#include "http/gateway/history_calls.h"

static void answer_forgotten(struct call *call, struct reports *reports)
{
    int code = reports_code(reports);
    bool whole = reports_are_whole(reports);
    struct json *json;

    if (code != CORRAL_OK) {
        call_fail(call, code, call->path);
        return;
    }
    json = call_begin(call, call->path);
    forget_json(reports, json);
    if (!whole) {
        json_text(json, "error", "INCOMPLETE");
        json_text(json, "message", "not all servers have forgotten");
    }
    call_answer(call, whole ? 200 : 503);
}

static void forget_at_all(struct call *call)
{
    api_reports_forget(
        call, &(struct forget_request){call->path, call_depth(call) != 0},
        answer_forgotten);
}

static void on_permission(void *arg, const struct corral_page *page)
{
    if (call_check_page(arg, page)) {
        forget_at_all(arg);
    }
}

void api_forget_post(struct call *call)
{
    const struct corral_history_options options = {.question =
                                                       CORRAL_HISTORY_FORGET,
                                                   .moment = CORRAL_AT_ZXID,
                                                   .depth = call_depth(call),
                                                   .wait_ms = HISTORY_WAIT_MS};

    if (call->session->ensemble->operator_file == NULL) {
        forget_at_all(call);
        return;
    }
    /* Check the caller's permission on this server first, because only this
     * server sees the caller's address. A redaction up to zxid 0 performs the
     * check without erasing anything. */
    call_ask(call, corral_history(call->client, call->path, &options,
                                  on_permission, call));
}
