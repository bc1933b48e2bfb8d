/* Implements GET /v1/lock, which lists the holders and waiters of a lock. */
#include <corral/recipes.h>

#include "client-lib/admin/lock_queue.h"
#include "client-lib/result.h"
#include "http/gateway/gateway_internal.h"

/* Replies with the lock's wait queue. sessions is NULL if session details are
 * unavailable. */
static void answer_line(struct call *call, const struct corral_result *line,
                        const struct session_list *sessions)
{
    struct json *json = call_begin(call, call->path);

    json_open(json, "line", '[');
    for (size_t i = 0; i < line->names_count; i++) {
        const struct corral_result *node = &line->parts[i];

        json_open(json, NULL, '{');
        json_text(json, "name", line->names[i]);
        json_bytes(json, "data", slice_make(node->data, node->data_len));
        lock_line_json(node, lock_line_session(node, sessions), json);
        json_close(json, '}');
    }
    json_close(json, ']');
    call_answer(call, 200);
}

static void on_sessions(struct call *call, struct reports *reports)
{
    struct session_list list;

    session_list_make(reports, &list);
    answer_line(call, call->line, &list);
    session_list_finish(&list);
}

static void on_line(void *arg, const struct corral_result *result);

/* Handles the local session report, which succeeds only for an administrator.
 * Only then are the sessions of all servers collected. */
static void on_first_page(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code == CORRAL_OK) {
        api_reports_ask(call, ZK_OP_SESSIONS, NULL,
                        call->session->ensemble->operator_file != NULL,
                        on_sessions);
    } else if (result->code == CORRAL_UNIMPLEMENTED) {
        /* ZooKeeper closes the connection after an unknown operation. Remember
         * not to send it again, and read the queue once more so that the
         * response waits for the new connection, which later calls also
         * need. */
        call->session->walks = true;
        call_ask(call,
                 corral_claim_line(call->client, call->path, on_line, call));
    } else {
        answer_line(call, call->line, NULL);
    }
}

static void on_line(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (!call_check(call, result->code)) {
        return;
    }
    if (http_query(call->request, "addresses") == NULL ||
        call->session->walks) {
        answer_line(call, result, NULL);
        return;
    }
    call->line = result_copy(result);
    call_ask(call, client_report(call->client, ZK_OP_SESSIONS, NULL,
                                 on_first_page, call));
}

void api_lock_get(struct call *call)
{
    call_ask(call, corral_claim_line(call->client, call->path, on_line, call));
}
