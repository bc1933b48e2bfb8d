/* Logs a relayed connection in, for a program that does not: SASL, then other
 * credentials. It happens between the server's answer to the handshake and the
 * moment when the program gets that answer. One thread, that of the event base;
 * each step of SASL has its own, as Kerberos blocks. */
#ifndef CORRAL_TOOLS_GUARD_LOGIN_H
#define CORRAL_TOOLS_GUARD_LOGIN_H

#include "tools/guard/endpoint.h"

struct relay_login;
struct sasl_user;

struct credentials {
    const struct sasl_user *user; /* NULL: no SASL */
    struct slice auths;           /* whole requests of ZK_OP_AUTH */
};

static inline bool credentials_exist(const struct credentials *credentials)
{
    return credentials->user != NULL || credentials->auths.len > 0;
}

struct relay_login_settings {
    struct event_base *base;
    const struct credentials *credentials; /* they exist */
    struct half *server;
    const char *host; /* the server's name, for Kerberos */
    /* Called once, from the loop. failure: NULL if all was accepted; else it
     * lives until the login is destroyed, which this may do. */
    void (*done)(void *arg, const char *failure);
    void *arg;
};

struct relay_login *
relay_login_start(const struct relay_login_settings *settings);
void relay_login_destroy(struct relay_login *login); /* NULL is fine */
/* What the server has sent. */
void relay_login_take(struct relay_login *login, struct slice bytes);
/* The server has hung up. Calls back later, as ever. */
void relay_login_server_ended(struct relay_login *login);

#endif
