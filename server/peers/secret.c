/* Authenticates peer links with a shared secret
 * (docs/internals/peer-protocol.md). Each end's hello carries one proof for
 * each of its secrets, and one secret in common is sufficient. This allows the
 * secret to be rotated one server at a time. */
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <string.h>
#include <sys/random.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "io/tls/tls.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define FILE_CHECK_INTERVAL_MS 1000

static const char label[16] = "corral hello 1";
/* The other end compares these reasons for a refusal, so do not change them. */
static const char secrets_differ[] =
    "the servers use different shared secrets (check quorumSecretFile)";
static const char secret_missing[] =
    "only one of the two servers uses a shared secret (check quorumSecretFile)";

/* ---- The secret file ---- */

static bool file_changed(struct peer_secrets *secrets, const char *file)
{
    struct stat now;

    if (stat(file, &now) != 0) {
        /* Keep the current secrets. The file is being replaced or was removed
         * by mistake. */
        return false;
    }
    if (now.st_ino == secrets->status.st_ino &&
        now.st_size == secrets->status.st_size &&
        now.st_mtim.tv_sec == secrets->status.st_mtim.tv_sec &&
        now.st_mtim.tv_nsec == secrets->status.st_mtim.tv_nsec) {
        return false;
    }
    secrets->status = now;
    return true;
}

static bool same_first_secret(const struct config_secrets *a,
                              const struct config_secrets *b)
{
    return a->count > 0 && b->count > 0 && a->items[0].len == b->items[0].len &&
           memcmp(a->items[0].bytes, b->items[0].bytes, a->items[0].len) == 0;
}

int peer_secrets_read(struct net_peer *net)
{
    const char *file = net->config->quorum_secret_file;
    struct config_secrets found;
    struct buf why = {0};
    struct log_line line;
    int err;

    if (file == NULL) {
        /* These secrets come from quorum.auth.*, and never change. */
        net->secrets.known = net->config->quorum_secrets;
        net->secrets.generation = net->secrets.known.count > 0 ? 1 : 0;
        return 0;
    }
    (void)file_changed(&net->secrets, file);
    err = config_secrets_read(file, &found, &why);
    if (err == 0) {
        if (!same_first_secret(&net->secrets.known, &found)) {
            net->secrets.generation++;
        }
        net->secrets.known = found;
        log_begin(&line, LOG_INFO, "quorum_secret_read");
        log_int(&line, "secrets", (int64_t)found.count);
    } else { /* The old secrets stay in use. */
        log_begin(&line, LOG_ERROR, "quorum_secret_failed");
        log_slice(&line, "reason", buf_bytes(&why));
    }
    log_end(&line);
    config_secrets_wipe(&found);
    buf_deinit(&why);
    return err;
}

void peer_secrets_reload_if_changed(struct net_peer *net, int64_t now_ms)
{
    const char *file = net->config->quorum_secret_file;

    if (file == NULL || now_ms < net->secrets.next_check_ms) {
        return;
    }
    net->secrets.next_check_ms = now_ms + FILE_CHECK_INTERVAL_MS;
    if (file_changed(&net->secrets, file)) {
        (void)peer_secrets_read(net);
    }
}

/* ---- Proofs ---- */

/* Computes the HMAC that proves knowledge of secret on this connection.
 * by_dialler selects the proof of the connecting end instead of the accepting
 * end. */
static void compute_proof(const struct peer_conn *conn, bool by_dialler,
                          const struct config_secret *secret,
                          uint8_t proof[HELLO_PROOF_SIZE])
{
    const struct net_peer *net = conn->net;
    uint64_t own = net->members[net->self].id;
    uint64_t other = net->members[conn->member].id;
    struct {
        char label[sizeof(label)];
        uint8_t by_dialler[4], link[4], dialler[8], acceptor[8];
        uint8_t nonces[2][HELLO_NONCE_SIZE];
        uint8_t binding[TLS_BINDING_SIZE];
    } text = {0};
    unsigned len = 0;

    memcpy(text.label, label, sizeof(label));
    bytes_store32(text.by_dialler, by_dialler ? 1 : 0);
    bytes_store32(text.link, conn->link == PEER_LINK_ELECTION ? HELLO_ELECTION
                                                              : HELLO_QUORUM);
    bytes_store64(text.dialler, conn->accepted ? other : own);
    bytes_store64(text.acceptor, conn->accepted ? own : other);
    memcpy(text.nonces, conn->proof.nonces, sizeof(text.nonces));
    if (conn->stream.tls != NULL) {
        tls_channel_binding(conn->stream.tls, text.binding);
    }
    CHECK(HMAC(EVP_sha256(), secret->bytes, (int)secret->len,
               (const uint8_t *)&text, sizeof(text), proof, &len) != NULL);
    CHECK(len == HELLO_PROOF_SIZE);
}

