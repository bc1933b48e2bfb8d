/* Passes HTTP admin requests between the listener thread and the loop thread.
 *
 * The listener thread creates a struct ask for each request and puts it in the
 * inbox. The loop runs the job and posts its output back in pieces, marking the
 * last one. When a job no longer needs the loop, it is handed over with a
 * piece, and the listener thread prints the remaining output itself. The
 * listener thread sends the output as fast as the client reads it, and then
 * frees the struct ask. The HTTP request stays valid until then. */
#include "server/admin/web.h"

#include <event2/event.h>
#include <stdatomic.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/mem.h"
#include "http/http.h"
#include "io/mailbox.h"
#include "server/admin/admin_internal.h"

#define PIECE ((size_t)64 * 1024)

/* The argument of one HTTP listener's route handlers. */
struct web_listener {
    struct admin_web *web;
    struct http *http;
    struct list asks; /* requests that have not been answered yet */
};

struct admin_web {
    struct loop *loop;
    struct web_listener main, metrics;
    struct mailbox inbox; /* new requests (struct ask) for the loop */
    struct event *wake;   /* fires when the inbox has requests */
    /* Only the loop thread uses the two lists. */
    struct list jobs, dumps; /* runnable jobs, and dumps waiting to start */
    /* A dump's output is still in memory, so no other dump may start. */
    atomic_bool dump_unsent;
};

struct ask {
    struct web_listener *listener;
    struct http_request *request;
    struct list link; /* in the inbox, the job list or the dump list */
    struct list asks; /* in the listener's list of requests */
    struct admin_request wanted; /* points into request */
    const char *type;            /* content type of the response */
    atomic_bool gone;            /* the client has disconnected */
    struct admin_job *job;       /* owned by the loop thread */
    bool dumps; /* the job is a dump; set before the first piece is posted */

    /* Only the listener thread uses the remaining fields. */
    /* the detached job, or NULL while the loop runs it */
    struct admin_job *rest;
    struct buf unsent;
    size_t sent; /* bytes of unsent already written */
    bool begun, complete;
};

struct piece {
    struct ask *ask;
    struct buf text;
    /* a detached job that prints the remaining output, or NULL */
    struct admin_job *rest;
    int status;
    bool last;
};

/* ---- Functions that run on the listener thread ---- */

/* Frees a request after its response has been sent or abandoned. */
static void free_ask(struct ask *ask)
{
    if (ask->dumps) {
        atomic_store(&ask->listener->web->dump_unsent, false);
    }
    list_remove(&ask->asks);
    if (ask->rest != NULL) {
        admin_end(ask->rest);
    }
    buf_finish(&ask->unsent);
    mem_free(ask);
}

/* Discards the output, because the client has disconnected or sent a HEAD
 * request. */
static void give_up(struct ask *ask)
{
    buf_finish(&ask->unsent);
    http_hold(ask->request, 0);
    ask->sent = 0;
    ask->complete = ask->complete || ask->rest != NULL;
}

/* Sends as much of the response as the client currently accepts, and frees the
 * request when it is complete. */
static void send_more(void *arg)
{
    struct ask *ask = arg;

    if (http_is_gone(ask->request) || http_method(ask->request) == HTTP_HEAD) {
        give_up(ask);
    }
    /* Produce one slice of output. This function is called again once that has
     * been sent. */
    while (ask->rest != NULL && ask->unsent.len == 0 && !ask->complete) {
        ask->complete = admin_step_apart(ask->rest, &ask->unsent);
    }
    while (ask->sent < ask->unsent.len &&
           http_waiting(ask->request) < HTTP_WAITING_MAX) {
        size_t left = ask->unsent.len - ask->sent;
        size_t now = min_size(left, PIECE);

        http_write(ask->request, slice_make(ask->unsent.data + ask->sent, now));
        ask->sent += now;
    }
    if (ask->sent < ask->unsent.len) {
        return; /* The http_on_drained() callback will continue. */
    }
    buf_clear(&ask->unsent);
    ask->sent = 0;
    if (ask->complete) {
        http_end(ask->request);
        free_ask(ask);
    }
}

static void on_gone(void *arg)
{
    struct ask *ask = arg;

    atomic_store(&ask->gone, true);
    if (ask->complete || ask->rest != NULL) {
        send_more(ask);
    }
}

