/* Serves the JSON API under /v1 on an HTTP listener, by translating each
 * request into requests of the client library. docs/reference/http-api.md
 * and docs/reference/http-routes.md specify the API.
 *
 * The gateway runs on the listener thread and never blocks that thread. */
#ifndef CORRAL_HTTP_GATEWAY_GATEWAY_H
#define CORRAL_HTTP_GATEWAY_GATEWAY_H

#include <corral/corral.h>

#include "admin/tls_upgrade.h"
#include "http/http.h"

struct gateway;

/* Identifies the HTTP client that sent a request. */
struct gateway_caller {
    const struct sockaddr_storage *address;
    /* the identity from the TLS client certificate, or NULL */
    const char *certificate;
};

struct gateway_ensemble {
    const char *name; /* the name that is displayed and used in URLs */
    /* The hosts and TLS settings. The gateway sets the other options. The
     * referenced strings must outlive the gateway. */
    const struct corral_options *options;
    /* If the server runs in this process, returns a socket that is connected to
     * it, or -1 on failure. If this is NULL, the gateway connects to the hosts
     * over the network. */
    int (*connect)(void *arg, const struct gateway_caller *caller);
    void *arg;
    /* If true, Basic credentials are used for SASL, unless the Corral-Login
     * header selects digest authentication. */
    bool sasl;
    /* If not NULL, a static message with which Basic credentials are refused.
     */
    const char *password_refusal;
    /* If the server runs in this process, the file with the operator
     * credentials. They are used to query the other servers on behalf of
     * callers who are administrators on this server. If this is NULL, each
     * caller's own credentials are used. */
    const char *operator_file;
    /* Protects the passwords that are sent to other servers. The referenced
     * strings must outlive the gateway. */
    struct tls_upgrade upgrade;
};

/* Makes the gateways of this process refuse the servers whose keys are in this
 * list of revoked keys. The path is copied. */
void gateway_use_revoked_keys(const char *path);
/* Makes the gateways of this process try this password for a trust store. The
 * password is copied, and may be NULL. */
void gateway_use_trust_password(const char *password);
/* Creates the gateway and registers its route. Must be called before
 * http_start(). The ensembles are copied. There must be at least one, and the
 * first is the default for requests that name none. sessions_max limits the
 * number of sessions, each of which uses up to three file descriptors. */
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
/* Answers all further calls with status 503, and lets the calls in progress
 * continue. May be called from any thread. */
void gateway_refuse_calls(struct gateway *gateway);
/* Returns true if a call that changes data is in progress. Such a call may
 * consist of many requests. Waiting for a lock does not count. May be called
 * from any thread. */
bool gateway_is_writing(const struct gateway *gateway);
/* Closes all sessions and refuses new calls. An in-process server calls this
 * while it can still process the close requests. May be called from any
 * thread. */
void gateway_close(struct gateway *gateway);
bool gateway_has_sessions(const struct gateway *gateway);
/* Closes all sessions, and waits up to one second for the servers to
 * acknowledge. Sessions on an in-process server are abandoned instead, because
 * that server no longer replies.
 *
 * Must be called before http_stop(), while the listener is running, and not
 * from the listener thread. Call gateway_destroy() afterwards. */
void gateway_stop(struct gateway *gateway);
/* Frees the gateway. Accepts NULL. */
void gateway_destroy(struct gateway *gateway);

#endif
