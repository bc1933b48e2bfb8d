/* Tests the HTTP listener over real sockets. */
#include <criterion/criterion.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "fixture.h"
#include "io/tls/tls.h"
#include "tests/support/certificates.h"

#define HOST "Host: 127.0.0.1\r\n"
#define LAST HOST "Connection: close\r\n"

static struct http *http;
static struct http_request *kept; /* by /later */
static sem_t happened;

/* Responds with a description of the request. */
static void echo(void *arg, struct http_request *request)
{
    struct buf text = {0};
    const char *value = http_query(request, "q");

    buf_printf(&text, "%s%d %s %s q=%s %s ", (const char *)arg,
               http_method(request), http_path(request),
               http_path_rest(request), value == NULL ? "-" : value,
               http_client_ip(request));
    buf_append(&text, http_body(request));
    http_add_header(request, "X-Value", "a\r\nSet-Cookie: b");
    http_answer(request, 200, "text/plain", buf_bytes(&text));
    buf_deinit(&text);
}

static void tell_who(void *arg, struct http_request *request)
{
    const char *certificate = http_certificate_id(request);
    struct buf text = {0};

    (void)arg;
    buf_printf(&text, "%s %s", http_is_tls(request) ? "tls" : "plain",
               certificate == NULL ? "-" : certificate);
    http_answer(request, 200, "text/plain", buf_bytes(&text));
    buf_deinit(&text);
}

static void on_event(void *arg)
{
    (void)arg;
    sem_post(&happened);
}

static void keep(void *arg, struct http_request *request)
{
    (void)arg;
    kept = request;
    http_on_disconnect(request, on_event, NULL);
    sem_post(&happened);
}

static void answer_kept(void *arg)
{
    http_answer(kept, 200, "text/plain", slice_from_text(arg));
}

/* Writes ten million bytes as fast as the client reads them. */
static size_t written;
static void write_much(void *arg)
{
    struct http_request *request = arg;
    static char piece[50 * 1000];

    while (written < 10 * 1000 * 1000 &&
           http_unsent_bytes(request) < HTTP_UNSENT_MAX) {
        memset(piece, 'a' + (int)(written / sizeof(piece) % 26), sizeof(piece));
        http_write(request, slice_make(piece, sizeof(piece)));
        written += sizeof(piece);
    }
    if (written == 10 * 1000 * 1000) {
        http_end_stream(request);
    }
}

static void stream(void *arg, struct http_request *request)
{
    (void)arg;
    written = 0;
    http_begin_stream(request, 200, "text/plain");
    http_on_drained(request, write_much, request);
    write_much(request);
}

/* Claims as many bytes of handler memory as q specifies, and does not
 * respond. */
static void hoard(void *arg, struct http_request *request)
{
    (void)arg;
    kept = request;
    http_set_handler_memory(request,
                            strtoul(http_query(request, "q"), NULL, 10));
    sem_post(&happened);
}

static void last(void *arg, struct http_request *request)
{
    (void)arg;
    if (http_try_mark_long_lived(request)) {
        sem_post(&happened);
    } else {
        http_error(request, 503, "BUSY", "too many");
    }
}

/* Simulates the work for many responses, with a separate event for each
 * piece. */
enum { PIECES = 400 };
static atomic_int pieces_done;
static void work(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    (void)arg;
    if (pieces_done++ == 0) {
        sem_post(&happened);
    }
    (void)poll(NULL, 0, 5);
}

static void begin_work(void *arg, struct http_request *request)
{
    static const struct timeval now = {0, 0};

    (void)arg;
    for (int i = 0; i < PIECES; i++) {
        cr_assert_eq(event_base_once(http_event_base(http), -1, EV_TIMEOUT,
                                     work, NULL, &now),
                     0);
    }
    http_answer(request, 200, NULL, (struct slice){0});
}

