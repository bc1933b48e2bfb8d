/* Implements /v1/diff, and the calls that restore earlier states: /v1/undo,
 * /v1/revert and /v1/undelete. GET returns a plan without applying it. POST
 * rebuilds the same plan from its base zxid and applies it, and the servers
 * verify that the affected znodes have not changed since then. */
#include "admin/history_json.h"
#include "admin/plan_json.h"
#include "http/gateway/history_calls.h"

enum {
    /* the maximum total size of the znodes that one call compares */
    BYTES_MAX = 16 << 20,
    PAUSE_MAX_MS = 3600 * 1000, /* limits the parameter "pause" */
    COMPARING_MAX = 8 /* the maximum number of concurrent diffs and plans */
};

/* Reserves one of the slots for concurrent diffs and plans. If none is free,
 * replies with 503 and returns false. */
static bool reserve_compare_slot(struct call *call)
{
    struct gateway *gateway = call->session->gateway;

    if (gateway->comparing_count >= COMPARING_MAX) {
        http_add_header(call->request, "Retry-After", "1");
        call_refuse(
            call, 503, "BUSY",
            "too many concurrent diff and restore requests; try again later");
        return false;
    }
    gateway->comparing_count++;
    return true;
}

static void release_compare_slot(const struct call *call)
{
    call->session->gateway->comparing_count--;
}

/* Releases the slot and replies with an error if code shows that the diff or
 * plan could not be started. */
static void fail_if_not_started(struct call *call, int code)
{
    if (code != CORRAL_OK) {
        release_compare_slot(call);
        call_fail(call, code, call->path);
    }
}

static bool is_client_disconnected(void *arg)
{
    return http_is_disconnected(((struct call *)arg)->request);
}

static bool should_include_data(const struct call *call)
{
    return http_query(call->request, "nodata") == NULL;
}

/* Like call_parse_point_in_time(), but rejects the request if the parameter is
 * missing. */
static bool parse_required_time(struct call *call, const char *name,
                                struct moment *moment)
{
    struct buf why = {0};

    if (http_query(call->request, name) != NULL) {
        return call_parse_point_in_time(call, name, moment);
    }
    buf_printf(&why, "missing required parameter: %s", name);
    call_refuse_input(call, "BAD_ARGUMENTS", &why);
    return false;
}

/* Parses a required query parameter as a zxid. If it is missing or invalid,
 * replies with 400 and returns false. what describes the parameter in the error
 * message. */
static bool parse_required_zxid(struct call *call, const char *name,
                                const char *what, struct moment *moment)
{
    const char *text = http_query(call->request, name);
    struct buf why = {0};

    if (text != NULL && parse_point_in_time(text, 0, moment) == NULL &&
        moment->kind == CORRAL_AT_ZXID) {
        return true;
    }
    buf_printf(
        &why,
        "missing or invalid parameter %s: expected %s, in hexadecimal (0x...)",
        name, what);
    call_refuse_input(call, "BAD_ARGUMENTS", &why);
    return false;
}

/* ---- Diffs ---- */

static void on_diff(void *arg, struct corral_diff *diff)
{
    struct call *call = arg;
    const struct corral_page outcome = diff_error_to_page(diff);

    release_compare_slot(call);
    if (call_check_page(call, &outcome)) {
        json_diff(call_begin_reply(call, call->path), diff,
                  should_include_data(call));
        call_reply(call, 200);
    }
    corral_diff_free(diff);
}

void api_diff_get(struct call *call)
{
    struct moment from = {CORRAL_AT_NOW, 0}, to = {CORRAL_AT_NOW, 0};

    if (call_parse_point_in_time(call, "to", &to) &&
        parse_required_time(call, "at", &from) && reserve_compare_slot(call)) {
        const struct corral_diff_options options = {
            .from_moment = from.kind,
            .from_at = from.at,
            .to_moment = to.kind,
            .to_at = to.at,
            .depth = call_recursion_depth(call),
            .bytes_max = BYTES_MAX,
            .cancelled = is_client_disconnected};

        fail_if_not_started(call, corral_compare(call->client, call->path,
                                                 &options, on_diff, call));
    }
}

/* ---- Plans ---- */

static bool is_apply_request(const struct call *call)
{
    return http_method(call->request) == HTTP_POST;
}

/* Returns true if the servers rejected an undo or revert plan because the
 * affected znodes have changed since the plan was made. */
