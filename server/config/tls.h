/* The TLS settings in zoo.cfg. The ssl.* keys apply to clients, and the
 * ssl.quorum.* keys apply to links between servers. */
#ifndef CORRAL_SERVER_CONFIG_TLS_H
#define CORRAL_SERVER_CONFIG_TLS_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct tls_context;
struct tls_id_rule;

struct config_store {
    char *file;     /* NULL if not configured */
    char *key_file; /* NULL unless the private key is in a separate file */
    char *password, *password_file;
};

struct config_tls {
    const char *prefix; /* the key prefix, "ssl." or "ssl.quorum." */
    struct config_store key_store, trust_store;
    /* Optional overrides of the two stores above: the certificate for outgoing
     * connections, and the CAs for incoming connections. */
    struct config_store client_key_store, server_trust_store;
    /* The files in tlsDir, which apply if no other store is configured. */
    struct config_store dir_keys, dir_trust;
    bool trusts_dir;         /* dir_trust verifies incoming connections */
    char *revoked_file;      /* crlFile */
    char *revoked_keys_file; /* revoked.txt in tlsDir, or NULL */
    char *protocol, *protocols, *ciphers;
    int32_t client_auth; /* a value of enum tls_peer */
    /* Whether to verify the host name in the certificates of servers and of
     * clients, respectively. */
    bool check_server_name, check_client_name;
    bool check_revoked;
    /* If true, accepts only fast key exchanges, so that handshakes do not delay
     * the thread's other work (see io/tls/tls.h). */
    bool cheap;
    /* If true, incoming connections come from other servers. The CA in tlsDir
     * also certifies clients, so only its server certificates are accepted. */
    bool between_servers;
};

/* The ssl.x509.* keys, which select the part of a client certificate that
 * becomes the client's identity. */
struct config_tls_ids {
    bool by_san; /* use a subject alternative name instead of the subject */
    int32_t san_type; /* a value of enum tls_id_type */
    char *match, *extract;
    uint32_t group;
};

/* Return the stores that apply to incoming connections if accepts is true, and
 * otherwise to outgoing connections. */
const struct config_store *config_tls_key_store(const struct config_tls *tls,
                                                bool accepts);
const struct config_store *config_tls_trust_store(const struct config_tls *tls,
                                                  bool accepts);
/* Returns the key that configures the certificate for incoming connections. */
const char *config_tls_certificate_key(const struct config_tls *tls);
/* Appends the key of the store that config_tls_key_store() returns. */
void config_tls_append_store_key(const struct config_tls *tls, bool accepts,
                                 struct buf *out);
/* Returns the store's password, reading its password file if it has one, or
 * NULL if there is no password. The caller must free the result. */
char *config_store_password(const struct config_store *store);
/* Creates the rule that extracts identities from certificates. *rule is NULL if
 * the subject is used, and otherwise the caller must destroy it. On failure,
 * returns ERR_INVALID and writes the key and the cause to why. */
int config_tls_create_id_rule(const struct config_tls_ids *ids,
                              struct tls_id_rule **rule, struct buf *why);
/* Creates a TLS context from the current contents of the files, for incoming
 * connections if accepts is true and otherwise for outgoing ones. The caller
 * must destroy the context. On failure, returns ERR_INVALID and writes the key,
 * the file and the cause to why in one line. Any thread may call this
 * function. */
int config_tls_create_context(const struct config_tls *tls, bool accepts,
                              struct tls_context **context, struct buf *why);
/* Returns a hash of the files' inode numbers, sizes, modification times and
 * permissions, for detecting that a file has changed. */
uint64_t config_tls_files_hash(const struct config_tls *tls);

#endif
