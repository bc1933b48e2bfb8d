/* Implements TLS for peer links: loads the certificates, runs and rate-limits
 * handshakes, and encrypts the output.
 *
 * Links run on the loop thread, where a handshake costs up to half a
 * millisecond, so unknown addresses may start only a few handshakes per second.
 * Each member's address has a separate allowance that other hosts cannot
 * exhaust, because all members reconnect at once after a failure. */
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/portable.h"
#include "io/tls/tls.h"
#include "server/certificates.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define CHAIN_CHECK_INTERVAL_MS 1000
/* Average interval between handshakes, for each member and for all unknown
 * addresses together. */
#define HANDSHAKE_EVERY_MS 50L
#define MEMBER_BURST 4
#define UNKNOWN_BURST 2
#define RECORD_SIZE ((size_t)16 * 1024)

/* ---- Handshake rate limits ---- */

/* Counts one handshake against a rate limiter that allows bursts of `at_once`
 * handshakes. Returns false if the limit has been reached. */
static bool consume_handshake_allowance(int64_t *paid_ms, int64_t now_ms,
                                        int at_once)
{
    if (*paid_ms < now_ms) {
        *paid_ms = now_ms;
    }
    if (*paid_ms - now_ms > (at_once - 1) * HANDSHAKE_EVERY_MS) {
        return false;
    }
    *paid_ms += HANDSHAKE_EVERY_MS;
    return true;
}

static bool same_address(const struct sockaddr_storage *a,
                         const struct sockaddr_storage *b)
{
    if (a->ss_family != b->ss_family) {
        return false;
    }
    if (a->ss_family == AF_INET) {
        return ((const struct sockaddr_in *)a)->sin_addr.s_addr ==
               ((const struct sockaddr_in *)b)->sin_addr.s_addr;
    }
    return memcmp(&((const struct sockaddr_in6 *)a)->sin6_addr,
                  &((const struct sockaddr_in6 *)b)->sin6_addr,
                  sizeof(struct in6_addr)) == 0;
}

static bool member_has_address(const struct peer_member *member,
                               const struct sockaddr_storage *at)
{
    for (size_t i = 0; i < member->name.count; i++) {
        if (same_address(at, &member->name.at[i])) {
            return true;
        }
    }
    return false;
}

/* Returns true if the rate limit allows this connection's handshake, and counts
 * the handshake against the limit. Members on the same host share their
 * limits. */
static bool may_begin_handshake(const struct peer_conn *conn)
{
    struct net_peer *net = conn->net;
    int64_t now_ms = clock_monotonic_ms();

    for (size_t i = 0; i < net->members_count; i++) {
        if (member_has_address(&net->members[i], &conn->at) &&
            consume_handshake_allowance(&net->members[i].handshakes_ms, now_ms,
                                        MEMBER_BURST)) {
            return true;
        }
    }
    return consume_handshake_allowance(&net->secure.unknown_handshakes_ms,
                                       now_ms, UNKNOWN_BURST);
}

static void schedule_handshake_retry(struct net_peer *net)
{
    static const struct timeval soon = {0, HANDSHAKE_EVERY_MS * 1000 / 2};

    if (!event_pending(&net->secure.turn, EV_TIMEOUT, NULL)) {
        CHECK(event_add(&net->secure.turn, &soon) == 0);
    }
}

/* Starts the TLS handshake of an incoming connection. Returns false if the rate
 * limit delays it. */
static bool begin_tls_accept(struct peer_conn *conn)
{
    conn->waits = !may_begin_handshake(conn);
    if (conn->waits) {
        peer_link_set_events(conn, false, false);
        schedule_handshake_retry(conn->net);
        return false;
    }
    conn->stream.tls = tls_stream_create(
        conn->net->secure.certificates.current.accepts, conn->stream.fd, NULL);
    return true;
}

static void on_handshake_retry(evutil_socket_t fd, short what, void *arg)
{
    struct net_peer *net = arg;

    (void)fd;
    (void)what;
    LIST_EACH (&net->unidentified, at, after) {
        struct peer_conn *conn = LIST_ENTRY(at, struct peer_conn, in);

        if (conn->waits && begin_tls_accept(conn) &&
            peer_secure_handshake(conn)) {
            peer_hello_read(conn);
        }
    }
}

/* ---- Certificates ---- */

static bool tls_is_enabled(const struct net_peer *net)
{
    return net->config->peers_use_tls || net->config->peer_port_unified;
}

