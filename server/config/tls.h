/* TLS as zoo.cfg describes it: the keys ssl.* for clients, ssl.quorum.* for the
 * other servers. */
#ifndef CORRAL_SERVER_CONFIG_TLS_H
#define CORRAL_SERVER_CONFIG_TLS_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct tls_context;
struct tls_id_rule;

struct config_store {
    char *file; /* NULL: none */
    char *password, *password_file;
};

struct config_tls {
    const char *prefix; /* of its keys: "ssl." or "ssl.quorum." */
    struct config_store key_store, trust_store;
    /* In their place, if given: the certificate for connections that we open,
     * and the authorities for those that we accept. */
    struct config_store client_key_store, server_trust_store;
    char *revoked_file; /* crlFile */
    char *protocol, *protocols, *ciphers;
    int32_t client_auth; /* enum tls_peer */
    /* Must names in certificates fit the host: of a server that we connect to;
     * of a client? */
    bool check_server_name, check_client_name;
    bool check_revoked;
    bool cheap; /* for a thread that has other work: see io/tls/tls.h */
    uint32_t handshake_timeout_ms;
};

/* Which part of a client's certificate is its id: ssl.x509.*. */
struct config_tls_ids {
    bool by_san;      /* an alternative name, not the subject */
    int32_t san_type; /* enum tls_id_type */
    char *match, *extract;
    uint32_t group;
};

/* Gives the password of a store, as its file has it at this moment; NULL: none.
 */
char *config_store_password(const struct config_store *store);
/* Gives the rule, NULL for subjects. ERR_INVALID: why names key and cause. */
int config_tls_id_rule(const struct config_tls_ids *ids,
                       struct tls_id_rule **rule, struct buf *why);
/* Makes a context from the files as they are at this moment, for the end that
 * accepts connections or for the one that opens them. The caller destroys it.
 * ERR_INVALID: why names key, file and cause in one line. Any thread. */
int config_tls_context(const struct config_tls *tls, bool accepts,
                       struct tls_context **context, struct buf *why);
/* A number that changes when one of the files does: it is made of their times
 * and sizes. */
uint64_t config_tls_stamp(const struct config_tls *tls);

#endif
