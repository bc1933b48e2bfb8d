/* Provides the helpers that all API handlers use to send responses and to parse
 * numeric query parameters. */
#include <string.h>

#include "admin/import/input.h"
#include "admin/recipe.h"
#include "base/mem.h"
#include "base/parse.h"
#include "client-lib/reason.h"
#include "http/gateway/gateway_internal.h"

void call_free(struct call *call)
{
    recipe_report_free(call->recipe);
    if (call->free_state != NULL) {
        call->free_state(call);
    }
    if (call->fences != NULL) {
        fence_list_deinit(call->fences);
        mem_free(call->fences);
    }
    call->session->gateway->writes_count -= call->writes ? 1 : 0;
    call->session->long_lived_count -= call->long_lived ? 1 : 0;
    api_session_release(call->session);
    mem_free(call);
}

struct json *call_begin_reply(struct call *call, const char *path)
{
    call->json = (struct json){.out = &call->out, .letters = true};
    json_open(&call->json, NULL, '{');
    if (path != NULL) {
        json_text(&call->json, "path", path);
    }
    return &call->json;
}

void call_reply(struct call *call, int status)
{
    json_close(&call->json, '}');
    buf_append_text(&call->out, "\n");
    http_answer(call->request, status, "application/json",
                buf_bytes(&call->out));
    buf_deinit(&call->out);
    call_free(call);
}

void call_reply_no_content(struct call *call)
{
    http_answer(call->request, 204, NULL, (struct slice){0});
    call_free(call);
}

void call_reply_raw(struct call *call, struct slice data)
{
    /* Prevent browsers from rendering the data, even if it looks like HTML. */
    http_add_header(call->request, "Content-Disposition", "attachment");
    http_answer(call->request, 200, "application/octet-stream", data);
    call_free(call);
}

void call_reply_error(struct call *call, int code)
{
    if (code == CORRAL_SESSION_CLOSED_REQUIRE_SASL) {
        api_session_end_unauthenticated(call->session);
    }
    /* Give the same reply to the requests that were already in progress. */
    if (code == CORRAL_CONNECTION_LOSS && call->session->lacks_auth) {
        code = CORRAL_SESSION_CLOSED_REQUIRE_SASL;
        buf_deinit(&call->out);
        json_error_with_message(call_begin_reply(call, NULL), code,
                                corral_code_text(code));
    }
    if (http_status_for_code(code) == 503) {
        http_add_header(call->request, "Retry-After", "1");
    }
    call_reply(call, http_status_for_code(code));
}

int call_translate_error(const struct call *call, int code)
{
    return code == CORRAL_CLOSING && call->session->close_call != NULL
               ? CORRAL_SESSION_EXPIRED
               : code;
}

void call_fail(struct call *call, int code, const char *about)
{
    code = call_translate_error(call, code);
    json_error(call_begin_reply(call, NULL), code, about);
    call_reply_error(call, code);
}

void call_set_resume_callback(struct call *call, void (*resume)(void *arg),
                              void *arg)
{
    http_on_drained(call->request, resume, arg);
    http_on_disconnect(call->request, resume, arg);
}

bool call_is_cancelled(const struct call *call)
{
    return call->session->closing || http_is_disconnected(call->request);
}

void call_write_line(struct call *call)
{
    if (!call->streams) {
        call->streams = true;
        http_begin_stream(call->request, 200, "application/x-ndjson");
    }
    buf_append_text(&call->out, "}\n");
    http_write(call->request, buf_bytes(&call->out));
    buf_deinit(&call->out);
}

void call_end_stream(struct call *call)
{
    call_write_line(call);
    call_set_resume_callback(call, NULL, NULL);
    http_end_stream(call->request);
    call_free(call);
}

void call_abort_stream(struct call *call)
{
    call_write_line(call);
    call_set_resume_callback(call, NULL, NULL);
    http_abort_stream(call->request);
    call_free(call);
}

void call_fail_stream(struct call *call, int code, const char *about)
{
    if (call->streams) {
        json_error(call_begin_reply(call, NULL), code, about);
        call_abort_stream(call);
    } else {
        call_set_resume_callback(call, NULL, NULL);
        call_fail(call, code, about);
    }
}

void call_fail_with_message(struct call *call, int code, const char *message)
{
    if (message == NULL) {
        call_fail(call, code, call->path);
        return;
    }
    reason_set(message);
    call_fail(call, code, NULL);
    reason_set("");
}

bool call_check_result(struct call *call, int code)
{
    if (code != CORRAL_OK) {
        call_fail(call, code, call->path);
    }
    return code == CORRAL_OK;
}

void call_fail_on_error(struct call *call, int code)
{
    (void)call_check_result(call, code);
}

void call_refuse(struct call *call, int status, const char *name,
                 const char *message)
{
    http_error(call->request, status, name, "%s", message);
    call_free(call);
}

void call_refuse_input(struct call *call, const char *name, struct buf *why)
{
    http_error(call->request, 400, name, "%.*s", (int)why->len,
               (const char *)why->data);
    buf_deinit(why);
    call_free(call);
}

bool call_require_dedicated_session(struct call *call, const char *what)
{
    bool own = call->session->token[0] != '\0';

    if (!own) {
        http_error(
            call->request, 400, "BAD_ARGUMENTS",
            "%s requires a dedicated session; create one with POST /v1/session "
            "and send its token in the Corral-Session header",
            what);
        call_free(call);
    }
    return own;
}

void call_on_done(void *arg, const struct corral_result *result)
{
    if (call_check_result(arg, result->code)) {
        call_reply_no_content(arg);
    }
}

void call_reply_stat(struct call *call, int status, const char *path,
                     const struct corral_stat *stat)
{
    json_stat(call_begin_reply(call, path), stat);
    call_reply(call, status);
}

bool call_try_mark_long_lived(struct call *call)
{
    call->long_lived = http_try_mark_long_lived(call->request);
    call->session->long_lived_count += call->long_lived ? 1 : 0;
    return call->long_lived;
}

void call_reply_busy(struct call *call)
{
    http_add_header(call->request, "Retry-After", "1");
    call_refuse(call, 503, "BUSY",
                "too many open streams and waiting requests; try again later");
}

bool request_parse_number(struct http_request *request, const char *name,
                          int64_t least, int64_t most, int64_t *value)
{
    const char *text = http_query(request, name);

    if (text == NULL ||
        parse_int(slice_from_text(text), 0, least, most, value)) {
        return true;
    }
    http_error(
        request, 400, "BAD_ARGUMENTS",
        "invalid value for parameter %s: expected an integer from %lld to %lld",
        name, (long long)least, (long long)most);
    return false;
}

bool call_parse_number(struct call *call, const char *name, int64_t least,
                       int64_t most, int64_t *value)
{
    bool valid = request_parse_number(call->request, name, least, most, value);

    if (!valid) {
        call_free(call);
    }
    return valid;
}

cJSON *call_parse_body(struct call *call)
{
    const char *reason = NULL;
    cJSON *json = input_parse_text(http_body(call->request), &reason);
    struct buf why = {0};

    if (json == NULL) {
        buf_printf(&why, "invalid request body: %s", reason);
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
    }
    return json;
}