bool peer_fail_if_revoked(struct peer_conn *conn)
{
    bool revoked = tls_peer_is_revoked(
        conn->stream.tls, conn->net->secure.certificates.current.accepts);

    if (revoked) {
        peer_link_fail(conn, "certificate revoked");
    }
    return revoked;
}

static void fail_revoked_links(struct net_peer *net)
{
    for (size_t i = 0; i < net->members_count; i++) {
        for (size_t link = 0; link < PEER_LINKS_COUNT; link++) {
            if (net->members[i].links[link] != NULL) {
                (void)peer_fail_if_revoked(net->members[i].links[link]);
            }
        }
    }
}

static void update_expiry_flags(struct peer_secure *secure)
{
    const struct tls_contexts *current = &secure->certificates.current;

    secure->chain_expired = tls_context_chain_has_expired(current->accepts);
    /* The expired CRL may belong to a CA that certifies only clients. */
    secure->crl_expired =
        tls_context_crl_has_expired(current->dials) &&
        tls_context_verify(current->accepts, current->dials, true) != NULL;
}

static void note_new_certificates(struct peer_secure *secure)
{
    const struct tls_context *context = secure->certificates.current.accepts;

    secure->daily_ms = 0;
    update_expiry_flags(secure);
    log_event(LOG_INFO, "quorum_certificates_read", "revoked_keys=%zu",
              tls_context_revoked(context)->count);
}

int peer_tls_init(struct net_peer *net)
{
    struct buf why = {0};
    int err;

    CHECK(event_assign(&net->secure.turn, net->base, -1, 0, on_handshake_retry,
                       net) == 0);
    if (!tls_is_enabled(net)) {
        return 0;
    }
    err = certificates_open(&net->secure.certificates, net->config,
                            net->membership, &net->config->peer_tls, &why);
    if (err == 0) {
        note_new_certificates(&net->secure);
    } else {
        log_single_field(LOG_ERROR, "quorum_certificates_failed", "reason",
                         buf_text(&why));
    }
    buf_deinit(&why);
    return err;
}

void peer_secure_reload(struct net_peer *net)
{
    net->secure.certificates.reload_requested = true;
}

void peer_tls_deinit(struct net_peer *net)
{
    (void)event_del(&net->secure.turn);
    certificates_close(&net->secure.certificates);
}

void peer_check_certificates(struct net_peer *net, int64_t now_ms)
{
    struct peer_secure *secure = &net->secure;
    const struct tls_contexts *current = &secure->certificates.current;

    if (!tls_is_enabled(net)) {
        return;
    }
    if (certificates_poll(&secure->certificates, now_ms)) {
        note_new_certificates(secure);
        fail_revoked_links(net);
    }
    (void)certificate_check_expiry(
        current->accepts, config_tls_certificate_key(&net->config->peer_tls),
        &secure->daily_ms, now_ms);
    if (now_ms >= secure->next_check_ms) {
        secure->next_check_ms = now_ms + CHAIN_CHECK_INTERVAL_MS;
        update_expiry_flags(secure);
    }
}

const struct certificates *net_peer_certificates(const struct net_peer *net)
{
    return net == NULL ? NULL : &net->secure.certificates;
}

int net_peer_certificate_days(const struct net_peer *net)
{
    return net == NULL || net->secure.certificates.current.accepts == NULL
               ? INT_MAX
               : tls_context_days_left(
                     net->secure.certificates.current.accepts);
}

bool net_peer_certificate_has_expired(const struct net_peer *net)
{
    return net != NULL && net->config->peers_use_tls &&
           (net->secure.chain_expired || net_peer_certificate_days(net) < 0);
}

bool net_peer_crl_has_expired(const struct net_peer *net)
{
    return net != NULL && net->config->peers_use_tls && net->secure.crl_expired;
}

/* ---- The handshake ---- */

/* Copies an error message so that it outlives the TLS stream. The copy is valid
 * until the next call. */
static const char *save_error_text(struct net_peer *net, const char *why)
{
    (void)snprintf(net->secure.why, sizeof(net->secure.why), "%s", why);
    return net->secure.why;
}

static void refuse_connection(struct peer_conn *conn, const char *why)
{
    struct net_peer *net = conn->net;

    if (conn->member != SIZE_MAX) {
        net->members[conn->member].refused++;
    }
    peer_log_refused(
        conn, conn->member != SIZE_MAX ? net->members[conn->member].id : 0, why,
        slice_make(NULL, 0));
    peer_link_fail(conn, why);
}

