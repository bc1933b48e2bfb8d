/* Implements GET /v1/watch, which streams watch notifications as server-sent
 * events.
 *
 * A stream adds one persistent watch for each path. It is freed after the
 * client library has released all of its watches and the HTTP response is
 * complete. */
#include <event2/event.h>
#include <string.h>

#include "base/mem.h"
#include "http/gateway/gateway_internal.h"

struct watch_stream {
    struct call *call; /* NULL once the response is complete */
    struct event *beat;
    /* the number of addWatch requests that are waiting for a reply */
    size_t missing;
    /* the number of watches that the client library has not released yet */
    size_t watches;
    int code;   /* the first error from adding a watch */
    bool begun; /* The response headers have been sent. */
    /* A "lost" event was sent, and the client has not reconnected yet. */
    bool lost;
};

static void on_watch_event(void *arg, const struct corral_event *event);

/* Removes the watches and completes the HTTP response. */
static void close_stream(struct watch_stream *stream)
{
    struct call *call = stream->call;
    const char *name;

    if (call == NULL) {
        return;
    }
    stream->call = NULL;
    for (size_t i = 0; (name = http_query_name(call->request, i)) != NULL;
         i++) {
        const struct corral_watch watch = {.fn = on_watch_event, .arg = stream};

        if (strcmp(name, "path") == 0 || strcmp(name, "tree") == 0) {
            (void)corral_remove_watches(
                call->client, http_query_value(call->request, i),
                (*name == 't' ? CORRAL_WATCHES_RECURSIVE
                              : CORRAL_WATCHES_PERSISTENT) |
                    CORRAL_WATCHES_LOCAL,
                &watch, NULL, NULL);
        }
    }
    if (stream->code != CORRAL_OK) {
        call_fail(call, stream->code, NULL);
    } else {
        http_end_stream(call->request);
        call_free(call);
    }
}

/* Frees the stream once no callback can refer to it. */
static void free_if_unused(struct watch_stream *stream)
{
    if (stream->call == NULL && stream->missing == 0 && stream->watches == 0) {
        if (stream->beat != NULL) {
            event_free(stream->beat);
        }
        mem_free(stream);
    }
}

static void write_event(struct watch_stream *stream, const char *event,
                        const char *type, const char *path)
{
    struct buf out = {0};
    struct json json = {.out = &out};

    buf_printf(&out, "event: %s\ndata: ", event);
    json_open(&json, NULL, '{');
    if (type != NULL) {
        json_text(&json, "type", type);
        json_text(&json, "path", path);
    }
    json_close(&json, '}');
    buf_append_text(&out, "\n\n");
    http_write(stream->call->request, buf_bytes(&out));
    buf_deinit(&out);
}

static void on_client_disconnected(void *arg)
{
    close_stream(arg);
    free_if_unused(arg);
}

static void on_watch_added(void *arg, const struct corral_result *result)
{
    struct watch_stream *stream = arg;

    if (stream->code == CORRAL_OK) {
        stream->code = result->code;
    }
    if (--stream->missing == 0 && stream->call != NULL) {
        if (stream->code == CORRAL_OK) {
            http_begin_stream(stream->call->request, 200, "text/event-stream");
            stream->begun = true;
            write_event(stream, "ready", NULL, NULL);
            http_on_disconnect(stream->call->request, on_client_disconnected,
                               stream);
            /* Close the stream if the HTTP client disconnected while the
             * watches were being added, or if this is a HEAD request. */
            if (http_is_disconnected(stream->call->request) ||
                http_method(stream->call->request) == HTTP_HEAD) {
                close_stream(stream);
            }
        } else {
            close_stream(stream);
        }
    }
    free_if_unused(stream);
}

static void on_watch_released(void *arg)
{
    struct watch_stream *stream = arg;

    stream->watches--;
    /* The library releases all watches when the session's client closes.
     * Complete the response if it is still open. */
    if (stream->watches == 0) {
        close_stream(stream);
    }
    free_if_unused(stream);
}

