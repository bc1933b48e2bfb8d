/* Checks the replies to sessions, load and history. The model cannot predict
 * statistics, so it checks the permissions, the syntax, and the facts that
 * follow from the tree and the sessions. */
#include <stdlib.h>
#include <string.h>

#include "proto/history.h"
#include "proto/path.h"
#include "proto/redaction.h"
#include "tests/sim/model_read.h"

#define NESTING_MAX 8
#define USAGE_PATH_MAX 1280 /* the usage report rejects longer paths */

static bool contains(struct slice text, const char *part)
{
    return text.len > 0 &&
           memmem(text.ptr, text.len, part, strlen(part)) != NULL;
}

/* Returns the number of lines, or -1 unless each line is an object whose
 * brackets and quotation marks are balanced. */
static int64_t count_json_lines(struct slice text)
{
    uint8_t closers[NESTING_MAX];
    size_t depth = 0;
    int64_t lines = 0;
    bool quoted = false;

    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (depth == 0 && c == '\n') {
            lines++;
        } else if (c < ' ' || (depth == 0 && c != '{')) {
            return -1;
        } else if (quoted || c == '"') {
            quoted ^= c == '"';
            i += c == '\\';
        } else if (c == '{' || c == '[') {
            if (depth == NESTING_MAX) {
                return -1;
            }
            closers[depth++] = c == '{' ? '}' : ']';
        } else if ((c == '}' || c == ']') && closers[--depth] != c) {
            return -1;
        }
    }
    return text.len == 0 || (depth == 0 && text.ptr[text.len - 1] == '\n')
               ? lines
               : -1;
}

/* Returns true if every global session in the report is open. The lines must
 * be well-formed. */
static bool lists_only_open_sessions(const struct model_view *view,
                                     struct slice lines)
{
    static const char key[] = "{\"session\":\"";

    while (lines.len > 0) {
        const uint8_t *end = memchr(lines.ptr, '\n', lines.len);
        const struct model_session *session;
        uint64_t id;

        if (!slice_starts_with(lines, SLICE_LITERAL(key))) {
            return false;
        }
        id = strtoull((const char *)lines.ptr + strlen(key), NULL, 16);
        session = model_session(view->model, id);
        if (!model_session_is_local(id) &&
            (session == NULL || session->opened > view->zxid ||
             (session->closed != 0 && session->closed <= view->zxid))) {
            return false;
        }
        lines = slice_after(lines, (size_t)(end - lines.ptr) + 1);
    }
    return true;
}

/* Returns the code for a report whose cursor may have become stale. */
static enum zk_code cursor_code(const struct zk_report_request *request,
                                const struct client_reply *reply)
{
    return request->after.len > 0 && reply->code != ZK_OK ? ZK_OPERATION_TIMEOUT
                                                          : ZK_OK;
}

static enum zk_code usage_code(const struct model_view *view, struct slice path,
                               struct slice cursor)
{
    bool valid = cursor.len == 0 || strchr("swf", cursor.ptr[0]) != NULL;

    for (size_t i = 1; i < cursor.len; i++) {
        valid = valid && cursor.ptr[i] >= '0' && cursor.ptr[i] <= '9';
    }
    if (!model_is_administrator(view)) {
        return ZK_NO_AUTH;
    }
    if (!valid || !path_is_valid(path) || path.len >= USAGE_PATH_MAX) {
        return ZK_BAD_ARGUMENTS;
    }
    return model_fences_allow(view, path, ZK_PERM_READ) ? ZK_OK : ZK_NO_AUTH;
}

