/* Implements GET /v1/changes, which streams the change feed as server-sent
 * events. The subscription is paused while the HTTP client is slow to read. The
 * response headers are delayed until the first event, so that a failure to
 * subscribe can be reported with an HTTP status. */
#include <event2/event.h>

#include "admin/history_json.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/history/feed.h"
#include "http/gateway/gateway_internal.h"

/* The approximate memory that a paused subscription uses for its current page,
 * excluding the largest znode. */
#define PAGE_BYTES ((size_t)1 << 20)

struct change_stream {
    struct call *call;
    struct corral_follower *follower;
    struct event *beat;
    bool with_state;
    bool resumes; /* The client is resuming with a Last-Event-ID header. */
    bool begun, paused;
};

/* Stops the subscription and frees the stream. The caller must still complete
 * the HTTP response. */
static void stream_free(struct change_stream *stream)
{
    http_on_disconnect(stream->call->request, NULL, NULL);
    http_on_drained(stream->call->request, NULL, NULL);
    corral_follow_stop(stream->follower);
    if (stream->beat != NULL) {
        event_free(stream->beat);
    }
    mem_free(stream);
}

static void begin_response(struct change_stream *stream)
{
    struct http_request *request = stream->call->request;

    if (!stream->begun) {
        stream->begun = true;
        http_begin_stream(request, 200, "text/event-stream");
        if (stream->with_state) {
            http_write(request, SLICE_LITERAL("event: state\ndata: {}\n\n"));
        }
    }
}

static void close_stream(void *arg)
{
    struct change_stream *stream = arg;
    struct call *call = stream->call;

    begin_response(stream);
    stream_free(stream);
    http_end_stream(call->request);
    call_free(call);
}

static void reject_stream(struct change_stream *stream, int code,
                          const char *reason)
{
    struct call *call = stream->call;

    stream_free(stream);
    call_fail_with_message(call, code, *reason == '\0' ? NULL : reason);
}

static void write_event(struct change_stream *stream,
                        const struct corral_feed_event *event)
{
    struct buf out = {0};
    struct json json = {.out = &out};
    struct corral_feed_event shown = *event;

    shown.code = call_translate_error(stream->call, event->code);
    buf_printf(&out, "event: %s\n", feed_event_name(event));
    if (event->id != NULL) {
        buf_printf(&out, "id: %s\n", event->id);
    } else if (event->code == CORRAL_HISTORY_UNKNOWN) {
        /* Clear the browser's last event ID, so that it does not reconnect with
         * a resume token that the server's history does not know. */
        buf_append_text(&out, "id:\n");
    }
    buf_append_text(&out, "data: ");
    json_open(&json, NULL, '{');
    json_feed_event(&json, &shown);
    json_close(&json, '}');
    buf_append_text(&out, "\n\n");
    begin_response(stream);
    http_write(stream->call->request, buf_bytes(&out));
    buf_deinit(&out);
}

static bool on_feed_event(void *arg, const struct corral_feed_event *event)
{
    struct change_stream *stream = arg;
    struct http_request *request = stream->call->request;

    /* If the subscription fails before the response has begun, reply with an
     * HTTP error. The exception is an unknown resume token, which must be
     * reported as an event, because a browser hides the HTTP status from the
     * script and stops reconnecting. */
    if (event->type == CORRAL_FEED_END && !stream->begun &&
        !(stream->resumes && event->code == CORRAL_HISTORY_UNKNOWN)) {
        reject_stream(stream, event->code, event->reason);
        return false;
    }
    write_event(stream, event);
    if (event->type == CORRAL_FEED_END || http_is_disconnected(request) ||
        http_method(request) == HTTP_HEAD) {
        close_stream(stream);
        return false;
    }
    stream->paused = http_unsent_bytes(request) >= HTTP_UNSENT_MAX;
    if (stream->paused) {
        http_set_handler_memory(
            request,
            PAGE_BYTES + (event->entry == NULL ? 0 : event->entry->data_len));
    }
    return !stream->paused;
}

static void on_drained(void *arg)
{
    struct change_stream *stream = arg;

    if (stream->paused) {
        stream->paused = false;
        http_set_handler_memory(stream->call->request, 0);
        corral_follow_resume(stream->follower);
    }
}

/* Sends a keep-alive comment so that proxies do not close an idle stream. The
 * change feed's own periodic events are not enough, because they stop while no
 * server is reachable. Fails the request if no event has arrived yet. */
static void on_keepalive_timer(evutil_socket_t fd, short what, void *arg)
{
    struct change_stream *stream = arg;

    (void)fd;
    (void)what;
    if (!stream->begun) {
        reject_stream(stream, CORRAL_OPERATION_TIMEOUT,
                      "timed out starting the change feed: no server "
                      "responded, or the server is still indexing its history");
    } else if (!stream->paused) {
        http_write(stream->call->request, SLICE_LITERAL(":\n\n"));
    }
}

/* Parses the query parameters and the Last-Event-ID header into options.
 * Returns NULL on success, or an error message. */
static const char *parse_feed_options(struct http_request *request,
                                      struct change_stream *stream,
                                      struct corral_follow_options *options)
{
    const char *from = http_query(request, "from");
    const char *id = http_header(request, "Last-Event-ID");
    const char *wrong =
        feed_parse_start(from == NULL ? "now" : from, clock_wall_ms(), options);

    stream->resumes = id != NULL && *id != '\0';
    stream->with_state =
        !stream->resumes && http_query(request, "state") != NULL;
    if (wrong != NULL) {
        return "invalid value for parameter from: expected an event ID, a zxid "
               "(0x...), a time, \"now\" or \"start\"";
    }
    if (stream->resumes) {
        *options = (struct corral_follow_options){.id = id};
    }
    options->with_state = stream->with_state;
    options->fn = on_feed_event;
    options->arg = stream;
    return stream->resumes && (!feed_is_cursor(id) ||
                               http_header_at(request, "Last-Event-ID", 1))
               ? "invalid Last-Event-ID header: expected a single event ID "
                 "from the change feed"
               : NULL;
}

void api_changes_get(struct call *call)
{
    static const struct timeval beat = {15, 0};
    struct corral_follow_options options;
    struct change_stream *stream = MEM_NEW(struct change_stream);
    const char *wrong = parse_feed_options(call->request, stream, &options);
    int code;

    stream->call = call;
    if (wrong != NULL) {
        reject_stream(stream, CORRAL_BAD_ARGUMENTS, wrong);
        return;
    }
    if (!call_try_mark_long_lived(call)) {
        stream_free(stream);
        call_reply_busy(call);
        return;
    }
    code = corral_follow(call->client, call->path, &options, &stream->follower);
    if (code != CORRAL_OK) {
        reject_stream(stream, code, "");
        return;
    }
    stream->beat = event_new(http_event_base(call->session->gateway->http), -1,
                             EV_PERSIST, on_keepalive_timer, stream);
    if (stream->beat != NULL) {
        (void)event_add(stream->beat, &beat);
    }
    http_on_drained(call->request, on_drained, stream);
    http_on_disconnect(call->request, close_stream, stream);
}
