/* Describes why a connection failed. Programs choose their behavior from the
 * cause, and use the text only for display. */
#ifndef CORRAL_CLIENT_FAILURE_H
#define CORRAL_CLIENT_FAILURE_H

#include <errno.h>
#include <stddef.h>

struct tls_stream;

enum failure_cause {
    FAILURE_OTHER,       /* Examples are local errors and malformed replies. */
    FAILURE_TIMEOUT,     /* The caller's time limit has elapsed. */
    FAILURE_REFUSED,     /* No server is listening at the address. */
    FAILURE_UNREACHABLE, /* The kernel cannot reach the host. */
    FAILURE_CLOSED,      /* The server has closed or reset the connection. */
    FAILURE_CERTIFICATE_EXPIRED,
    FAILURE_TLS, /* TLS has failed for a reason that is not listed above. */
};

struct failure {
    enum failure_cause cause;
    const char *text; /* not owned */
    int error;        /* the closest errno value, or 0 if there is none */
};

#define FAILURE_CLOSED_BY_SERVER                                         \
    ((struct failure){FAILURE_CLOSED, "connection closed by the server", \
                      EHOSTDOWN})

/* What has failed. */
enum failure_scope {
    FAILED_ATTEMPT, /* one connection attempt */
    /* The attempts on all servers. This is reported once per outage, and again
     * if unreachable servers become reachable but refuse sessions. */
    FAILED_ROUND,
    FAILED_CONNECTION, /* an established connection */
    FAILED_AUTH,       /* the authentication, which terminates the client */
};

/* An optional callback that receives a client's failures on the client's
 * thread. The text is valid until the callback returns. */
struct failure_observer {
    void (*failed)(void *arg, enum failure_scope scope, struct failure failure);
    void *arg;
};

/* Describes an errno value from a socket call. */
struct failure failure_from_errno(int error);
/* Describes the last error of a TLS stream. The text is stored in buffer, so
 * that it outlives the stream. */
struct failure failure_from_tls(const struct tls_stream *tls, char *buffer,
                                size_t size);

#endif
