/* An HTTP/1.1 listener on a thread of its own, and what its handlers do.
 *
 * Threads. Handlers and all functions that take a struct http_request run on
 * the listener's thread only, and never block. Other threads reach it by
 * http_post(): a handler passes its question on, and the answer is posted back.
 *
 * A request lives until it is answered: http_answer(), http_error() or
 * http_end() free it. If the client goes away before, the request stays, what
 * is written to it is dropped, and it is answered as if nothing had happened;
 * http_on_gone() is for handlers that would rather end early. So nobody ever
 * holds a request that is not there any more, until http_stop().
 *
 * Before a handler is called the listener has checked sizes, times, the Host
 * header, and that no other site's page is behind a request that changes
 * something (guard.h). */
#ifndef CORRAL_HTTP_HTTP_H
#define CORRAL_HTTP_HTTP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/buf.h"

struct event_base;
struct http;
struct http_request;
struct tls_context;
struct tls_id_rule;

/* ---- the listener -------------------------------------------------------- */

enum http_speaks { HTTP_PLAIN, HTTP_TLS, HTTP_EITHER };

/* All zero but port is fine. */
struct http_settings {
    const char *address; /* to listen on, an IP address; NULL: all */
    uint16_t port;       /* 0: any free one, see http_port() */
    /* Names besides IP addresses, "localhost", names without a dot and the
     * machine's own by which browsers may reach the listener: "a.example,
     * b.example"; "*": any. */
    const char *names;
    enum http_speaks speaks;
    const struct tls_context *tls; /* not for HTTP_PLAIN; see http_set_tls() */
    const struct tls_id_rule *ids; /* for http_certificate() */
    int nice;                      /* added to the thread's, as by nice(1) */
    int idle_ms;                   /* a connection without request; 0: 60 s */
    size_t connections_max;        /* 0: 1,000 */
    size_t body_max;               /* bytes of one request; 0: 2 MB */
    size_t bodies_max; /* of all requests that are being received or answered;
                          0: 64 MB */
    size_t memory_max; /* bytes that clients make the listener and its handlers
                          hold; 0: 256 MB */
};

/* Binds the port. ERR_IO, with the reason in one line in why: the port is
 * taken, the address is not ours. */
int http_open(const struct http_settings *settings, struct http **opened,
              struct buf *why);
/* Ends the thread, when it runs, and frees the listener. Answers that are
 * complete are sent for at most a second. http_on_gone() is called for all
 * other requests, and none may be used afterwards. Nobody may post any more.
 * NULL is fine. */
void http_stop(struct http *http);

typedef void http_handler_fn(void *arg, struct http_request *request);
enum http_route_flags {
    /* Answers under any Host header: for what machines ask for by names that
     * nobody configures (metrics, health), and nothing else. */
    HTTP_ANY_NAME = 1,
};
/* Requests whose path is prefix, or is below it, go to fn; the longest prefix
 * wins. Only before http_start(). prefix: as "/v1", or "/" for all others;
 * it must live as long as the listener. */
void http_route(struct http *http, const char *prefix, int flags,
                http_handler_fn *fn, void *arg);
void http_start(struct http *http);

uint16_t http_port(const struct http *http);
/* What the thread runs, for events of handlers. Used on that thread only, and
 * before http_start(). */
struct event_base *http_base(const struct http *http);
/* Runs fn on the listener's thread, in the order of the calls. Any thread. What
 * is posted before http_stop() has run when that returns. */
void http_post(struct http *http, void (*fn)(void *arg), void *arg);
/* The value that browsers must send back in the header Corral-Token. The
 * listener's thread. */
const char *http_token(const struct http *http);
/* For connections from now on. Any thread; the old context may be destroyed
 * when this has returned. */
void http_set_tls(struct http *http, const struct tls_context *tls);

/* ---- a request ----------------------------------------------------------- */