static bool is_plan_outdated(const struct corral_plan *plan)
{
    return plan->applied == 0 &&
           (plan->code == CORRAL_BAD_VERSION || plan->code == CORRAL_NO_NODE ||
            plan->code == CORRAL_NODE_EXISTS ||
            plan->code == CORRAL_NOT_EMPTY ||
            plan->code == CORRAL_NO_CHILDREN_FOR_EPHEMERALS);
}

/* Replies with the plan and frees it. For GET, a plan that cannot be applied is
 * still a successful response. */
static void reply_with_plan(void *arg, struct corral_plan *plan)
{
    struct call *call = arg;
    const struct corral_page outcome = plan_error_to_page(plan);

    release_compare_slot(call);
    if (plan->steps_count > 0 || call_check_page(call, &outcome)) {
        struct json *json = call_begin_reply(call, call->path);

        json_plan(json, plan, should_include_data(call));
        if (plan->code == CORRAL_OK || !is_apply_request(call)) {
            call_reply(call, 200);
        } else {
            json_page_error(json, &outcome, call->path);
            call_reply_error(call, is_plan_outdated(plan) ? CORRAL_BAD_VERSION
                                                          : plan->code);
        }
    }
    corral_plan_free(plan);
}

static void on_plan(void *arg, struct corral_plan *plan)
{
    struct call *call = arg;
    int code;

    if (!is_apply_request(call) || plan->code != CORRAL_OK ||
        plan->changes == 0) {
        reply_with_plan(call, plan);
        return;
    }
    code = corral_plan_apply(call->client, plan, reply_with_plan, call);
    if (code != CORRAL_OK) {
        corral_plan_free(plan);
    }
    fail_if_not_started(call, code);
}

static void make_plan(struct call *call, enum corral_plan_kind kind,
                      struct moment moment, int depth)
{
    struct corral_plan_options options = {
        .kind = kind,
        .moment = moment.kind,
        .at = moment.at,
        .bytes_max = BYTES_MAX,
        .cancelled = is_client_disconnected,
        .depth = depth,
        .keep_acls = http_query(call->request, "keep_acls") != NULL};
    struct moment base = {CORRAL_AT_ZXID, 0};
    int64_t pause_ms = 0;

    if (!call_parse_number(call, "pause", 1, PAUSE_MAX_MS, &pause_ms)) {
        return;
    }
    options.pause_ms = (int)pause_ms;
    if (is_apply_request(call)) {
        if (!parse_required_zxid(
                call, "base",
                "the \"base\" field of the plan that GET returned", &base)) {
            return;
        }
        /* Reject a base zxid of 0, because the client library would interpret 0
         * as the current state. */
        if (base.at == 0) {
            call_refuse(
                call, 400, "BAD_ARGUMENTS",
                "invalid value 0x0 for parameter base: request the plan with "
                "GET first, and pass the \"base\" field of the response");
            return;
        }
    }
    options.base = base.at;
    if (reserve_compare_slot(call)) {
        fail_if_not_started(call, corral_plan_make(call->client, call->path,
                                                   &options, on_plan, call));
    }
}

/* Parses the "at" parameter of a POST, which must be a zxid. A relative time
 * such as "10m" would resolve to a different state than it did when the plan
 * was shown. */
static bool parse_plan_zxid(struct call *call, struct moment *at)
{
    return parse_required_zxid(
        call, "at", "the \"zxid\" field of the plan that GET returned", at);
}

void api_undo(struct call *call)
{
    struct moment zxid;

    if (parse_required_zxid(call, "zxid", "the zxid of the transaction to undo",
                            &zxid)) {
        make_plan(call, CORRAL_PLAN_UNDO, zxid, 0);
    }
}

void api_revert(struct call *call)
{
    struct moment at;

    if (is_apply_request(call) ? parse_plan_zxid(call, &at)
                               : parse_required_time(call, "at", &at)) {
        make_plan(call, CORRAL_PLAN_REVERT, at, call_recursion_depth(call));
    }
}

void api_undelete(struct call *call)
{
    struct moment at = {CORRAL_AT_NOW, 0};

    if (is_apply_request(call) ? parse_plan_zxid(call, &at)
                               : call_parse_point_in_time(call, "at", &at)) {
        make_plan(call, CORRAL_PLAN_UNDELETE, at, CORRAL_ALL_DEPTHS);
    }
}
