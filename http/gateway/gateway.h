/* The JSON gateway: /v1 of a listener, over clients of the library.
 * docs/http.md is its contract.
 *
 * Thread: all of it runs on the listener's. Nothing blocks it. */
#ifndef CORRAL_HTTP_GATEWAY_GATEWAY_H
#define CORRAL_HTTP_GATEWAY_GATEWAY_H

#include <corral/corral.h>

#include "http/http.h"

struct gateway;

/* The client that makes a call. */
struct gateway_caller {
    const struct sockaddr_storage *address;
    const char *certificate; /* its id, or NULL */
};

struct gateway_ensemble {
    const char *name;                     /* shown to people, and in URLs */
    const struct corral_options *options; /* hosts, TLS; the gateway sets the
                                             rest. What its pointers point to
                                             lives as long as the gateway. */
    /* For servers in this process: gives a socket that is connected to them, or
     * -1. NULL: the hosts are dialled. */
    int (*connect)(void *arg, const struct gateway_caller *caller);
    void *arg;
    /* A name and password are a SASL user's, unless the call says else. */
    bool sasl;
    /* For servers in this process: credentials for the other servers, for
     * callers that are administrators here. NULL: the callers' own. */
    const char *operator_file;
};

/* At least one ensemble: the first is meant where none is named. Copied. Adds
 * its route; before http_start(). sessions_max: clients of the library, each
 * with up to three descriptors. */
struct gateway *gateway_create(struct http *http,
                               const struct gateway_ensemble *ensembles,
                               size_t count, size_t sessions_max);
/* Returns NULL to admit a request, or a static message to refuse it. */
typedef const char *gateway_admit_fn(void *arg,
                                     const struct http_request *request);
/* Makes the gateway check each request that would use a session, and reply with
 * 403 if admit refuses it. Call this function before http_start(). */
void gateway_restrict(struct gateway *gateway, gateway_admit_fn *admit,
                      void *arg);
/* For servers in this process, while they still answer: closes all sessions and
 * opens no others. Any thread. */
void gateway_close(struct gateway *gateway);
bool gateway_has_sessions(const struct gateway *gateway);
/* Ends all sessions, waiting at most a second for the servers to hear of it;
 * those of servers in this process are left, as these answer no more.
 * Any thread but the listener's; before http_stop(), while the listener runs.
 * gateway_destroy() comes after that. */
void gateway_stop(struct gateway *gateway);
void gateway_destroy(struct gateway *gateway); /* NULL is fine */

#endif