static void take_piece(void *arg)
{
    struct piece *piece = arg;
    struct ask *ask = piece->ask;

    if (!ask->begun && piece->status == 405) {
        http_add_header(ask->request, "Allow", "POST");
    }
    /* Most responses fit in a single piece. */
    if (!ask->begun && piece->last) {
        http_answer(ask->request, piece->status, ask->type,
                    buf_bytes(&piece->text));
        free_ask(ask);
        buf_finish(&piece->text);
        mem_free(piece);
        return;
    }
    if (!ask->begun) {
        ask->begun = true;
        http_begin(ask->request, piece->status, ask->type);
        http_on_drained(ask->request, send_more, ask);
    }
    buf_append(&ask->unsent, buf_bytes(&piece->text));
    http_hold(ask->request, ask->unsent.capacity);
    ask->rest = piece->rest;
    ask->complete = piece->last;
    buf_finish(&piece->text);
    mem_free(piece);
    send_more(ask);
}

static void put_ask(struct web_listener *listener, struct http_request *request,
                    const struct admin_request *wanted, const char *type)
{
    struct ask *ask = MEM_NEW(struct ask);

    ask->listener = listener;
    ask->request = request;
    ask->wanted = *wanted;
    ask->wanted.post = http_method(request) == HTTP_POST;
    ask->wanted.cross_site = http_is_cross_site(request);
    ask->wanted.body = http_body(request);
    ask->wanted.verbose = http_query(request, "verbose");
    ask->wanted.exclude = http_query(request, "exclude");
    ask->wanted.trace_mask = http_query(request, "traceMask");
    ask->wanted.authorization = http_header(request, "Authorization");
    ask->wanted.address = http_client(request);
    ask->wanted.certificate = http_certificate(request);
    ask->type = type;
    http_on_gone(request, on_gone, ask);
    list_push_back(&listener->asks, &ask->asks);
    mailbox_put(&listener->web->inbox, &ask->link);
}

static bool is_refused(struct http_request *request)
{
    enum http_method method = http_method(request);

    if (method == HTTP_GET || method == HTTP_HEAD || method == HTTP_POST) {
        return false;
    }
    http_refuse_method(request, "GET, HEAD, POST", "method_not_allowed");
    return true;
}

/* Responds with an HTML list of links to all commands, as ZooKeeper does. */
static void list_commands(struct http_request *request)
{
    const char *name, *path = http_path(request);
    int len = (int)(strlen(path) - strlen(http_path_rest(request)));
    struct buf text = {0};

    for (size_t i = 0; (name = admin_command_name(i)) != NULL; i++) {
        buf_printf(&text, "<a href=\"%.*s/%s\">%s</a>\n<br/>\n", len, path,
                   name, name);
    }
    http_answer(request, 200, "text/html; charset=utf-8", buf_bytes(&text));
    buf_finish(&text);
}

static void on_command(void *arg, struct http_request *request)
{
    const char *rest = http_path_rest(request);

    if (is_refused(request)) {
        return;
    }
    if (rest[0] == '\0' || rest[1] == '\0') {
        list_commands(request);
        return;
    }
    put_ask(arg, request, &(struct admin_request){.name = rest + 1},
            "application/json");
}

static void on_page(void *arg, struct http_request *request)
{
    const char *path = http_path(request);
    const char *type = "text/plain; charset=utf-8";

    if (is_refused(request)) {
        return;
    }
    if (http_path_rest(request)[0] != '\0') {
        http_error(request, 404, "not_found", "there is no %s", path);
        return;
    }
    if (strcmp(path, "/metrics") == 0) {
        type = "text/plain; version=0.0.4; charset=utf-8";
    } else if (strcmp(path, "/version") == 0) {
        type = "application/json";
    }
    put_ask(arg, request, &(struct admin_request){.path = path}, type);
}

/* ---- Functions that run on the loop thread ---- */

