/* An HTTP/1.1 server that runs on its own thread, and the API for its request
 * handlers.
 *
 * Handlers, and all functions that take a struct http_request, run only on the
 * listener's thread and must not block. To do work on another thread, a handler
 * passes the work to that thread, which delivers the result with http_post().
 *
 * A request remains valid until http_answer(), http_error() or
 * http_end_stream() frees it, or until http_stop(). If the client disconnects
 * earlier, further output is discarded, but the handler must still complete the
 * response. A handler that wants to stop early can register a callback with
 * http_on_disconnect().
 *
 * Before it calls a handler, the listener enforces size limits and timeouts,
 * checks the Host header, and rejects state-changing requests from other sites
 * (see csrf.h). */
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

enum http_transport { HTTP_PLAIN, HTTP_TLS, HTTP_EITHER };

/* Returns NULL to admit a request, or a static message to refuse it. */
typedef const char *http_admit_fn(const struct http_request *request);

/* Listener settings. Every field except port can be left zero. */
struct http_settings {
    const char *address; /* IP address to listen on, or NULL for all */
    uint16_t port;       /* 0 selects a free port; see http_port() */
    /* A comma-separated list of additional host names that browsers may use to
     * reach the listener, or "*" for any name. IP addresses, names without a
     * dot (such as "localhost"), the machine's own name and, over TLS, the
     * names in the listener's certificate are always allowed. */
    const char *names;
    enum http_transport speaks;
    /* The TLS context, which HTTP_PLAIN does not use. See also
     * http_set_tls(). */
    const struct tls_context *tls;
    /* The rule by which http_certificate_id() derives an ID from a certificate.
     */
    const struct tls_id_rule *ids;
    /* If true, only HTTP_PUBLIC routes accept requests without a verified
     * client certificate. */
    bool needs_certificate;
    /* Decides who may use the HTTP_PRIVATE routes. NULL admits everyone. */
    http_admit_fn *admit_private;
    int nice;               /* increment to the thread's nice value */
    int idle_ms;            /* idle connection timeout; default 60 s */
    size_t connections_max; /* default 1,000 */
    size_t body_max; /* Size limit for one request body. The default is 2 MB. */
    /* Limit on the total size of the bodies of all active requests. The default
     * is 64 MB. */
    size_t bodies_max;
    /* Limit on the memory that the listener and its handlers use on behalf of
     * clients. The default is 256 MB. */
    size_t memory_max;
};

/* Creates a listener and binds its port. If the port is in use or the address
 * is not local, returns ERR_IO and appends a one-line reason to why. */
int http_open(const struct http_settings *settings, struct http **opened,
              struct buf *why);
/* Stops the thread if it is running, and frees the listener. Completed
 * responses get up to one second to be sent. For all other requests, the
 * http_on_disconnect() callback is called, and the request must not be used
 * afterwards. No thread may call http_post() any more. http may be NULL. */
void http_stop(struct http *http);

typedef void http_handler_fn(void *arg, struct http_request *request);
enum http_route_flags {
    /* Accept any Host header. Use this only for metrics and health routes,
     * which monitoring systems request under names that are not configured. */
    HTTP_ANY_NAME = 1,
    /* Exempt requests without a body from http_settings.needs_certificate. */
    HTTP_PUBLIC = 2,
    /* Reply with 403 if http_settings.admit_private refuses the request. */
    HTTP_PRIVATE = 4,
    /* Accept request bodies of up to http_upload_max() bytes. */
    HTTP_UPLOAD = 8,
};
/* Registers fn for requests whose path equals prefix or lies below it. The
 * longest matching prefix wins, so "/" is the fallback. Must be called before
 * http_start(). */
void http_route(struct http *http, const char *prefix, int flags,
                http_handler_fn *fn, void *arg);
void http_start(struct http *http);

uint16_t http_port(const struct http *http);
/* Returns the listener's event base, to which handlers can add events. After
 * http_start(), it may be used only on the listener's thread. */
struct event_base *http_event_base(const struct http *http);
/* Schedules fn to run on the listener's thread. Can be called from any thread.
 * Callbacks run in the order in which they were posted, and all callbacks
 * posted before http_stop() have run by the time it returns. */
void http_post(struct http *http, void (*fn)(void *arg), void *arg);
/* Returns the CSRF token that browsers must send in the Corral-Token header.
 * Must be called on the listener's thread. */
const char *http_csrf_token(const struct http *http);
/* Sets the TLS context for new connections, and closes the connections whose
 * keys it revokes. Can be called from any thread. The old context may be
 * destroyed once this function returns. */
void http_set_tls(struct http *http, const struct tls_context *tls);

/* ---- requests ---- */

enum http_method {
    HTTP_GET,
    HTTP_HEAD, /* Handle it like GET. The body is omitted automatically. */
    HTTP_POST,
    HTTP_PUT,
    HTTP_DELETE,
    HTTP_PATCH,
    HTTP_OPTIONS
};

/* Returns the request's method. Strings that the following accessors return
 * remain valid for the lifetime of the request. */
enum http_method http_method(const struct http_request *request);
/* Returns the percent-decoded path, starting at its first "/". The path
 * contains no NUL bytes. */
