/* What the files of http/ share: the listener, its connections, a request.
 *
 * Calls run one way: listener.c, conn.c, request.c, answer.c, memory.c. Only
 * http_conn_append() and http_conn_wake() are called from below: an answer goes
 * into its connection's output, and conn.c sends it later. So a handler that
 * answers never meets a failed socket, nor a connection that is destroyed under
 * it. */
#ifndef CORRAL_HTTP_HTTP_INTERNAL_H
#define CORRAL_HTTP_HTTP_INTERNAL_H

#include <event2/event.h>
#include <pthread.h>

#include "base/list.h"
#include "http/csrf.h"
#include "http/parse.h"
#include "io/mailbox.h"
#include "io/stream.h"
#include "io/tls/tls.h"
#include "proto/address.h"

enum {
    HTTP_ROUTES_MAX = 16,
    HTTP_HEAD_MS = 10 * 1000,  /* for a head, from its first byte on */
    HTTP_BODY_MS = 60 * 1000,  /* for a body */
    HTTP_STALL_MS = 30 * 1000, /* for a client to take some of its answer */
};

/* Priorities of events. A request for health must not wait for the answers of
 * all others, so these, and what handlers add to the base, run when no new
 * request is there. */
enum { HTTP_SOON, HTTP_LATER, HTTP_PRIORITIES };

struct http_route {
    const char *prefix;
    size_t len;
    int flags;
    http_handler_fn *fn;
    void *arg;
};

struct http {
    struct http_settings settings;
    struct http_route routes[HTTP_ROUTES_MAX];
    size_t routes_count;
    struct guard guard;
    struct event_base *base;
    int fd;
    struct event *accept, *sweep, *wake;
    struct mailbox posts; /* of struct post */
    struct list conns;    /* of struct http_conn */
    struct list orphans;  /* requests whose client is gone, unanswered */
    size_t conns_count;
    size_t bodies;  /* bytes of bodies that are received or answered */
    size_t held;    /* bytes that connections and requests hold */
    size_t asked;   /* requests that handlers have, but for HTTP_ANY_NAME */
    size_t lasting; /* of them: http_may_last() */
    uint16_t port;
    bool started, stopping;
    int64_t stop_ms; /* when the last answers are given up */
    pthread_t thread;
    pthread_mutex_t tls_mutex;
    const struct tls_context *tls; /* under the mutex */
};

enum http_conn_state {
    CONN_HEAD,   /* waits for a request, or for the rest of its head */
    CONN_BODY,   /* receives the body */
    CONN_ANSWER, /* a handler has the request, or has answered a part */
    CONN_SENT,   /* the answer is complete, and not yet taken by the client */
    CONN_LINGER, /* waits for the client to close */
};

struct http_conn {
    struct http *http;
    struct list link;
    struct stream stream;
    struct sockaddr_storage address, local_address;
    char client[ADDRESS_TEXT_MAX];
    bool undecided; /* plain or TLS: the first byte says */
    struct buf id;  /* of the client's certificate, with a NUL; or empty */
    struct event *event;
    short events; /* that event waits for */
    int priority; /* of event */
    enum http_conn_state state;
    int64_t since_ms; /* of the state; of the last byte taken, in an answer */
    bool served;      /* a request has come */
    bool closing;     /* no further request */
    bool ended;       /* the client sends nothing more */
    bool failed;      /* to be destroyed */
    bool advancing;   /* its own code runs, which sends what is written */
    struct buf in, out;
    size_t out_at; /* bytes of out that are sent */
    size_t held;   /* bytes of http->held that are this connection's */
    struct http_request *request;
};

struct http_request {
    struct http *http;
    struct http_conn *conn; /* NULL: the client is gone */
    struct list orphan;
    struct sockaddr_storage address, local_address;
    char client[ADDRESS_TEXT_MAX];
    bool tls;
    char *certificate; /* its id; NULL: none */
    char *text;        /* what head points into */
    struct http_head head;
    const struct http_route *route;
    struct http_chunks chunks;
    struct buf body;
    size_t counted;     /* bytes of http->bodies that are this request's */
    size_t held;        /* the same of http->held */
    size_t kept;        /* of held: by the handler */
    bool asked, lasts;  /* counts in http->asked, and in http->lasting */
    struct buf headers; /* of the answer */
    bool begun, chunked, bodyless, has_caching;
    void (*gone)(void *arg);
    void *gone_arg;
    void (*drained)(void *arg);
    void *drained_arg;
};

/* conn.c */
/* Takes fd over. */
void http_conn_create(struct http *http, int fd,
                      const struct sockaddr_storage *address);
void http_conn_destroy(struct http_conn *conn);
/* Ends the connection when it has taken too long. */
void http_conn_check_time(struct http_conn *conn, int64_t now_ms);
/* A connection may end to make room, if all are taken. */
void http_accept_more(struct http *http);
/* Output is there, or the answer is complete: goes on soon. */
void http_conn_append(struct http_conn *conn, struct slice bytes);
void http_conn_wake(struct http_conn *conn);

/* request.c */
/* Becomes conn's request. */
struct http_request *http_request_create(struct http_conn *conn);
void http_request_destroy(struct http_request *request);
/* 0, or the status of the refusal with its reason. */
int http_request_parse(struct http_request *request, struct slice head,
                       const char **why);
/* Counts size bytes of body as held. 0, or the status of the refusal. */
int http_request_reserve(struct http_request *request, uint64_t size,
                         const char **why);
/* Returns how many of the bytes belong to the body, or ERR_MALFORMED. */
ssize_t http_request_take_body(struct http_request *request,
                               struct slice bytes);
bool http_request_is_complete(const struct http_request *request);
/* Has it answered. */
void http_request_handle(struct http_request *request);
/* The client is gone: calls what http_on_gone() set. */
void http_request_leave(struct http_request *request);

/* answer.c */
const char *http_status_name(int status); /* of http_error(): "NOT_FOUND" */

/* memory.c: to be called when buffers have changed. */
void http_memory_of_conn(struct http_conn *conn);
void http_memory_of_request(struct http_request *request);

#endif