static void add_watch(struct watch_stream *stream, const char *path,
                      enum corral_watch_mode mode)
{
    /* Enable session events only on the first watch, so that each is reported
     * once. */
    const struct corral_watch watch = {.fn = on_watch_event,
                                       .arg = stream,
                                       .release = on_watch_released,
                                       .session_events = stream->watches == 0};
    int code = corral_add_watch(stream->call->client, path, mode, &watch,
                                on_watch_added, stream);

    if (code == CORRAL_OK) {
        stream->missing++;
        stream->watches++;
    } else if (stream->code == CORRAL_OK) {
        stream->code = code;
    }
}

/* Sends a keep-alive comment, which prevents proxies from closing the stream
 * and detects disconnected clients. */
static void on_keepalive_timer(evutil_socket_t fd, short what, void *arg)
{
    struct watch_stream *stream = arg;

    (void)fd;
    (void)what;
    if (stream->begun && stream->call != NULL) {
        http_write(stream->call->request, SLICE_LITERAL(":\n\n"));
    }
}

void api_watch_get(struct call *call)
{
    static const struct timeval beat = {15, 0};
    struct watch_stream *stream;
    const char *name;
    size_t count = 0;

    while (http_query_name(call->request, count) != NULL) {
        count++;
    }
    if (http_query(call->request, "path") == NULL &&
        http_query(call->request, "tree") == NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "nothing to watch: add a path or tree parameter");
        return;
    }
    if (!call_try_mark_long_lived(call)) {
        call_reply_busy(call);
        return;
    }
    stream = MEM_NEW(struct watch_stream);
    stream->call = call;
    stream->beat = event_new(http_event_base(call->session->gateway->http), -1,
                             EV_PERSIST, on_keepalive_timer, stream);
    if (stream->beat != NULL) {
        (void)event_add(stream->beat, &beat);
    }
    /* Count one extra outstanding request, so that the response does not begin
     * before all addWatch requests have been sent. */
    stream->missing = 1;
    for (size_t i = 0; i < count; i++) {
        name = http_query_name(call->request, i);
        if (strcmp(name, "path") == 0 || strcmp(name, "tree") == 0) {
            add_watch(stream, http_query_value(call->request, i),
                      *name == 't' ? CORRAL_WATCH_RECURSIVE
                                   : CORRAL_WATCH_PERSISTENT);
        }
    }
    on_watch_added(stream, &(struct corral_result){.code = CORRAL_OK});
}

static void report_session_state(struct watch_stream *stream,
                                 enum corral_state state)
{
    switch (state) {
        case CORRAL_STATE_CONNECTED:
        case CORRAL_STATE_READ_ONLY:
            if (stream->lost) {
                stream->lost = false;
                write_event(stream, "ready", NULL, NULL);
            }
            break;
        case CORRAL_STATE_CONNECTING:
        case CORRAL_STATE_LOST:
            if (!stream->lost) {
                stream->lost = true;
                write_event(stream, "lost", NULL, NULL);
            }
            break;
        case CORRAL_STATE_EXPIRED:
        case CORRAL_STATE_AUTH_FAILED:
        case CORRAL_STATE_CLOSED:
            close_stream(stream);
            break;
    }
}

static void on_watch_event(void *arg, const struct corral_event *event)
{
    static const char *const types[] = {[CORRAL_EVENT_CREATED] = "created",
                                        [CORRAL_EVENT_DELETED] = "deleted",
                                        [CORRAL_EVENT_DATA] = "changed",
                                        [CORRAL_EVENT_CHILDREN] = "children"};
    struct watch_stream *stream = arg;

    if (!stream->begun || stream->call == NULL) {
        return;
    }
    if (event->type == CORRAL_EVENT_SESSION) {
        report_session_state(stream, event->state);
    } else if (event->type >= CORRAL_EVENT_CREATED &&
               event->type <= CORRAL_EVENT_CHILDREN) {
        write_event(stream, "change", types[event->type], event->path);
    }
}
