/* Tests of how long a client can resume a TLS session without presenting its
 * certificate again. This file overrides the clock functions that OpenSSL
 * calls. */
#include <criterion/criterion.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "io/tls/tls.h"
#include "tests/support/certificates.h"

static time_t later_s;

time_t time(time_t *to)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now.tv_sec += later_s;
    if (to != NULL) {
        *to = now.tv_sec;
    }
    return now.tv_sec;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone)
{
    (void)zone;
    now->tv_sec = time(NULL);
    now->tv_usec = 0;
    return 0;
}

static struct certificate authority, server, alice;
static struct tls_context *accepts;
static SSL_CTX *connects;
static SSL_SESSION *kept; /* the client's most recent session */

static int keep(SSL *ssl, SSL_SESSION *session)
{
    (void)ssl;
    SSL_SESSION_free(kept);
    kept = session;
    return 1;
}

/* Creates the server's context. `revoked` is a CRL file, or NULL. */
static void accept_clients(const char *revoked)
{
    struct tls_settings settings = {.server = true,
                                    .own.file = server.file,
                                    .trust.file = authority.file,
                                    .revoked.file = revoked,
                                    .peer = TLS_PEER_MUST};
    struct buf why = {0};

    tls_context_destroy(accepts);
    cr_assert_eq(tls_context_create(&settings, &accepts, &why), 0);
}

/* Creates both contexts. `version` is the client's highest TLS version, and
 * `tickets` says whether the client accepts session tickets. */
static void open_all(int version, bool tickets, long lasts_s)
{
    later_s = 0;
    certificate_make_as(
        &alice, &(struct certificate_options){
                    .name = "alice", .issuer = &authority, .lasts_s = lasts_s});
    accept_clients(NULL);
    connects = SSL_CTX_new(TLS_client_method());
    cr_assert_eq(SSL_CTX_set_max_proto_version(connects, version), 1);
    if (!tickets) {
        (void)SSL_CTX_set_options(connects, SSL_OP_NO_TICKET);
    }
    cr_assert_eq(
        SSL_CTX_use_certificate_file(connects, alice.file, SSL_FILETYPE_PEM),
        1);
    cr_assert_eq(
        SSL_CTX_use_PrivateKey_file(connects, alice.file, SSL_FILETYPE_PEM), 1);
    (void)SSL_CTX_set_session_cache_mode(connects, SSL_SESS_CACHE_CLIENT);
    SSL_CTX_sess_set_new_cb(connects, keep);
}

static void close_all(void)
{
    SSL_SESSION_free(kept);
    kept = NULL;
    SSL_CTX_free(connects);
    tls_context_destroy(accepts);
    accepts = NULL;
    (void)unlink(alice.file);
}

enum came { REFUSED, IN, RESUMED };

/* Opens a connection, and resumes the most recent session if there is one. */
static enum came come(void)
{
    SSL *client = SSL_new(connects);
    struct tls_stream *stream;
    enum came came;
    uint8_t byte = 0;
    int fds[2], result;

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    cr_assert_eq(SSL_set_fd(client, fds[0]), 1);
    if (kept != NULL) {
        cr_assert_eq(SSL_set_session(client, kept), 1);
    }
    stream = tls_stream_create(accepts, fds[1], NULL);
    do {
        (void)SSL_connect(client);
        result = tls_handshake(stream);
    } while (result == ERR_BUSY);
    came = result != 0 ? REFUSED : SSL_session_reused(client) ? RESUMED : IN;
    if (result == 0) {
        (void)SSL_connect(client);
        cr_assert_eq(tls_send(stream, &byte, 1), 1);
        cr_assert_eq(SSL_read(client, &byte, 1), 1); /* also reads a ticket */
    }
    (void)SSL_shutdown(client); /* otherwise OpenSSL discards the session */
    tls_stream_destroy(stream);
    SSL_free(client);
    (void)close(fds[0]);
    (void)close(fds[1]);
    return came;
}

static void setup(void)
{
    certificate_make(&authority, "authority", "ca", NULL);
    certificate_make(&server, "server", "server.test", &authority);
}

static void teardown(void)
{
    (void)unlink(server.file);
    (void)unlink(authority.file);
}

TestSuite(tls_resumption, .init = setup, .fini = teardown);

static const struct {
    int version;
    bool tickets;
} clients[] = {
    {TLS1_3_VERSION, true},
    {TLS1_2_VERSION, true},
    {TLS1_2_VERSION, false}, /* Java 8 */
};

Test(tls_resumption,
     tls_session_cannot_be_resumed_after_the_certificate_expires)
{
    for (size_t i = 0; i < 3; i++) {
        open_all(clients[i].version, clients[i].tickets, 3600);
        cr_expect_eq(come(), IN);
        later_s = 3000;
        cr_expect_eq(come(), RESUMED, "%zu", i);
        later_s = 3660;
        cr_expect_eq(come(), REFUSED, "%zu", i);
        close_all();
    }
}

/* Each resumption issues a new ticket, which must not extend the lifetime. */
Test(tls_resumption, resuming_a_tls_session_does_not_extend_its_lifetime)
{
    for (size_t i = 0; i < 3; i++) {
        open_all(clients[i].version, clients[i].tickets, 0);
        cr_expect_eq(come(), IN);
        later_s = 4000;
        cr_expect_eq(come(), RESUMED, "%zu", i);
        later_s = 8000;
        cr_expect_eq(come(), IN, "%zu", i);
        close_all();
    }
}

/* A server creates a new context when its TLS files change. */
Test(tls_resumption,
     tls_session_cannot_be_resumed_after_the_certificate_is_revoked)
{
    struct certificate list;

    for (size_t i = 0; i < 3; i++) {
        open_all(clients[i].version, clients[i].tickets, 0);
        certificate_list_make(&list, &authority, &alice, false);
        cr_expect_eq(come(), IN);
        cr_expect_eq(come(), RESUMED, "%zu", i);
        accept_clients(list.file);
        cr_expect_eq(come(), REFUSED, "%zu", i);
        (void)unlink(list.file);
        close_all();
    }
}
