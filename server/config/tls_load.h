/* Loads and checks the certificates of one listener. A start, a reload and
 * --check-config all use this loader. */
#ifndef CORRAL_SERVER_CONFIG_TLS_LOAD_H
#define CORRAL_SERVER_CONFIG_TLS_LOAD_H

#include "base/buf.h"
#include "io/tls/revoked.h"

/* The file in dataDir in which a server remembers the keys that it denies. */
#define REMEMBERED_KEYS_FILE "revoked-keys"

struct config;
struct config_tls;
struct server_line;
struct tls_context;

struct tls_contexts {
    struct tls_context *accepts; /* for incoming connections */
    struct tls_context *dials;   /* for outgoing links to servers, or NULL */
};

/* One attempt to load the files. */
struct tls_load {
    /* The requirements, which tls_load_init() derives from the configuration.
     */
    const struct config_tls *tls;
    bool dials;             /* create a context for outgoing links too */
    bool needs_client_auth; /* the certificate authenticates outgoing links */
    bool needs_chain;       /* the other end has this listener's trust store */
    char *host;             /* the name that other servers verify, or NULL */
    uint64_t server_number;
    char *remembered_file; /* NULL without tlsDir */
    /* The results of tls_load_run(). */
    struct tls_contexts contexts;
    /* An error or a warning in the form "KEY: CAUSE", or empty. */
    struct buf why;
    /* A static summary of why that reveals no paths or names, or NULL. */
    const char *summary;
    /* True if the warning is about a requirement of tlsDir, which the
     * configuration check treats as an error. */
    bool violates_tls_dir;
    /* The keys that the contexts deny, and the keys in remembered_file. */
    struct tls_revoked revoked, remembered;
    /* Like why and summary, for a problem with the list of revoked keys. Such a
     * problem does not affect the certificates. */
    struct buf list_why;
    const char *list_summary;
};

/* The list_summary of an outdated list, which callers identify by its address.
 */
extern const char config_tls_keys_unlisted[];

/* Prepares a load. `line` is this server's current line, or NULL. Only tls must
 * remain valid afterwards. */
void tls_load_init(struct tls_load *load, const struct config *config,
                   const struct config_tls *tls, bool ensemble,
                   const struct server_line *line);
/* Loads the files, on any thread. Returns ERR_INVALID if they are unusable.
 *
 * The checks can only predict what the other end accepts, because its settings
 * are unknown. A failed check is therefore an error only if the current
 * contexts pass that check. At startup, current is NULL, and a failed check is
 * a warning.
 *
 * If a reload fails, the resulting contexts combine the current certificates
 * with the new list of revoked keys. */
int tls_load_run(struct tls_load *load, const struct tls_contexts *current);
void tls_load_deinit(struct tls_load *load);
void tls_contexts_deinit(struct tls_contexts *contexts);

#endif