/* Peeks at the first byte of an incoming connection to choose between TLS and
 * plaintext. Returns false if the connection must wait or was freed. */
static bool detect_tls(struct peer_conn *conn)
{
    const struct net_peer *net = conn->net;
    uint8_t first;
    ssize_t n = recv(conn->stream.fd, &first, 1, MSG_PEEK);

    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    if (n <= 0) {
        peer_link_fail(conn, n == 0 ? "connection closed by the peer"
                                    : errno_text(errno));
        return false;
    }
    if (first != PEER_TLS_FIRST_BYTE) {
        if (!net->config->peer_port_unified) {
            refuse_connection(conn, "the peer does not use TLS");
            return false;
        }
        conn->secured = true;
        return true;
    }
    return begin_tls_accept(conn);
}

bool peer_secure_handshake(struct peer_conn *conn)
{
    int err;

    conn->secured |= !tls_is_enabled(conn->net);
    if (!conn->secured && conn->stream.tls == NULL && !detect_tls(conn)) {
        return false;
    }
    if (conn->secured) {
        return true;
    }
    err = tls_handshake(conn->stream.tls);
    if (err != 0 && err != ERR_BUSY) {
        refuse_connection(
            conn,
            save_error_text(conn->net, tls_error_message(conn->stream.tls)));
        return false;
    }
    peer_link_set_events(conn, true, tls_has_output(conn->stream.tls));
    if (err == ERR_BUSY) {
        return false;
    }
    conn->secured = true;
    if (!conn->accepted) {
        peer_hello_send(conn);
        /* The peer's reply has not arrived yet, and conn may have been
         * freed. */
        return false;
    }
    return true;
}

void peer_secure_dial(struct peer_conn *conn)
{
    const struct net_peer *net = conn->net;
    const char *host = net->members[conn->member].line.host;

    if (!net->config->peers_use_tls) {
        conn->secured = true;
        peer_hello_send(conn);
        return;
    }
    conn->stream.tls = tls_stream_create(
        net->secure.certificates.current.dials, conn->stream.fd,
        net->config->peer_tls.check_server_name ? host : NULL);
    peer_link_set_stage(conn, PEER_HANDSHAKE);
    peer_link_set_events(conn, true, false);
    (void)peer_secure_handshake(conn);
}

/* The name in a certificate is checked only if client certificates are
 * required, because it proves nothing otherwise. */
bool peer_certificate_matches(const struct peer_conn *conn, const char *host)
{
    const struct net_peer *net = conn->net;
    const struct config_tls *tls = &net->config->peer_tls;

    return conn->stream.tls == NULL || !tls->check_client_name ||
           tls->client_auth != TLS_PEER_MUST ||
           *host == '\0' || /* a non-member */
           tls_peer_matches(conn->stream.tls, host);
}

/* ---- Output ---- */

/* Encrypts and sends part of the output, combining small pieces into one TLS
 * record. */
static ssize_t send_encrypted(struct peer_conn *conn)
{
    size_t len = evbuffer_get_length(conn->output);
    struct evbuffer_iovec piece;
    uint8_t record[RECORD_SIZE];
    ssize_t sent;

    if (len == 0) {
        return tls_flush(conn->stream.tls);
    }
    CHECK(evbuffer_peek(conn->output, -1, NULL, &piece, 1) > 0);
    if (piece.iov_len < len && piece.iov_len < RECORD_SIZE) {
        piece.iov_len =
            (size_t)evbuffer_copyout(conn->output, record, RECORD_SIZE);
        piece.iov_base = record;
    }
    sent = tls_send(conn->stream.tls, piece.iov_base, piece.iov_len);
    if (sent > 0) {
        (void)evbuffer_drain(conn->output, (size_t)sent);
    }
    return sent;
}

ssize_t peer_secure_send(struct peer_conn *conn)
{
    return conn->stream.tls != NULL
               ? send_encrypted(conn)
               : evbuffer_write(conn->output, conn->stream.fd);
}

bool peer_secure_has_output(const struct peer_conn *conn)
{
    return evbuffer_get_length(conn->output) > 0 ||
           stream_has_output(&conn->stream);
}

const char *peer_secure_error_text(const struct peer_conn *conn)
{
    return conn->stream.tls != NULL
               ? save_error_text(conn->net, tls_error_message(conn->stream.tls))
               : errno_text(errno);
}
