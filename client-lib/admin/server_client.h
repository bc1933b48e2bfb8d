/* A short session to ask servers something. Any thread but a client's. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_SERVER_CLIENT_H
#define CORRAL_CLIENT_LIB_ADMIN_SERVER_CLIENT_H

#include <corral/corral.h>

struct server_login {
    const char *scheme, *credentials; /* of corral_add_auth() */
};

struct server_access {
    /* hosts: servers that are known, the others are found by them; their chroot
     * does not count. TLS and SASL. */
    struct corral_options client;
    const struct server_login *logins;
    size_t logins_count;
    int timeout_ms; /* for an answer: a server that needs longer is not well */
};

/* Access with texts of its own, for a thread that may outlive their owner. */
struct own_access {
    struct server_access access;
    char *texts[10]; /* of access.client */
};

struct server_client {
    struct corral *client; /* or NULL */
    int code;              /* CORRAL_OK: it is connected */
    char why[300];         /* the client's last warning */
};

/* Copies the texts of the options. */
void own_access_init(struct own_access *own,
                     const struct corral_options *options, int timeout_ms);
void own_access_finish(struct own_access *own);

/* Connects to one of hosts, also without a quorum. Blocks. The client writes to
 * *opened until server_client_close(). */
void server_client_open(const struct server_access *access, const char *hosts,
                        struct server_client *opened);
void server_client_close(struct server_client *opened);

#endif
