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

#define LOOK_AT_FILES_MS 1000
/* Average interval between handshakes, for each member and for all unknown
 * addresses together. */
#define HANDSHAKE_EVERY_MS 50L
#define MEMBERS_AT_ONCE 4
#define STRANGERS_AT_ONCE 2
#define RECORD_SIZE ((size_t)16 * 1024)

/* ---- Handshake rate limits ---- */

/* Charges one handshake to a rate limiter that allows bursts of `at_once`
 * handshakes. Returns false if the allowance is exhausted. */
static bool pay(int64_t *paid_ms, int64_t now_ms, int at_once)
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

static bool is_at(const struct peer_member *member,
                  const struct sockaddr_storage *at)
{
    for (size_t i = 0; i < member->name.count; i++) {
        if (same_address(at, &member->name.at[i])) {
            return true;
        }
    }
    return false;
}

/* Returns true if the rate limit allows this connection's handshake, and
 * charges it. Members on the same host share their allowances. */
static bool may_begin(const struct peer_conn *conn)
{
    struct net_peer *net = conn->net;
    int64_t now_ms = clock_monotonic_ms();

    for (size_t i = 0; i < net->members_count; i++) {
        if (is_at(&net->members[i], &conn->at) &&
            pay(&net->members[i].handshakes_ms, now_ms, MEMBERS_AT_ONCE)) {
            return true;
        }
    }
    return pay(&net->secure.strangers_ms, now_ms, STRANGERS_AT_ONCE);
}

static void wait_for_turn(struct net_peer *net)
{
    static const struct timeval soon = {0, HANDSHAKE_EVERY_MS * 1000 / 2};

    if (!event_pending(&net->secure.turn, EV_TIMEOUT, NULL)) {
        CHECK(event_add(&net->secure.turn, &soon) == 0);
    }
}

/* Starts the TLS handshake of an incoming connection. Returns false if the rate
 * limit delays it. */
static bool begin(struct peer_conn *conn)
{
    conn->waits = !may_begin(conn);
    if (conn->waits) {
        peer_link_watch(conn, false, false);
        wait_for_turn(conn->net);
        return false;
    }
    conn->stream.tls =
        tls_stream_create(conn->net->secure.accepts, conn->stream.fd, NULL);
    return true;
}

static void on_turn(evutil_socket_t fd, short what, void *arg)
{
    struct net_peer *net = arg;

    (void)fd;
    (void)what;
    LIST_EACH (&net->unidentified, at, after) {
        struct peer_conn *conn = LIST_ENTRY(at, struct peer_conn, in);

        if (conn->waits && begin(conn) && peer_secure_ready(conn)) {
            peer_hello_read(conn);
        }
    }
}

/* ---- Certificates ---- */

static bool is_on(const struct net_peer *net)
{
    return net->config->peers_use_tls || net->config->peer_port_unified;
}

static void begin_reading(struct net_peer *net)
{
    net->secure.stamp = config_tls_stamp(&net->config->peer_tls);
    net->secure.reading = certificates_begin(&net->config->peer_tls, true);
}

/* Installs the newly loaded certificates and logs the result. The old
 * certificates stay in use if loading failed. */
static int end_reading(struct peer_secure *secure)
{
    struct tls_context *dials, *accepts;
    struct buf why = {0};
    struct log_line line;
    int err = certificates_end(secure->reading, &accepts, &dials, &why);

    secure->reading = NULL;
    if (err == 0) {
        tls_context_destroy(secure->dials);
        tls_context_destroy(secure->accepts);
        secure->dials = dials;
        secure->accepts = accepts;
        secure->daily_ms = 0;
        log_begin(&line, LOG_INFO, "quorum_certificates_read");
    } else {
        log_begin(&line, LOG_ERROR, "quorum_certificates_failed");
        log_slice(&line, "reason", buf_bytes(&why));
    }
    log_end(&line);
    buf_finish(&why);
    return err;
}

int peer_secure_open(struct net_peer *net)
{
    CHECK(event_assign(&net->secure.turn, net->base, -1, 0, on_turn, net) == 0);
    if (!is_on(net)) {
        return 0;
    }
    begin_reading(net);
    return end_reading(&net->secure);
}

void peer_secure_reload(struct net_peer *net)
{
    net->secure.asked = true;
}

void peer_secure_close(struct net_peer *net)
{
    (void)event_del(&net->secure.turn);
    if (net->secure.reading != NULL) {
        (void)end_reading(&net->secure);
    }
    tls_context_destroy(net->secure.dials);
    tls_context_destroy(net->secure.accepts);
}