static void open_with(struct http_settings settings)
{
    struct buf why = {0};

    settings.address = "127.0.0.1";
    cr_assert_eq(http_open(&settings, &http, &why), 0);
    cr_assert_eq(sem_init(&happened, 0, 0), 0);
    http_route(http, "/", 0, echo, "");
    http_route(http, "/open", HTTP_ANY_NAME, echo, "open ");
    http_route(http, "/later", 0, keep, NULL);
    http_route(http, "/much", 0, stream, NULL);
    http_route(http, "/who", 0, tell_who, NULL);
    http_route(http, "/hoard", 0, hoard, NULL);
    http_route(http, "/last", 0, last, NULL);
    http_route(http, "/work", 0, begin_work, NULL);
    http_start(http);
}

static void setup(void)
{
    open_with((struct http_settings){.names = "known.example"});
}

static void teardown(void)
{
    http_stop(http);
}

TestSuite(http_listener, .init = setup, .fini = teardown, .timeout = 60);

static bool says(const char *answer, const char *what)
{
    return strstr(answer, what) != NULL;
}

Test(http_listener, keep_alive_and_pipelined_requests_are_answered_in_order)
{
    int fd = talk_connect(http);
    const char *answer;

    talk_send(fd, "GET /a?q=1 HTTP/1.1\r\n" HOST "\r\n");
    answer = talk_read(fd);
    cr_expect(says(answer, "HTTP/1.1 200 OK\r\n"), "%s", answer);
    cr_expect(says(answer, "\r\n\r\n0 /a /a q=1 127.0.0.1 "), "%s", answer);
    cr_expect(says(answer, "nosniff"));
    cr_expect(says(answer, "X-Value: a\r\n"));
    cr_expect_not(says(answer, "Set-Cookie"));
    /* Send two requests at once, of which the second is incomplete. */
    talk_send(fd, "POST /open/b HTTP/1.1\r\n" HOST
                  "Content-Length: 3\r\n\r\nxyzHEAD /c HTTP/1.1\r\nHo");
    answer = talk_read(fd);
    cr_expect(says(answer, "open 2 /open/b /b q=- 127.0.0.1 xyz"), "%s",
              answer);
    talk_send(fd, "st: localhost:1\r\nConnection: close\r\n\r\n");
    answer = talk_read_all(fd);
    cr_expect(says(answer, "Content-Length: "));
    cr_expect(says(answer, "Connection: close"));
    cr_expect_str_eq(strstr(answer, "\r\n\r\n"), "\r\n\r\n");
}

Test(http_listener, new_request_is_answered_while_a_long_request_is_in_progress)
{
    int busy = talk_connect(http), fd;

    talk_send(busy, "GET /work HTTP/1.1\r\n" LAST "\r\n");
    sem_wait(&happened);
    fd = talk_connect(http);
    talk_send(fd, "GET /open HTTP/1.1\r\n" LAST "\r\n");
    cr_expect(says(talk_read_all(fd), "open 0"));
    cr_expect_lt(pieces_done, PIECES);
    close(busy);
}

