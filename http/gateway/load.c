/* Implements GET /v1/load, which reports the servers' load during the last
 * minute and the last hour. */
#include <cJSON.h>

#include "client-lib/admin/load_merge.h"
#include "http/gateway/gateway_internal.h"

static void answer(struct call *call, const struct reports *reports, bool whose)
{
    struct json json = {.out = &call->out};

    load_merge(reports, whose, &json);
    buf_append_text(&call->out, "\n");
    http_answer(call->request, 200, "application/json", buf_bytes(&call->out));
    buf_finish(&call->out);
    call_free(call);
}

static void answer_whole(struct call *call, struct reports *reports)
{
    answer(call, reports, true);
}

/* Replies without client details. The other servers may have included them
 * because they treat the gateway's machine as an administrator. */
static void answer_others(struct call *call, struct reports *reports)
{
    answer(call, reports, false);
}

static const char *query_of(const struct call *call, bool public)
{
    if (http_query(call->request, "history") != NULL) {
        return public ? "public:history" : "history";
    }
    return public ? "public:" : NULL;
}

/* Uses the local server's report to determine the caller's privileges, and then
 * queries all servers. The report lists top clients only if the caller is an
 * administrator. If the caller may not see behind fences, only public data is
 * requested, because the operator credentials bypass fences. */
static void on_own_load(void *arg, const struct corral_result *result)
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
    api_reports_ask(arg, ZK_OP_LOAD, query_of(arg, public), administers,
                    administers ? answer_whole : answer_others);
}

void api_load_get(struct call *call)
{
    if (call->session->ensemble->operator_file == NULL) {
        api_reports_ask(call, ZK_OP_LOAD, query_of(call, false), false,
                        answer_whole);
    } else {
        call_ask(call, client_report(call->client, ZK_OP_LOAD, NULL,
                                     on_own_load, call));
    }
}
