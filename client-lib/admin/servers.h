/* Asks the servers of an ensemble how they are, by four-letter words: Corral's
 * and Apache's. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_SERVERS_H
#define CORRAL_CLIENT_LIB_ADMIN_SERVERS_H

#include "base/json.h"
#include "client-lib/admin/diagnose.h"
#include "client-lib/admin/server_client.h"

struct server {
    char address[300]; /* "host:port" */
    bool refused;      /* Nothing listens at the address. */
    bool mntr_refused;
    struct server_state state;
    char *members; /* as it sees them: text of /zookeeper/config; or NULL */
};

struct servers {
    struct server *items;
    size_t count;
    size_t newcomers; /* the last ones: they were named, but are no members */
    size_t missing;   /* at least this number of other servers exists */
    size_t voters;    /* 0: not known, or not all votes count the same */
    size_t voters_up;
    bool serves, whole;  /* the ensemble; all are known, and are well */
    bool healthy;        /* No server that was found reports a problem. */
    bool refuses_writes; /* disks are full */
    bool limits_open;    /* a server says that anybody may change the quotas */
};

/* Finds all servers of an ensemble by those that are known, and asks each how
 * it is. members: text of /zookeeper/config, or "" if that is not known:
 * Corral's servers name the others, without a quorum, too, unless clients have
 * to log in. NULL: if they do not, it is read in a session. Blocks for a few
 * time-outs and the lookup of names. Any thread but a client's. ERR_MALFORMED:
 * *why is static text about hosts. ERR_IO: no TLS, see corral_reason(). */
int servers_ask(const struct server_access *access, const char *members,
                struct servers *servers, const char **why);
void servers_finish(struct servers *servers);
/* An object; what is not known is null. */
void servers_json(const struct servers *servers, struct json *json);

#endif