Test(http_listener, chunked_request_bodies_are_accepted)
{
    int fd = talk_connect(http);

    talk_send(fd, "PUT / HTTP/1.1\r\n" LAST "Transfer-Encoding: chunked\r\n"
                  "Expect: 100-continue\r\n\r\n");
    cr_expect_str_eq(talk_read_until(fd, "\r\n\r\n"),
                     "HTTP/1.1 100 Continue\r\n\r\n");
    talk_send(fd, "2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
    cr_expect(says(talk_read_all(fd), " abc"));
}

Test(http_listener, invalid_and_cross_site_requests_get_the_right_error)
{
    static const struct {
        const char *status, *request;
    } cases[] = {
        {" 400 ", "what?\r\n\r\n"},
        {" 413 ", "PUT / HTTP/1.1\r\n" HOST "Content-Length: 3000000\r\n\r\n"},
        {"PROXY protocol", "PROXY TCP4 10.0.0.1 10.0.0.2 5000 8080\r\n"
                           "GET / HTTP/1.1\r\n" LAST "\r\n"},
        {"PROXY protocol", "\r\n\r\n"}, /* PROXY version 2 starts like this. */
        {" 421 ", "GET / HTTP/1.1\r\nHost: evil.example\r\n"
                  "Connection: close\r\n\r\n"},
        {" 200 ", "GET /open HTTP/1.1\r\nHost: evil.example\r\n"
                  "Connection: close\r\n\r\n"},
        {" 200 ", "GET / HTTP/1.1\r\nHost: Known.example:8\r\n"
                  "Connection: close\r\n\r\n"},
        {" 403 ",
         "POST / HTTP/1.1\r\n" LAST "Origin: http://evil.example\r\n\r\n"},
        {" 403 ", "POST / HTTP/1.1\r\n" LAST "Sec-Fetch-Site: cross-site\r\n"
                  "\r\n"},
        {"\"TOKEN\"", "POST / HTTP/1.1\r\n" LAST "Origin: http://127.0.0.1\r\n"
                      "\r\n"},
        {"\"TOKEN\"", "POST / HTTP/1.1\r\n" LAST
                      "Corral-Token: 00000000000000000000000000000000\r\n\r\n"},
        {" 200 ", "GET / HTTP/1.1\r\n" LAST "Sec-Fetch-Site: cross-site\r\n"
                  "\r\n"},
    };
    struct buf head = {0};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *answer = talk(http, cases[i].request);

        cr_expect(says(answer, cases[i].status), "%s%s", cases[i].request,
                  answer);
    }
    buf_append_text(&head, "GET / HTTP/1.1\r\n" HOST "X: ");
    for (int i = 0; i < 17 * 1024; i++) {
        buf_append_text(&head, "x");
    }
    buf_append(&head, slice_make("", 1));
    cr_expect(says(talk(http, (char *)head.data), " 431 "));
    buf_deinit(&head);
}

/* The proxy sets the Host header to its own name for this listener. */
Test(http_listener, same_origin_writes_are_accepted_behind_a_proxy)
{
    static const struct {
        const char *answer, *headers;
        bool token;
    } cases[] = {
        {" 200 ", "Origin: http://localhost:81\r\n", true},
        {" 200 ",
         "Origin: https://known.example\r\n"
         "Sec-Fetch-Site: same-origin\r\n",
         true},
        {"\"CROSS_SITE\"", "Origin: http://localhost:81\r\n", false},
        {"\"CROSS_SITE\"",
         "Origin: http://localhost:81\r\n"
         "Sec-Fetch-Site: same-site\r\n",
         true},
        /* A third party's name that resolves to the proxy's address. */
        {"\"CROSS_SITE\"",
         "Origin: http://evil.example\r\n"
         "Sec-Fetch-Site: same-origin\r\n",
         true},
        {"\"CROSS_SITE\"", "Origin: null\r\n", true},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct buf request = {0};
        const char *answer;

        buf_printf(&request, "POST / HTTP/1.1\r\n" LAST "%s", cases[i].headers);
        if (cases[i].token) {
            buf_printf(&request, "Corral-Token: %s\r\n", http_csrf_token(http));
        }
        buf_append(&request, slice_make("\r\n", 3));
        answer = talk(http, (char *)request.data);
        cr_expect(says(answer, cases[i].answer), "%s%s", (char *)request.data,
                  answer);
        buf_deinit(&request);
    }
}

Test(http_listener, response_can_be_posted_from_another_thread)
{
    int fd = talk_connect(http);

    talk_send(fd, "GET /later HTTP/1.1\r\n" LAST "\r\n");
    /* A half-closed connection must still receive its response. */
    cr_assert_eq(shutdown(fd, SHUT_WR), 0);
    cr_assert_eq(sem_wait(&happened), 0);
    http_post(http, answer_kept, "at last");
    cr_expect(says(talk_read_all(fd), "at last"));
}

static void begin_kept(void *arg)
{
    (void)arg;
    http_begin_stream(kept, 200, "text/event-stream");
    http_write(kept, SLICE_LITERAL(": hello\n\n"));
}