void peer_secure_sweep(struct net_peer *net, int64_t now_ms)
{
    struct peer_secure *secure = &net->secure;

    if (!is_on(net)) {
        return;
    }
    (void)certificate_is_due(secure->accepts, "ssl.quorum.keyStore.location",
                             &secure->daily_ms, now_ms);
    if (secure->reading != NULL) {
        if (certificates_are_read(secure->reading)) {
            (void)end_reading(secure); /* A failure has already been logged. */
        }
        return;
    }
    if (secure->asked) {
        secure->asked = false;
        begin_reading(net);
    } else if (now_ms >= secure->look_ms) {
        secure->look_ms = now_ms + LOOK_AT_FILES_MS;
        if (config_tls_stamp(&net->config->peer_tls) != secure->stamp) {
            begin_reading(net);
        }
    }
}

int net_peer_certificate_days(const struct net_peer *net)
{
    return net == NULL || net->secure.accepts == NULL
               ? INT_MAX
               : tls_context_days_left(net->secure.accepts);
}

/* ---- The handshake ---- */

/* Copies an error message so that it outlives the TLS stream. The copy is valid
 * until the next call. */
static const char *keep(struct net_peer *net, const char *why)
{
    (void)snprintf(net->secure.why, sizeof(net->secure.why), "%s", why);
    return net->secure.why;
}

static void refuse(struct peer_conn *conn, const char *why)
{
    struct net_peer *net = conn->net;

    if (conn->member != SIZE_MAX) {
        net->members[conn->member].refused++;
    }
    peer_log_refused(
        conn, conn->member != SIZE_MAX ? net->members[conn->member].id : 0, why,
        slice_make(NULL, 0));
    peer_link_end(conn, why);
}

/* Peeks at the first byte of an incoming connection to choose between TLS and
 * plaintext. Returns false if the connection must wait or was freed. */
static bool choose(struct peer_conn *conn)
{
    const struct net_peer *net = conn->net;
    uint8_t first;
    ssize_t n = recv(conn->stream.fd, &first, 1, MSG_PEEK);

    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    if (n <= 0) {
        peer_link_end(conn,
                      n == 0 ? "closed by the other end" : errno_text(errno));
        return false;
    }
    if (first != PEER_TLS_FIRST_BYTE) {
        if (!net->config->peer_port_unified) {
            refuse(conn, "it does not use TLS");
            return false;
        }
        conn->secured = true;
        return true;
    }
    return begin(conn);
}

bool peer_secure_ready(struct peer_conn *conn)
{
    int err;

    conn->secured |= !is_on(conn->net);
    if (!conn->secured && conn->stream.tls == NULL && !choose(conn)) {
        return false;
    }
    if (conn->secured) {
        return true;
    }
    err = tls_handshake(conn->stream.tls);
    if (err != 0 && err != ERR_BUSY) {
        refuse(conn, keep(conn->net, tls_reason(conn->stream.tls)));
        return false;
    }
    peer_link_watch(conn, true, tls_has_output(conn->stream.tls));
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
        net->secure.dials, conn->stream.fd,
        net->config->peer_tls.check_server_name ? host : NULL);
    peer_link_set_stage(conn, PEER_HANDSHAKE);
    peer_link_watch(conn, true, false);
    (void)peer_secure_ready(conn);
}

/* The name in a certificate is checked only if client certificates are
 * required, because it proves nothing otherwise. */
bool peer_secure_is(const struct peer_conn *conn, size_t member)
{
    const struct net_peer *net = conn->net;
    const struct config_tls *tls = &net->config->peer_tls;

    return conn->stream.tls == NULL || !tls->check_client_name ||
           tls->client_auth != TLS_PEER_MUST ||
           *net->members[member].line.host == '\0' || /* a non-member */
           tls_peer_matches(conn->stream.tls, net->members[member].line.host);
}

/* ---- Output ---- */

/* Encrypts and sends part of the output, combining small pieces into one TLS
 * record. */
static ssize_t send_some(struct peer_conn *conn)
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
               ? send_some(conn)
               : evbuffer_write(conn->output, conn->stream.fd);
}

bool peer_secure_has_output(const struct peer_conn *conn)
{
    return evbuffer_get_length(conn->output) > 0 ||
           stream_has_output(&conn->stream);
}

const char *peer_secure_why(const struct peer_conn *conn)
{
    return conn->stream.tls != NULL
               ? keep(conn->net, tls_reason(conn->stream.tls))
               : errno_text(errno);
}
