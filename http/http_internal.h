/* Internal definitions for the listener, its connections and their requests.
 *
 * The files are layered, from top to bottom: listener.c, conn.c, request.c,
 * response.c and memory.c. The only upward calls are http_conn_append() and
 * http_conn_wake(), which buffer output for conn.c to send later. A handler
 * therefore never sees a socket error, and its connection cannot be destroyed
 * while it is writing a response. */
#ifndef CORRAL_HTTP_HTTP_INTERNAL_H
#define CORRAL_HTTP_HTTP_INTERNAL_H

#include <event2/event.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/list.h"
#include "http/csrf.h"
#include "http/parse.h"
#include "io/mailbox.h"
#include "io/stream.h"
#include "io/tls/tls.h"
#include "proto/address.h"

enum {
    HTTP_ROUTES_MAX = 32,
    /* Timeout for the request line and headers, measured from their first
     * byte. */
    HTTP_HEAD_MS = 10 * 1000,
    HTTP_BODY_MS = 60 * 1000, /* timeout for the request body */
    /* Timeout for a client that reads none of its response. */
    HTTP_STALL_MS = 30 * 1000,
};

/* Event priorities. Connections that a handler is serving, and events that
 * handlers add, use HTTP_PRIORITY_LOW and run only when no new request is
 * waiting. This keeps health checks from queuing behind other responses. */
enum { HTTP_PRIORITY_HIGH, HTTP_PRIORITY_LOW, HTTP_PRIORITIES };

struct http_route {
    char *prefix;
    size_t len;
    int flags;
    http_handler_fn *fn;
    void *arg;
};

struct http {
    struct http_settings settings;
    struct http_route routes[HTTP_ROUTES_MAX];
    size_t routes_count;
    struct csrf csrf;
    struct event_base *base;
    int fd;
    struct event *accept, *sweep, *wake;
    struct mailbox posts; /* queue of struct post */
    struct list conns;    /* list of struct http_conn */
    struct list orphans;  /* unanswered requests of disconnected clients */
    size_t conns_count;
    atomic_size_t memory_max; /* the limit for held */
    size_t bodies;            /* total body size of all active requests */
    size_t held;              /* memory used by all connections and requests */
    /* Number of requests that handlers are processing, excluding HTTP_ANY_NAME
     * routes. */
    size_t in_handler;
    size_t long_lived_count; /* number of long-lived requests */
    uint16_t port;
    bool started, stopping;
    int64_t stop_ms; /* deadline for sending responses during shutdown */
    pthread_t thread;
    pthread_mutex_t tls_mutex;
    const struct tls_context *tls; /* protected by tls_mutex */
};

enum http_conn_state {
    CONN_HEAD,   /* waiting for a request line and headers */
    CONN_BODY,   /* receiving the request body */
    CONN_ANSWER, /* a handler is producing the response */
    CONN_SENT,   /* the response is complete but not fully sent */
    CONN_LINGER, /* waiting for the client to close */
};

struct http_conn {
    struct http *http;
    struct list link;
    struct stream stream;
    struct sockaddr_storage address, local_address;
    char client[ADDRESS_TEXT_MAX];
    /* True until the client's first byte shows whether it uses TLS. */
    bool undecided;
    struct buf id; /* NUL-terminated client certificate ID, or empty */
    struct event *event;
    short events; /* the EV_READ and EV_WRITE flags that are enabled */
    int priority; /* the current priority of the socket event */
    enum http_conn_state state;
    /* Start of the current timeout: when the state was entered or, during a
     * response, when output was last sent. */
    int64_t since_ms;
    bool served;  /* at least one request has been dispatched */
    bool closing; /* close the connection after this response */
    bool resets;  /* close it with a TCP reset, which reports a failure */
    bool ended;   /* the client has closed its sending side */
    bool failed;  /* the connection must be destroyed */
    /* The state machine is running and will send any new output, so no wake-up
     * is needed. */
    bool advancing;
    struct buf in, out;
    size_t out_at; /* number of bytes of out that have been sent */
    size_t held;   /* bytes that this connection contributes to http->held */
    size_t kernel_bytes; /* the part of held that is in socket buffers */
    struct http_request *request;
};

struct http_request {
    struct http *http;
    struct http_conn *conn; /* NULL after the client has disconnected */
    struct list orphan;
    struct sockaddr_storage address, local_address;
    char client[ADDRESS_TEXT_MAX];
    bool tls;
    char *certificate; /* ID from the client certificate, or NULL */
    char *text;        /* copy of the request head; head points into it */
    struct http_head head;
    const struct http_route *route;
    struct http_chunks chunks;
    struct buf body;
    size_t counted; /* bytes that this request contributes to http->bodies */
    size_t held;    /* bytes that this request contributes to http->held */
    /* the part of held that was reported with http_set_handler_memory() */
    size_t kept;
    /* Whether the request is counted in http->in_handler and in
     * http->long_lived_count, respectively. */
    bool in_handler, long_lived;
    struct buf headers; /* response headers added by the handler */
    bool begun, chunked, bodyless, has_caching;
    void (*gone)(void *arg);
    void *gone_arg;
    void (*drained)(void *arg);
    void *drained_arg;
};

/* conn.c */
/* Creates a connection, which takes ownership of fd. */
void http_conn_create(struct http *http, int fd,
                      const struct sockaddr_storage *address);
void http_conn_destroy(struct http_conn *conn);
/* Destroys the connection if the timeout of its current state has expired,
 * or if the client's key has been revoked. */
void http_conn_check_timeout(struct http_conn *conn, int64_t now_ms);
/* Re-enables the accept event, unless the listener is stopping. At the
 * connection limit, accepting a new connection may evict an existing one. */
void http_resume_accepting(struct http *http);
/* http_conn_append() buffers output and then calls http_conn_wake(), which
 * schedules the connection's state machine to run. */
void http_conn_append(struct http_conn *conn, struct slice bytes);
void http_conn_wake(struct http_conn *conn);

/* request.c */
/* Creates a request and makes it the current request of conn. */
struct http_request *http_request_create(struct http_conn *conn);
void http_request_destroy(struct http_request *request);
/* Parses the request line and headers. Returns 0, or an HTTP error status with
 * the reason in *why. */
int http_request_parse(struct http_request *request, struct slice head,
                       const char **why);
/* Accounts for a body of size bytes. Returns 0, or an HTTP error status if that
 * would exceed a limit. */
int http_request_reserve_body(struct http_request *request, uint64_t size,
                              const char **why);
/* Appends input to the request body. Returns the number of bytes consumed, or
 * ERR_MALFORMED. */
ssize_t http_request_append_body(struct http_request *request,
                                 struct slice bytes);
bool http_request_is_complete(const struct http_request *request);
/* Checks a complete request, and either passes it to its route's handler or
 * sends an error response. */
void http_request_handle(struct http_request *request);
/* Records that the client has disconnected, and calls the http_on_disconnect()
 * callback. */
void http_request_disconnected(struct http_request *request);

/* response.c */
/* Returns the error name that http_error() uses for a status, such as
 * "NOT_FOUND". */
const char *http_status_name(int status);

/* memory.c. These functions update the memory accounting, and must be called
 * after a buffer has changed size. */
void http_account_conn_memory(struct http_conn *conn);
void http_account_request_memory(struct http_request *request);

#endif