static void end_kept(void *arg)
{
    (void)arg;
    cr_assert(http_is_disconnected(kept));
    http_write(kept, SLICE_LITERAL("to nobody"));
    http_end_stream(kept);
    sem_post(&happened);
}

Test(http_listener, handler_is_notified_when_a_streaming_client_disconnects)
{
    int fd = talk_connect(http);

    talk_send(fd, "GET /later HTTP/1.1\r\n" HOST "\r\n");
    cr_assert_eq(sem_wait(&happened), 0);
    http_post(http, begin_kept, NULL);
    (void)talk_read_until(fd, ": hello\n\n\r\n");
    (void)close(fd);
    cr_assert_eq(sem_wait(&happened), 0); /* the disconnect callback */
    http_post(http, end_kept, NULL);
    cr_assert_eq(sem_wait(&happened), 0);
}

Test(http_listener, large_stream_is_delivered_completely_with_backpressure)
{
    const char *body,
        *answer = talk(http, "GET /much HTTP/1.0\r\n" HOST "\r\n");

    body = strstr(answer, "\r\n\r\n") + 4;
    cr_expect_eq(strlen(body), 10 * 1000 * 1000);
    cr_expect_eq(body[strlen(body) - 1], 'a' + 199 % 26);
}

Test(http_listener,
     stopping_the_listener_closes_connections_with_unanswered_requests)
{
    int fd = talk_connect(http);

    talk_send(fd, "GET /later HTTP/1.1\r\n" HOST "\r\n");
    cr_assert_eq(sem_wait(&happened), 0);
    http_stop(http);
    http = NULL;
    cr_expect_eq(sem_trywait(&happened), 0); /* the disconnect callback */
    cr_expect_str_eq(talk_read_all(fd), "");
}

Test(http_listener, opening_a_listener_reports_that_the_address_is_in_use)
{
    struct http_settings settings = {.address = "127.0.0.1",
                                     .port = http_port(http)};
    struct http *second = NULL;
    struct buf why = {0};

    cr_expect_eq(http_open(&settings, &second, &why), ERR_IO);
    cr_expect(slice_equal_text(buf_bytes(&why), "Address already in use"));
    buf_deinit(&why);
}

Test(http_limits, oldest_idle_connection_is_evicted_at_the_connection_limit,
     .fini = teardown, .timeout = 60)
{
    int idle[2], fd;

    open_with((struct http_settings){.connections_max = 2});
    for (int i = 0; i < 2; i++) {
        idle[i] = talk_connect(http);
        talk_send(idle[i], "GET / HTTP/1.1\r\n" HOST "\r\n");
        (void)talk_read(idle[i]);
    }
    fd = talk_connect(http);
    talk_send(fd, "GET / HTTP/1.1\r\n" LAST "\r\n");
    cr_expect(says(talk_read_all(fd), " 200 "));
    cr_expect_str_eq(talk_read_all(idle[0]), ""); /* The oldest was closed. */
    (void)close(idle[1]);
}

/* A new client arrives while the only connection is waiting for its handler. */
Test(http_limits, busy_connection_is_evicted_only_after_its_response_is_sent,
     .fini = teardown, .timeout = 60)
{
    int busy, fd;

    open_with((struct http_settings){.connections_max = 1});
    busy = talk_connect(http);
    talk_send(busy, "GET /later HTTP/1.1\r\n" HOST "\r\n");
    cr_assert_eq(sem_wait(&happened), 0);
    fd = talk_connect(http);
    talk_send(fd, "GET / HTTP/1.1\r\n" LAST "\r\n");
    for (int i = 0; i < 2; i++) { /* two event loop iterations */
        http_post(http, on_event, NULL);
        cr_assert_eq(sem_wait(&happened), 0);
    }
    http_post(http, answer_kept, "late");
    cr_expect(says(talk_read_all(fd), " 200 "));
    cr_expect(says(talk_read(busy), "late"));
    (void)close(busy);
}