const char *http_path(const struct http_request *request);
/* Returns the part of the path after the route's prefix, which is either empty
 * or begins with "/". */
const char *http_path_rest(const struct http_request *request);
/* Returns the decoded value of the first query parameter with this name, or
 * NULL if there is none. A parameter without "=" has the value "". */
const char *http_query(const struct http_request *request, const char *name);
/* Returns the name of the nth query parameter, or NULL if n is out of range.
 * Handlers use this to reject unknown parameters. */
const char *http_query_name(const struct http_request *request, size_t n);
/* Returns the value of the nth query parameter. */
const char *http_query_value(const struct http_request *request, size_t n);
const char *http_header(const struct http_request *request, const char *name);
/* Returns the value of the nth header with this name (counting from 0), or
 * NULL. */
const char *http_header_at(const struct http_request *request, const char *name,
                           size_t n);
struct slice http_body(const struct http_request *request);
/* Transfers the body to the caller, who must free it. The handler must then
 * report its size with http_set_handler_memory(). */
struct buf http_take_body(struct http_request *request);
/* Returns the client's IP address as text, such as "192.0.2.7" or
 * "2001:db8::7". */
const char *http_client_ip(const struct http_request *request);
const struct sockaddr_storage *
http_client_address(const struct http_request *request);
/* Returns the address of this machine that the client connected to. */
const struct sockaddr_storage *
http_local_address(const struct http_request *request);
/* Returns the connection's socket, or -1 if the client has disconnected. */
int http_socket(const struct http_request *request);
/* Returns the x509 ID that the rule in http_settings.ids derives from the
 * client's certificate, or NULL. */
const char *http_certificate_id(const struct http_request *request);
bool http_is_tls(const struct http_request *request);
/* Returns true if the request comes from a page of another site. The listener
 * already checks POST, PUT, PATCH and DELETE requests, so only a GET handler
 * with side effects needs to call this. */
bool http_is_cross_site(const struct http_request *request);

/* Records how many bytes the handler currently holds for the response. If the
 * total exceeds http_memory_limit, the connection that uses the most memory is
 * closed. */
void http_set_handler_memory(struct http_request *request, size_t bytes);
/* Returns the value of http_settings.memory_max that is in effect. */
size_t http_memory_max(const struct http *http);
/* Returns the size limit for the request body of an HTTP_UPLOAD route. */
size_t http_upload_max(const struct http *http);
/* Changes that value. Can be called from any thread. */
void http_set_memory_max(struct http *http, size_t bytes);
/* Marks the request as long-lived, meaning that the response continues until
 * the client disconnects. Returns false if long-lived requests already use half
 * of the connection limit, in which case the handler must reject the
 * request. */
bool http_try_mark_long_lived(struct http_request *request);

/* ---- responses ---- */

/* Adds a response header. Must be called before the response begins. The value
 * is truncated at its first control character, because it may be untrusted. The
 * listener itself adds Date, Content-Length, the security headers and, unless
 * the handler sets that header, "Cache-Control: no-store". */
void http_add_header(struct http_request *request, const char *name,
                     const char *value);
/* Sends a complete response and frees the request. type is the content type, or
 * NULL if there is no body. */
void http_answer(struct http_request *request, int status, const char *type,
                 struct slice body);
/* Responds to a method that the path does not support with status 405, or to
 * OPTIONS with status 204, and frees the request. allowed is the value of the
 * Allow header, such as "GET, HEAD". name is passed to http_error(). */
void http_refuse_method(struct http_request *request, const char *allowed,
                        const char *name);
/* Sends the JSON response {"error": name, "message": "..."} and frees the
 * request. */
void http_error(struct http_request *request, int status, const char *name,
                const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Stream a response: call http_begin_stream(), then http_write() for each
 * piece, and finally http_end_stream(). The pieces are sent once the handler
 * returns to the event loop. */
void http_begin_stream(struct http_request *request, int status,
                       const char *type);
void http_write(struct http_request *request, struct slice piece);
void http_end_stream(struct http_request *request);
/* Ends a stream that has failed, and frees the request. Sends the pieces so
 * far, and closes the connection without the final chunk, so that the client's
 * HTTP library reports an incomplete response. */
void http_abort_stream(struct http_request *request);
/* http_unsent_bytes() returns the number of response bytes that are not yet
 * sent. A handler with a large response should pause at HTTP_UNSENT_MAX and
 * resume in its http_on_drained() callback. If there is no such callback, the
 * client is disconnected at ten times this limit. A client that reads nothing
 * for 30 s is always disconnected. */
#define HTTP_UNSENT_MAX ((size_t)256 * 1024)
size_t http_unsent_bytes(const struct http_request *request);
/* Sets a callback that runs whenever all pending output has been sent. */
void http_on_drained(struct http_request *request, void (*fn)(void *arg),
                     void *arg);

/* Sets a callback that runs once if the client disconnects before the response
 * is complete. The handler must still complete the response, either then or
 * later. Pass NULL to remove the callback. */
void http_on_disconnect(struct http_request *request, void (*fn)(void *arg),
                        void *arg);
bool http_is_disconnected(const struct http_request *request);

#endif
