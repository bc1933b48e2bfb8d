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

/* Uses the local server's report to determine the caller's privileges, and then
 * queries all servers. The report lists top clients only if the caller is an
 * administrator. If subtree ACLs hide znodes from the caller, only public data
 * is requested, because the operator credentials bypass subtree ACLs. */
static void on_local_load_report(void *arg, const struct corral_result *result)
{
    cJSON *load;
    bool administers, public;

    if (result->code != CORRAL_OK) {
        call_fail(arg, result->code, NULL);
        return;
    }
    load = cJSON_ParseWithLength(result->data, result->data_len);
    administers = cJSON_IsObject(json_get(load, "loudest"));
    public =
        cJSON_IsFalse(json_get(json_get(load, "loudest"), "behind_fences"));
    cJSON_Delete(load);
    api_reports_collect(
        arg, ZK_OP_LOAD, select_load_query(arg, public), administers,
        administers ? reply_with_client_details : reply_without_client_details);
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
