/* Opens short-lived sessions for administrative queries. Opening a session
 * blocks, so it must not be done on a client's thread. */
#ifndef CORRAL_ADMIN_SERVER_CLIENT_H
#define CORRAL_ADMIN_SERVER_CLIENT_H

#include <corral/corral.h>

struct operator_link;
struct tls_upgrade;

struct server_login {
    const char *scheme, *credentials; /* the arguments of corral_add_auth() */
};

struct server_access {
    /* The TLS and SASL settings, and the known hosts, from which the other
     * servers are discovered. A chroot in hosts is ignored. */
    struct corral_options client;
    const struct server_login *logins;
    size_t logins_count;
    /* NULL unless the caller acts as the operator of a server on this machine
     */
    const struct operator_link *operator_link;
    /* Set if the server at client.hosts sends a password to the other
     * servers. Applies to the sessions on other servers. */
    const struct tls_upgrade *upgrade;
    /* If set, returns why the credentials must not be sent to hosts, or NULL.
     * Several threads call this function at once. */
    const char *(*refusal)(const void *arg, const char *hosts);
    const void *refusal_arg;
    /* A server that takes longer than this to reply is considered unhealthy. */
    int timeout_ms;
};

/* A server_access that owns copies of its strings, for use by a thread that may
 * outlive the original options. */
struct owned_access {
    struct server_access access;
    char *texts[10]; /* the copied strings that access.client points to */
};

struct server_client {
    struct corral *client; /* NULL if the client could not be created */
    int code;              /* CORRAL_OK if the client is connected */
    char why[300];         /* the client's last warning */
};

/* Initializes own with a copy of options and of its strings. The caller must
 * call server_access_copy_deinit(). */
void server_access_copy_init(struct owned_access *own,
                             const struct corral_options *options,
                             int timeout_ms);
void server_access_copy_deinit(struct owned_access *own);

/* Connects to one of hosts, and accepts a read-only server that has no quorum.
 * Blocks until the client connects or the timeout expires. *opened must remain
 * valid until server_client_close(), because the client writes its warnings
 * there. */
void server_client_open(const struct server_access *access, const char *hosts,
                        struct server_client *opened);
void server_client_close(struct server_client *opened);

#endif
