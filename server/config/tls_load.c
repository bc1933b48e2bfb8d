/* Loads certificates, and checks that clients and servers will accept them. */
#include "server/config/tls_load.h"

#include <inttypes.h>
#include <string.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "proto/server_id.h"
#include "server/config/config.h"

const char config_tls_keys_unlisted[] =
    "the revocation list lacks keys that remain revoked";

static bool is_same_store(const struct config_store *a,
                          const struct config_store *b)
{
    return a->file != NULL && b->file != NULL && strcmp(a->file, b->file) == 0;
}

void tls_load_init(struct tls_load *load, const struct config *config,
                   const struct config_tls *tls, bool ensemble,
                   const struct server_line *line)
{
    const struct config_tls *peers = &config->peer_tls;
    const struct config_store *keys = config_tls_key_store(tls, true);
    const struct config_store *trust = config_tls_trust_store(tls, true);

    *load = (struct tls_load){.tls = tls,
                              .dials = tls == peers,
                              .needs_chain =
                                  keys == &tls->dir_keys && tls->trusts_dir};
    if (tls->revoked_keys_file != NULL && config->data_dir != NULL) {
        load->remembered_file =
            text_printf("%s/" REMEMBERED_KEYS_FILE, config->data_dir);
    }
    /* A listener that shares the certificate of the peer ports has their
     * requirements, so that all ports accept or reject a renewal together. */
    if (!(ensemble || tls == peers) ||
        !(config->peers_use_tls || config->peer_port_unified) ||
        !is_same_store(keys, config_tls_key_store(peers, true))) {
        return;
    }
    load->needs_client_auth =
        peers->client_auth != TLS_PEER_ANY &&
        (tls == peers || peers->client_key_store.file == NULL);
    load->needs_chain |=
        tls == peers ||
        is_same_store(trust, config_tls_trust_store(peers, false));
    if (line != NULL && peers->check_server_name &&
        !config_is_wildcard_address(line->host)) {
        load->host = mem_copy_text(line->host);
        load->server_number = server_number(line->id);
    }
}

/* ---- checks ---- */

/* The certificate for one direction, and the context that stands in for the
 * other end. */
struct candidate {
    const struct tls_load *load;
    bool accepts;
    const struct tls_context *own, *verifier;
};

/* Each check appends the cause of a failure and the remedy to why. */
typedef void check_fn(const struct candidate *candidate, struct buf *why);

static void check_own_key(const struct candidate *candidate, struct buf *why)
{
    if (tls_revoked_contains(tls_context_revoked(candidate->own),
                             tls_context_fingerprint(candidate->own))) {
        buf_printf(
            why,
            "this server's key is revoked in %s or in an earlier version of "
            "that file (install a new key from corral cert server)",
            candidate->load->tls->revoked_keys_file);
    }
}

static void check_name(const struct candidate *candidate, struct buf *why)
{
    const struct tls_load *load = candidate->load;
    bool is_verified =
        candidate->accepts || (load->tls->check_client_name &&
                               load->tls->client_auth == TLS_PEER_MUST);

    if (load->host != NULL && is_verified &&
        !tls_context_matches(candidate->own, load->host)) {
        buf_printf(why,
                   "the certificate is not valid for %s, the host in the "
                   "server.%" PRIu64
                   " line (check myid, use this server's directory, or issue a "
                   "certificate with: corral cert server %s)",
                   load->host, load->server_number, load->host);
    }
}

static void check_client_usage(const struct candidate *candidate,
                               struct buf *why)
{
    const struct tls_load *load = candidate->load;

    if (load->needs_client_auth && !(candidate->accepts && load->dials) &&
        !tls_context_allows_client_auth(candidate->own)) {
        buf_append_text(why, "the certificate cannot be used to connect to "
                             "other servers (reissue it with the extended key "
                             "usages serverAuth and clientAuth)");
    }
}

static void check_server_usage(const struct candidate *candidate,
                               struct buf *why)
{
    if (candidate->accepts && !tls_context_allows_server_auth(candidate->own)) {
        buf_append_text(why, "the certificate cannot be used to accept "
                             "connections (reissue it with the usages "
                             "digitalSignature and serverAuth)");
    }
}