enum http_method {
    HTTP_GET,
    HTTP_HEAD, /* answer it as GET: the body is left out by itself */
    HTTP_POST,
    HTTP_PUT,
    HTTP_DELETE,
    HTTP_PATCH,
    HTTP_OPTIONS
};

/* Texts live as long as the request. */
enum http_method http_method(const struct http_request *request);
/* Decoded, from its first "/"; has no NUL inside. */
const char *http_path(const struct http_request *request);
/* What follows the route's prefix: "" or a text that begins with "/". */
const char *http_path_rest(const struct http_request *request);
/* Decoded value of the first parameter of that name; "" for one without "=";
 * NULL: not there. */
const char *http_query(const struct http_request *request, const char *name);
/* The nth parameter's name, or NULL behind the last: for handlers that refuse
 * those that they do not know. */
const char *http_query_name(const struct http_request *request, size_t n);
/* And its value. */
const char *http_query_value(const struct http_request *request, size_t n);
const char *http_header(const struct http_request *request, const char *name);
/* The nth header of that name, from 0 on; or NULL. */
const char *http_header_at(const struct http_request *request, const char *name,
                           size_t n);
struct slice http_body(const struct http_request *request);
/* "192.0.2.7" or "2001:db8::7". */
const char *http_client(const struct http_request *request);
const struct sockaddr_storage *
http_client_address(const struct http_request *request);
/* Returns the address of this machine that the client connected to. */
const struct sockaddr_storage *
http_local_address(const struct http_request *request);
/* The x509 id of the client's certificate, or NULL: by the settings' ids. */
const char *http_certificate(const struct http_request *request);
bool http_is_tls(const struct http_request *request);
/* Does a page of another site ask? Requests by POST, PUT and DELETE are checked
 * before they are handed out: this is for a GET that changes something. */
bool http_is_cross_site(const struct http_request *request);

/* How many bytes the handler keeps for the answer now. Over the settings'
 * memory_max the connection that holds most ends. */
void http_hold(struct http_request *request, size_t bytes);
/* For an answer that lasts as long as the client likes. False: half of all
 * connections have one, and this one is to be refused. */
bool http_may_last(struct http_request *request);

/* ---- its answer ---------------------------------------------------------- */

/* Before the answer begins. A value from outside is cut at its first control
 * character. The listener itself sends Date, Content-Length, Cache-Control:
 * no-store (unless it is given here), and what keeps pages safe. */
void http_add_header(struct http_request *request, const char *name,
                     const char *value);
/* The whole answer. type: as "application/json"; NULL: no body. */
void http_answer(struct http_request *request, int status, const char *type,
                 struct slice body);
/* The same, for a method that the path does not know: 405, or what OPTIONS asks
 * for. allowed: as "GET, HEAD"; name: as http_error(). */
void http_refuse_method(struct http_request *request, const char *allowed,
                        const char *name);
/* {"error": name, "message": "..."} */
void http_error(struct http_request *request, int status, const char *name,
                const char *format, ...) __attribute__((format(printf, 4, 5)));

/* An answer in pieces. Each piece is on its way when the handler returns. */
void http_begin(struct http_request *request, int status, const char *type);
void http_write(struct http_request *request, struct slice piece);
void http_end(struct http_request *request);
/* Bytes that the client has not taken yet. A handler with much to write stops
 * at HTTP_WAITING_MAX and goes on in http_on_drained(). Without that, a client
 * that lets ten times as much wait is disconnected. So is each that takes
 * nothing for 30 s. */
#define HTTP_WAITING_MAX ((size_t)256 * 1024)
size_t http_waiting(const struct http_request *request);
/* Called each time when all has been taken. */
void http_on_drained(struct http_request *request, void (*fn)(void *arg),
                     void *arg);

/* fn is called once when the client goes away before the answer is complete.
 * The request must still be answered, now or later. NULL: nobody. */
void http_on_gone(struct http_request *request, void (*fn)(void *arg),
                  void *arg);
bool http_is_gone(const struct http_request *request);

#endif