static struct slice new_nonce(struct peer_conn *conn, unsigned whose)
{
    uint8_t *nonce = conn->proof.nonces[whose];

    CHECK(getrandom(nonce, HELLO_NONCE_SIZE, 0) == HELLO_NONCE_SIZE);
    return slice_make(nonce, HELLO_NONCE_SIZE);
}

bool peer_secret_is_set(const struct net_peer *net)
{
    return net->secrets.known.count > 0;
}

struct slice peer_secret_begin(struct peer_conn *conn)
{
    return peer_secret_is_set(conn->net) ? new_nonce(conn, 0)
                                         : slice_make(NULL, 0);
}

bool peer_secret_accept_nonce(struct peer_conn *conn, struct slice nonce,
                              struct slice *answer)
{
    struct peer_proof *proof = &conn->proof;

    if (proof->begun || slice_is_absent(nonce) ||
        !peer_secret_is_set(conn->net)) {
        return false;
    }
    proof->begun = true;
    CHECK(nonce.len == HELLO_NONCE_SIZE);
    memcpy(proof->nonces[conn->accepted ? 0 : 1], nonce.ptr, nonce.len);
    *answer = conn->accepted ? new_nonce(conn, 1) : slice_make(NULL, 0);
    return true;
}

struct slice peer_secret_prove(const struct peer_conn *conn,
                               struct peer_proofs *storage)
{
    const struct config_secrets *known = &conn->net->secrets.known;

    if (!conn->proof.begun) {
        return slice_make(NULL, 0);
    }
    for (size_t i = 0; i < known->count; i++) {
        compute_proof(conn, !conn->accepted, &known->items[i],
                      storage->items[i]);
    }
    return slice_make(storage->items, known->count * HELLO_PROOF_SIZE);
}

/* Returns the index of our first secret that the peer has proved, or SIZE_MAX
 * if no proof is valid. */
static size_t find_proved_secret(const struct peer_conn *conn,
                                 struct slice proofs)
{
    const struct config_secrets *known = &conn->net->secrets.known;

    for (size_t i = 0; conn->proof.begun && i < known->count; i++) {
        uint8_t wanted[HELLO_PROOF_SIZE];

        compute_proof(conn, conn->accepted, &known->items[i], wanted);
        for (size_t at = 0; at < proofs.len; at += HELLO_PROOF_SIZE) {
            if (CRYPTO_memcmp(proofs.ptr + at, wanted, sizeof(wanted)) == 0) {
                return i;
            }
        }
    }
    return SIZE_MAX;
}

static bool is_secret_required(const struct net_peer *net)
{
    return peer_secret_is_set(net) &&
           (net->config->quorum_secret_required || net->secrets.auto_required);
}

const char *peer_secret_check(struct peer_conn *conn, struct slice proofs)
{
    size_t secret = find_proved_secret(conn, proofs);

    conn->proof.proven = secret != SIZE_MAX;
    conn->proof.generation = secret == 0 ? conn->net->secrets.generation : 0;
    if (conn->proof.proven || !is_secret_required(conn->net)) {
        return NULL;
    }
    return conn->proof.begun ? secrets_differ : secret_missing;
}

bool peer_secret_is_refusal(struct slice reason)
{
    return slice_equal_text(reason, secrets_differ) ||
           slice_equal_text(reason, secret_missing);
}

/* ---- Introducing a secret ---- */

bool net_peer_secret_is_shared(const struct net_peer *net)
{
    if (net == NULL || !peer_secret_is_set(net)) {
        return false;
    }
    for (size_t i = 0; i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];
        const struct peer_conn *link = member->links[PEER_LINK_ELECTION];

        if (member->named && i != net->self &&
            (link == NULL ||
             link->proof.generation != net->secrets.generation)) {
            return false;
        }
    }
    return true;
}

void peer_secret_require_if_shared(struct net_peer *net)
{
    if (net->config->quorum_secret_auto_require && !is_secret_required(net) &&
        net_peer_secret_is_shared(net)) {
        net->secrets.auto_required = true;
        log_event(LOG_INFO, "quorum_secret_required",
                  "reason=\"all servers have proved the secret\"");
    }
}