static void check_dates(const struct candidate *candidate, struct buf *why)
{
    if (tls_context_days_left(candidate->own) < 0) {
        buf_append_text(why, "the certificate has expired, so TLS connections "
                             "will fail (renew that certificate)");
    } else if (tls_context_is_not_yet_valid(candidate->own)) {
        buf_append_text(why,
                        "the certificate is not valid yet (check the clock)");
    }
}

static void verify_chain(const struct candidate *candidate, bool checks_dates,
                         struct buf *why)
{
    const char *cause =
        candidate->load->needs_chain
            ? tls_context_verify(candidate->own, candidate->verifier,
                                 checks_dates)
            : NULL;

    if (cause != NULL) {
        buf_printf(why,
                   "this server's trust store rejects the certificate: %s "
                   "(check the CA, the intermediate certificates and any CRL)",
                   cause);
    }
}

/* Ignores the dates, so that the check also applies to the renewal of an
 * expired certificate. */
static void check_chain(const struct candidate *candidate, struct buf *why)
{
    verify_chain(candidate, false, why);
}

static void check_chain_dates(const struct candidate *candidate,
                              struct buf *why)
{
    verify_chain(candidate, true, why);
}

static const struct check {
    check_fn *run;
    enum { ADVISORY, REQUIRED_IN_TLS_DIR, REQUIRED } level;
    const char *summary;
} checks[] = {
    {check_own_key, REQUIRED, "the revocation list denies this server's key"},
    {check_name, REQUIRED_IN_TLS_DIR,
     "the certificate is not valid for this server's host"},
    {check_client_usage, REQUIRED_IN_TLS_DIR,
     "the certificate lacks the usage clientAuth"},
    {check_server_usage, ADVISORY,
     "the certificate lacks the usage serverAuth"},
    {check_dates, ADVISORY, "the certificate has expired or is not valid yet"},
    {check_chain, ADVISORY,
     "the certificate chain cannot be verified with the CA and any CRL"},
    {check_chain_dates, ADVISORY,
     "a CRL or an intermediate CA has expired or is not valid yet"},
};

/* Returns true if the check fails, and replaces why with the cause. */
static bool fails(const struct check *check, const struct tls_load *load,
                  const struct tls_contexts *contexts, bool accepts,
                  struct buf *why)
{
    const struct candidate candidate = {
        .load = load,
        .accepts = accepts,
        .own = accepts ? contexts->accepts : contexts->dials,
        .verifier =
            accepts && load->dials ? contexts->dials : contexts->accepts};

    buf_clear(why);
    check->run(&candidate, why);
    return why->len > 0;
}

/* Runs a check for one direction, and records a failure unless the current
 * certificate fails too. */
static int run_check(struct tls_load *load, const struct check *check,
                     const struct tls_contexts *current, bool accepts)
{
    const struct config_tls *tls = load->tls;
    struct buf cause = {0};
    int err = 0;

    if ((current == NULL || !fails(check, load, current, accepts, &cause)) &&
        fails(check, load, &load->contexts, accepts, &cause)) {
        config_tls_append_store_key(tls, accepts, &load->why);
        if (current != NULL || check->level != ADVISORY) {
            buf_printf(&load->why, ": %s",
                       config_tls_key_store(tls, accepts)->file);
        }
        buf_printf(&load->why, ": %s", buf_text(&cause));
        load->summary = check->summary;
        load->violates_tls_dir =
            check->level == REQUIRED_IN_TLS_DIR &&
            config_tls_key_store(tls, accepts) == &tls->dir_keys &&
            tls->between_servers;
        err = current != NULL || check->level == REQUIRED ? ERR_INVALID : 0;
    }
    buf_deinit(&cause);
    return err;
}

/* ---- revoked keys ---- */

static void report_unlisted_keys(struct tls_load *load, size_t count)
{
    buf_printf(
        &load->list_why,
        "tlsDir: %s: the file lacks %zu of the revoked keys, which remain "
        "revoked (restore the file, or run corral cert revoke FINGERPRINT "
        "for each line of " REMEMBERED_KEYS_FILE " in dataDir and install the "
        "new list; to undo a revocation, put # at the start of the key's line)",
        load->tls->revoked_keys_file, count);
    load->list_summary = load->revoked.has_text
                             ? config_tls_keys_unlisted
                             : "the revocation list is missing or empty";
}