/* Also accepts a reset, because the listener may not have read all the data. */
static void expect_closed(int fd)
{
    char byte;
    ssize_t got = talk_recv(fd, &byte, 1);

    cr_expect(got == 0 || (got < 0 && errno == ECONNRESET), "%zd %d", got,
              errno);
}

Test(http_limits,
     connection_with_an_incomplete_request_is_evicted_for_a_new_client,
     .fini = teardown, .timeout = 60)
{
    static const char *const parts[] = {"GET / HTTP/1.1\r\nHo",
                                        "PUT / HTTP/1.1\r\n" HOST
                                        "Content-Length: 9\r\n\r\nx"};

    open_with((struct http_settings){.connections_max = 1});
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        int fd = talk_connect(http);

        talk_send(fd, parts[i]);
        cr_expect(says(talk(http, "GET / HTTP/1.1\r\n" LAST "\r\n"), " 200 "));
        expect_closed(fd);
    }
}

Test(http_limits, streams_are_limited_to_half_of_the_connection_limit,
     .fini = teardown, .timeout = 60)
{
    int fds[3];

    open_with((struct http_settings){.connections_max = 4});
    for (int i = 0; i < 3; i++) {
        fds[i] = talk_connect(http);
        talk_send(fds[i], "GET /last HTTP/1.1\r\n" HOST "\r\n");
        if (i < 2) {
            cr_assert_eq(sem_wait(&happened), 0);
        }
    }
    cr_expect(says(talk_read(fds[2]), " 503 "));
    cr_expect(says(talk(http, "GET / HTTP/1.1\r\n" LAST "\r\n"), " 200 "));
}

/* Handlers may use three of the four connections. The last one is reserved for
 * health checks. */
Test(http_limits, health_checks_have_a_spare_slot, .fini = teardown,
     .timeout = 60)
{
    open_with((struct http_settings){.connections_max = 4});
    for (int i = 0; i < 3; i++) {
        talk_send(talk_connect(http), "GET /later HTTP/1.1\r\n" HOST "\r\n");
        cr_assert_eq(sem_wait(&happened), 0);
    }
    cr_expect(says(talk(http, "GET / HTTP/1.1\r\n" LAST "\r\n"), " 503 "));
    cr_expect(says(talk(http, "GET /open HTTP/1.1\r\n" LAST "\r\n"), " 200 "));
}

Test(http_limits, largest_memory_user_is_disconnected_at_the_limit,
     .fini = teardown, .timeout = 60)
{
    struct http_request *hoarded;
    int greedy, modest;

    open_with((struct http_settings){.memory_max = 1000 * 1000});
    greedy = talk_connect(http);
    talk_send(greedy, "GET /hoard?q=900000 HTTP/1.1\r\n" HOST "\r\n");
    cr_assert_eq(sem_wait(&happened), 0);
    hoarded = kept;
    modest = talk_connect(http);
    talk_send(modest, "GET /hoard?q=200000 HTTP/1.1\r\n" HOST "\r\n");
    cr_assert_eq(sem_wait(&happened), 0);
    cr_expect_str_eq(talk_read_all(greedy), "");
    /* The memory remains in use until the request has been answered. */
    cr_expect(says(talk(http, "GET / HTTP/1.1\r\n" LAST "\r\n"), " 503 "));
    cr_expect(says(talk(http, "GET /open HTTP/1.1\r\n" LAST "\r\n"), " 200 "));
    http_post(http, answer_kept, "modest");
    cr_expect(says(talk_read(modest), "modest"));
    kept = hoarded;
    http_post(http, answer_kept, "greedy");
    cr_expect(says(talk(http, "GET / HTTP/1.1\r\n" LAST "\r\n"), " 200 "));
}

