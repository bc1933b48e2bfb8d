/* Implements GET /v1/load, which reports the servers' load during the last
 * minute and the last hour. */
#include <cJSON.h>

#include "admin/load_merge.h"
#include "http/gateway/gateway_internal.h"

static void reply_with_load(struct call *call, const struct reports *reports,
                            bool show_clients)
{
    struct json json = {.out = &call->out};

    load_merge(reports, show_clients, &json);
    buf_append_text(&call->out, "\n");
    http_answer(call->request, 200, "application/json", buf_bytes(&call->out));
    buf_deinit(&call->out);
    call_free(call);
}

static void reply_with_client_details(struct call *call,
                                      struct reports *reports)
{
    reply_with_load(call, reports, true);
}

/* Replies with the load report, omitting the details of individual clients. The
 * other servers may have included those details because they treat the
 * gateway's machine as an administrator. */
static void reply_without_client_details(struct call *call,
                                         struct reports *reports)
{
    reply_with_load(call, reports, false);
}

static const char *select_load_query(const struct call *call, bool public)
{
    if (http_query(call->request, "history") != NULL) {
        return public ? "public:history" : "history";
    }
    return public ? "public:" : NULL;
}

struct load_privileges load_privileges_of(const struct corral_result *report)
{
    cJSON *load = cJSON_ParseWithLength(report->data, report->data_len);
    const cJSON *loudest = json_get(load, "loudest");
    struct load_privileges privileges = {
        .administers = cJSON_IsObject(loudest),
        .restricted = cJSON_IsFalse(json_get(loudest, "behind_fences"))};

    cJSON_Delete(load);
    return privileges;
}

/* Uses the local server's report to determine the caller's privileges, and then
 * queries all servers. The report lists top clients only if the caller is an
 * administrator. If subtree ACLs hide znodes from the caller, only public data
 * is requested, because the operator credentials bypass subtree ACLs. */
static void on_local_load_report(void *arg, const struct corral_result *result)
{
    struct load_privileges caller;

    if (result->code != CORRAL_OK) {
        call_fail(arg, result->code, NULL);
        return;
    }
    caller = load_privileges_of(result);
    api_reports_collect(arg, ZK_OP_LOAD,
                        select_load_query(arg, caller.restricted),
                        caller.administers,
                        caller.administers ? reply_with_client_details
                                           : reply_without_client_details);
}

void api_load_get(struct call *call)
{
    if (call->session->ensemble->operator_file == NULL) {
        api_reports_collect(call, ZK_OP_LOAD, select_load_query(call, false),
                            false, reply_with_client_details);
    } else {
        call_fail_on_error(call, client_report(call->client, ZK_OP_LOAD, NULL,
                                               on_local_load_report, call));
    }
}
