/* Implements GET /v1/lock, which lists the holders and waiters of a lock. */
#include <corral/recipes.h>

#include "admin/lock_queue.h"
#include "client-lib/result.h"
#include "http/gateway/gateway_internal.h"

/* Replies with the lock's wait queue. sessions is NULL if session details are
 * unavailable. */
static void reply_with_lock_queue(struct call *call,
                                  const struct corral_result *queue,
                                  const struct session_list *sessions)
{
    struct json *json = call_begin_reply(call, call->path);

    json_open(json, "line", '[');
    for (size_t i = 0; i < queue->names_count; i++) {
        const struct corral_result *node = &queue->parts[i];

        json_open(json, NULL, '{');
        json_text(json, "name", queue->names[i]);
        json_bytes(json, "data", slice_make(node->data, node->data_len));
        lock_queue_write_znode_json(
            node, lock_queue_find_session(node, sessions), json);
        json_close(json, '}');
    }
    json_close(json, ']');
    call_reply(call, 200);
}

static void on_session_reports(struct call *call, struct reports *reports)
{
    struct session_list list;

    session_list_from_reports(reports, &list);
    reply_with_lock_queue(call, call->lock_queue, &list);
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
        reply_with_lock_queue(call, call->lock_queue, NULL);
    }
}

static void on_lock_queue(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (http_query(call->request, "addresses") == NULL) {
        reply_with_lock_queue(call, result, NULL);
        return;
    }
    call->lock_queue = result_copy(result);
    call_fail_on_error(call, client_report(call->client, ZK_OP_SESSIONS, NULL,
                                           on_admin_check, call));
}

void api_lock_get(struct call *call)
{
    call_fail_on_error(
        call, corral_claim_line(call->client, call->path, on_lock_queue, call));
}