/* Combines the list with the keys that were revoked earlier, so that an
 * outdated directory restores no access. Returns ERR_INVALID if the list is
 * unreadable or invalid. */
static int read_revoked_keys(struct tls_load *load,
                             const struct tls_contexts *current)
{
    struct tls_revoked *revoked = &load->revoked;
    struct buf text = {0}, saved = {0}, cause = {0};
    int err =
        tls_revoked_read(revoked, load->tls->revoked_keys_file, &text, &cause);
    size_t listed = revoked->count;

    if (err != 0) {
        buf_printf(&load->list_why, "tlsDir: %s", buf_text(&cause));
        load->list_summary = "the revocation list is unreadable or invalid";
        buf_clear(&text); /* An invalid file undoes nothing. */
    }
    if (load->remembered_file != NULL &&
        tls_revoked_read(&load->remembered, load->remembered_file, &saved,
                         &cause) != 0 &&
        err == 0) {
        buf_printf(&load->list_why,
                   "dataDir: %s (check that " TLS_REVOKED_FILE
                   " is complete, and delete this file if the error persists)",
                   buf_text(&cause));
        load->list_summary =
            "the revocation list in dataDir is unreadable or invalid";
    }
    tls_revoked_inherit(revoked, &load->remembered, buf_bytes(&text));
    if (current != NULL) {
        tls_revoked_inherit(revoked, tls_context_revoked(current->accepts),
                            buf_bytes(&text));
    }
    if (load->list_summary == NULL && revoked->count > listed) {
        report_unlisted_keys(load, revoked->count - listed);
    }
    buf_deinit(&text);
    buf_deinit(&saved);
    buf_deinit(&cause);
    return err;
}

static void deny_revoked_keys(struct tls_load *load)
{
    tls_context_set_revoked(load->contexts.accepts, &load->revoked);
    if (load->dials) {
        tls_context_set_revoked(load->contexts.dials, &load->revoked);
    }
}

/* Returns a copy of a current context. The context's key is not denied, because
 * the other servers may share that key. check_own_key() reports such a list. */
static struct tls_context *keep_context(struct tls_load *load,
                                        const struct tls_context *context)
{
    tls_revoked_remove(&load->revoked, tls_context_fingerprint(context));
    return tls_context_copy(context);
}

/* ---- loading ---- */

void tls_contexts_deinit(struct tls_contexts *contexts)
{
    tls_context_destroy(contexts->accepts);
    tls_context_destroy(contexts->dials);
    *contexts = (struct tls_contexts){0};
}

static int load_certificates(struct tls_load *load,
                             const struct tls_contexts *current)
{
    int err = config_tls_create_context(load->tls, true,
                                        &load->contexts.accepts, &load->why);

    if (err == 0 && load->dials) {
        err = config_tls_create_context(load->tls, false, &load->contexts.dials,
                                        &load->why);
    }
    if (err != 0) {
        load->summary = "a file is unreadable or invalid";
        return err;
    }
    deny_revoked_keys(load);
    for (size_t i = 0; i < ARRAY_SIZE(checks) && load->summary == NULL; i++) {
        err = run_check(load, &checks[i], current, true);
        if (load->summary == NULL && load->dials) {
            err = run_check(load, &checks[i], current, false);
        }
    }
    return err;
}

int tls_load_run(struct tls_load *load, const struct tls_contexts *current)
{
    int list_err = load->tls->revoked_keys_file == NULL
                       ? 0
                       : read_revoked_keys(load, current);
    int err = load_certificates(load, current);

    if (err != 0 && current != NULL) {
        tls_contexts_deinit(&load->contexts);
        load->contexts.accepts = keep_context(load, current->accepts);
        if (load->dials) {
            load->contexts.dials = keep_context(load, current->dials);
        }
        deny_revoked_keys(load);
    } else if (err == 0 && list_err != 0 && current == NULL) {
        buf_clear(&load->why);
        buf_append(&load->why, buf_bytes(&load->list_why));
        err = list_err;
    }
    return err;
}

void tls_load_deinit(struct tls_load *load)
{
    tls_contexts_deinit(&load->contexts);
    buf_deinit(&load->why);
    mem_free(load->host);
    mem_free(load->remembered_file);
    tls_revoked_deinit(&load->revoked);
    tls_revoked_deinit(&load->remembered);
    buf_deinit(&load->list_why);
}