Test(http_limits, body_limit_counts_only_bytes_that_have_arrived,
     .fini = teardown, .timeout = 60)
{
    int fd;

    open_with((struct http_settings){.bodies_max = 3});
    fd = talk_connect(http);
    talk_send(fd, "PUT / HTTP/1.1\r\n" HOST "Content-Length: 3\r\n"
                  "Expect: 100-continue\r\n\r\n");
    (void)talk_read_until(fd, "\r\n\r\n");
    cr_expect(says(talk(http, "PUT / HTTP/1.1\r\n" LAST "Content-Length: 3\r\n"
                              "\r\nabc"),
                   " 200 "));
    talk_send(fd, "ab");
    cr_expect(says(talk(http, "PUT / HTTP/1.1\r\n" LAST "Content-Length: 4\r\n"
                              "\r\nabcd"),
                   " 503 "));
    (void)close(fd);
}

static void await_input(int fd)
{
    cr_assert_eq(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 30000),
                 1, "no answer");
}

/* Sends a request over TLS with the given certificate, and stores the
 * response. */
static void ask_by_tls(const struct certificate *own,
                       const struct certificate *authority, struct buf *answer)
{
    const struct tls_settings settings = {.own.file = own->file,
                                          .trust.file = authority->file,
                                          .peer = TLS_PEER_MUST};
    const struct slice request =
        SLICE_LITERAL("GET /who HTTP/1.1\r\n" LAST "\r\n");
    struct tls_context *context;
    struct tls_stream *stream;
    int fd = talk_connect(http);
    char bytes[4096];
    ssize_t got;

    cr_assert_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    cr_assert_eq(tls_context_create(&settings, &context, answer), 0);
    stream = tls_stream_create(context, fd, "server.test");
    while ((got = tls_handshake(stream)) == ERR_BUSY) {
        await_input(fd);
    }
    cr_assert_eq(got, 0, "%s", tls_error_message(stream));
    cr_assert_eq(tls_send(stream, request.ptr, request.len),
                 (ssize_t)request.len);
    cr_assert_eq(tls_flush(stream), 0);
    while ((got = tls_recv(stream, bytes, sizeof(bytes))) != 0) {
        if (got > 0) {
            buf_append(answer, slice_make(bytes, (size_t)got));
        } else {
            cr_assert_eq(errno, EAGAIN);
            await_input(fd);
        }
    }
    buf_append(answer, slice_make("", 1));
    tls_stream_destroy(stream);
    tls_context_destroy(context);
    (void)close(fd);
}

Test(http_limits, one_port_serves_http_and_https, .fini = teardown,
     .timeout = 60)
{
    struct certificate authority, server, client;
    struct tls_settings settings = {.server = true, .peer = TLS_PEER_MAY};
    struct tls_context *context;
    struct buf answer = {0};
    int slow;

    certificate_make(&authority, "authority", "ca", NULL);
    certificate_make(&server, "server", "server.test", &authority);
    certificate_make(&client, "ada", "client.test", &authority);
    settings.own.file = server.file;
    settings.trust.file = authority.file;
    cr_assert_eq(tls_context_create(&settings, &context, &answer), 0);
    open_with((struct http_settings){.speaks = HTTP_EITHER, .tls = context});
    slow = talk_connect(http);
    cr_expect(says(talk(http, "GET /who HTTP/1.1\r\n" LAST "\r\n"), "plain -"));
    /* A client that stalls in the middle of a TLS record must not block
     * others. */
    talk_send(slow, "\x16\x03\x01");
    ask_by_tls(&client, &authority, &answer);
    cr_expect(says((char *)answer.data, "tls CN=ada"), "%s",
              (char *)answer.data);
    (void)close(slow);
    buf_deinit(&answer);
    tls_context_destroy(context);
    (void)unlink(authority.file);
    (void)unlink(server.file);
    (void)unlink(client.file);
}

Test(http_limits, idle_connection_is_closed, .fini = teardown, .timeout = 60)
{
    int fd;

    open_with((struct http_settings){.idle_ms = 1});
    fd = talk_connect(http);
    talk_send(fd, "GET / HTTP/1.1\r\n" HOST "\r\n");
    (void)talk_read(fd);
    cr_expect_str_eq(talk_read_all(fd), "");
}