static enum zk_code report_code(const struct model_view *view,
                                const struct client_request *request,
                                const struct client_reply *reply)
{
    const struct slice usage = SLICE_LITERAL("usage ");
    const struct zk_report_request *report = &request->report;
    struct slice query = report->query;

    if (request->op == ZK_OP_SESSIONS) {
        if (!model_is_administrator(view)) {
            return ZK_NO_AUTH;
        }
        return query.len > 0 ? ZK_BAD_ARGUMENTS : cursor_code(report, reply);
    }
    if (slice_equal_text(query, "fences")) {
        return model_is_superuser(view) ? cursor_code(report, reply)
                                        : ZK_NO_AUTH;
    }
    if (slice_starts_with(query, usage)) {
        return usage_code(view, slice_after(query, usage.len), report->after);
    }
    if (report->after.len > 0 ||
        (query.len > 0 && !slice_equal_text(query, "history") &&
         !slice_equal_text(query, "public:"))) {
        return ZK_BAD_ARGUMENTS;
    }
    /* The load report has a single page, which can exceed a small limit. */
    if (view->features->reply_size_max == 0 || reply->code == ZK_OK) {
        return ZK_OK;
    }
    return view->keeper ? ZK_BAD_ARGUMENTS : ZK_MARSHALLING_ERROR;
}

static const char *check_lines(const struct model_view *view,
                               const struct client_request *request,
                               const struct zk_report_response *report)
{
    int64_t lines = count_json_lines(report->lines);

    if (lines < 0) {
        return "the report is not one JSON object per line";
    }
    if (request->op == ZK_OP_SESSIONS &&
        !lists_only_open_sessions(view, report->lines)) {
        return "the report lists a session that is not open";
    }
    if (slice_equal_text(request->report.query, "fences") &&
        request->report.after.len == 0 && slice_is_absent(report->next) &&
        lines != model_state(model_fences(view->model), view->zxid)
                     ->children_count) {
        return "the report does not list every subtree ACL once";
    }
    if (!model_is_administrator(view) &&
        (contains(report->lines, "10.0.") || contains(report->lines, "\"/") ||
         contains(report->lines, "\"0x"))) {
        return "the report reveals an address, a path or a session";
    }
    return NULL;
}

static bool may_read_all_subtrees(const struct model_view *view)
{
    const struct model_path *fences = model_fences(view->model), *fence = NULL;

    while ((fence = model_next_child(fences, fence, view->zxid)) != NULL) {
        if (fence->fence_kind == FENCE_ENFORCED &&
            !model_fences_allow(view, fence->fenced, ZK_PERM_READ)) {
            return false;
        }
    }
    return true;
}

static enum zk_code history_code(const struct model_view *view,
                                 const struct zk_history_request *request)
{
    if (!history_request_valid(request)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (request->question == ZK_HISTORY_CHAPTERS) {
        return ZK_OK;
    }
    if (!model_fences_allow(view, request->path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    return request->question != ZK_HISTORY_FORGET ||
                   (model_is_administrator(view) &&
                    (request->depth == 0 || may_read_all_subtrees(view)))
               ? ZK_OK
               : ZK_NO_AUTH;
}

/* The simulator answers every query as a server without a history does. A
 * redaction is replicated nevertheless. */
static const char *check_history(const struct model_view *view,
                                 const struct zk_history_response *history)
{
    const struct model_state *redactions =
        model_at(view->model, SLICE_LITERAL(REDACTIONS_PATH), UINT64_MAX);

    if (history->outcome != ZK_HISTORY_OFF) {
        return "the history's answer was changed";
    }
    return (history->notes & ZK_HISTORY_REPLICATED) != 0 &&
                   redactions->zxid == 0
               ? "the redaction was not replicated"
               : NULL;
}

const char *model_check_report(const struct model_view *view,
                               const struct client_request *request,
                               const struct client_reply *reply)
{
    bool history = request->op == ZK_OP_HISTORY;

    if (reply->code != (history ? history_code(view, &request->history)
                                : report_code(view, request, reply))) {
        return "the error code differs from the model";
    }
    if (reply->code != ZK_OK) {
        return NULL;
    }
    return history ? check_history(view, &reply->history)
                   : check_lines(view, request, &reply->report);
}