static void on_wake(evutil_socket_t fd, short what, void *arg)
{
    struct admin_web *web = arg;
    struct list *at;

    (void)fd;
    (void)what;
    while ((at = mailbox_take(&web->inbox)) != NULL) {
        struct ask *ask = LIST_ENTRY(at, struct ask, link);

        ask->job = admin_ask(web->loop, &ask->wanted);
        ask->dumps = admin_job_dumps(ask->job);
        /* Health checks and other pages go ahead of the queued commands. */
        if (ask->wanted.path != NULL) {
            list_push_front(&web->jobs, at);
        } else {
            list_push_back(ask->dumps ? &web->dumps : &web->jobs, at);
        }
    }
}

struct admin_web *admin_web_create(struct event_base *base, struct loop *loop)
{
    struct admin_web *web = MEM_NEW(struct admin_web);

    web->loop = loop;
    list_init(&web->jobs);
    list_init(&web->dumps);
    list_init(&web->main.asks);
    list_init(&web->metrics.asks);
    mailbox_init(&web->inbox);
    web->wake =
        event_new(base, web->inbox.fd, EV_READ | EV_PERSIST, on_wake, web);
    CHECK(web->wake != NULL && event_add(web->wake, NULL) == 0);
    return web;
}

void admin_web_route(struct admin_web *web, struct http *http,
                     const char *commands)
{
    web->main.web = web;
    web->main.http = http;
    http_route(http, commands, 0, on_command, &web->main);
    http_route(http, "/livez", HTTP_ANY_NAME, on_page, &web->main);
    http_route(http, "/readyz", HTTP_ANY_NAME, on_page, &web->main);
    http_route(http, "/version", HTTP_ANY_NAME, on_page, &web->main);
    http_route(http, "/metrics", HTTP_ANY_NAME, on_page, &web->main);
}

void admin_web_route_metrics(struct admin_web *web, struct http *http)
{
    web->metrics.web = web;
    web->metrics.http = http;
    http_route(http, "/metrics", HTTP_ANY_NAME, on_page, &web->metrics);
}

/* Returns true if a waiting dump may start. Only one runs at a time, and only
 * after the previous one's output has been sent. */
static bool may_dump(const struct admin_web *web)
{
    return !list_empty(&web->dumps) && admin_may_dump(web->loop) &&
           !atomic_load(&web->dump_unsent);
}

bool admin_web_has_work(const struct admin_web *web)
{
    return !list_empty(&web->jobs) || may_dump(web);
}

void admin_web_work(struct admin_web *web)
{
    struct piece *piece;
    struct ask *ask;
    struct list *at;

    if (may_dump(web)) {
        at = web->dumps.next;
        list_remove(at);
        list_push_front(&web->jobs, at);
        atomic_store(&web->dump_unsent, true);
    }
    if (list_empty(&web->jobs)) {
        return;
    }
    at = web->jobs.next;
    ask = LIST_ENTRY(at, struct ask, link);
    list_remove(at);
    piece = MEM_NEW(struct piece);
    piece->ask = ask;
    piece->last = atomic_load(&ask->gone) || admin_step(ask->job, &piece->text);
    piece->status = admin_status(ask->job);
    if (piece->last) {
        admin_end(ask->job);
        ask->job = NULL;
    } else if (admin_part(ask->job)) {
        piece->rest = ask->job;
        ask->job = NULL;
    } else {
        list_push_back(&web->jobs, at);
        /* Do not wake the listener thread for an empty piece. */
        if (piece->text.len == 0) {
            buf_finish(&piece->text);
            mem_free(piece);
            return;
        }
    }
    http_post(ask->listener->http, take_piece, piece);
}

static void end_jobs(struct list *jobs)
{
    LIST_EACH (jobs, at, after) {
        struct ask *ask = LIST_ENTRY(at, struct ask, link);

        list_remove(at);
        admin_end(ask->job);
    }
}

void admin_web_stop(struct admin_web *web)
{
    event_free(web->wake);
    end_jobs(&web->jobs);
    end_jobs(&web->dumps);
}

static void free_asks(const struct web_listener *listener)
{
    LIST_EACH (&listener->asks, at, after) {
        free_ask(LIST_ENTRY(at, struct ask, asks));
    }
}

void admin_web_destroy(struct admin_web *web)
{
    while (mailbox_take(&web->inbox) != NULL) {
    }
    free_asks(&web->main);
    free_asks(&web->metrics);
    mailbox_finish(&web->inbox);
    mem_free(web);
}
