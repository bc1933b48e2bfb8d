/* Tests the two ends of a TLS connection over a socket pair. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "tests/support/certificates.h"

#define LONG_SIZE ((size_t)1024 * 1024)

static struct certificate authority, own;
static struct tls_context *contexts[2]; /* client, server */
static struct tls_stream *ends[2];
static int fds[2];

static void open_ends(const char *host)
{
    struct tls_settings client = {.trust.file = authority.file,
                                  .peer = TLS_PEER_MUST};
    struct tls_settings server = {.own.file = own.file, .server = true};
    struct buf why = {0};

    cr_assert_eq(tls_context_create(&client, &contexts[0], &why), 0);
    cr_assert_eq(tls_context_create(&server, &contexts[1], &why), 0);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    ends[0] = tls_stream_create(contexts[0], fds[0], host);
    ends[1] = tls_stream_create(contexts[1], fds[1], NULL);
}

/* Runs the handshake at both ends in turn until neither is busy. */
static void shake_hands(int results[2])
{
    do {
        results[0] = tls_handshake(ends[0]);
        results[1] = tls_handshake(ends[1]);
    } while (results[0] == ERR_BUSY || results[1] == ERR_BUSY);
}

static void setup(void)
{
    certificate_make(&authority, "authority", "ca", NULL);
    certificate_make(&own, "server", "server.test", &authority);
}

static void close_ends(void)
{
    for (int i = 0; i < 2; i++) {
        tls_stream_destroy(ends[i]);
        tls_context_destroy(contexts[i]);
        (void)close(fds[i]);
    }
}

static void teardown(void)
{
    close_ends();
    (void)unlink(own.file);
    (void)unlink(authority.file);
}

TestSuite(tls_stream, .init = setup, .fini = teardown);

Test(tls_stream, transfers_more_data_than_the_socket_buffer_holds)
{
    uint8_t *sent = mem_alloc(LONG_SIZE), *got = mem_alloc(LONG_SIZE);
    size_t in = 0, out = 0;
    int results[2];

    open_ends("server.test");
    shake_hands(results);
    cr_assert_eq(results[0], 0, "%s", tls_error_message(ends[0]));
    cr_assert_eq(results[1], 0, "%s", tls_error_message(ends[1]));
    for (size_t i = 0; i < LONG_SIZE; i++) {
        sent[i] = (uint8_t)(i * 31 + i / 251);
    }
    while (in < LONG_SIZE) {
        ssize_t n = tls_send(ends[0], sent + out, LONG_SIZE - out);

        cr_assert(n >= 0 || errno == EAGAIN);
        out += n > 0 ? (size_t)n : 0;
        n = tls_recv(ends[1], got + in, LONG_SIZE - in);
        cr_assert(n > 0 || errno == EAGAIN);
        in += n > 0 ? (size_t)n : 0;
    }
    cr_assert_eq(memcmp(sent, got, LONG_SIZE), 0);
    cr_assert_not(tls_has_output(ends[0]));
    tls_stream_destroy(ends[0]);
    ends[0] = NULL;
    cr_assert_eq(tls_recv(ends[1], got, 1), 0);
    mem_free(sent);
    mem_free(got);
}

Test(tls_stream,
     peer_name_is_verified_and_each_connection_has_its_own_channel_binding)
{
    uint8_t bindings[2][TLS_BINDING_SIZE], other[TLS_BINDING_SIZE];
    int results[2];

    for (int i = 0; i < 2; i++) {
        open_ends("server.test");
        shake_hands(results);
        cr_assert(tls_peer_matches(ends[0], "server.test"));
        cr_assert(tls_peer_matches(ends[0], "server.test."));
        cr_assert_not(tls_peer_matches(ends[0], "other.test"));
        cr_assert_not(tls_peer_matches(ends[0], "server.test.."));
        cr_assert_not(tls_peer_matches(ends[0], "."));
        cr_assert_not(tls_peer_matches(ends[0], ""));
        cr_assert_not(tls_peer_matches(ends[0], "127.0.0.1"));
        cr_assert_not(tls_peer_matches(ends[1], "server.test"), "it has none");
        memcpy(other, bindings[0], sizeof(other));
        tls_channel_binding(ends[0], bindings[0]);
        tls_channel_binding(ends[1], bindings[1]);
        cr_assert_arr_eq(bindings[0], bindings[1], TLS_BINDING_SIZE);
        if (i == 0) {
            close_ends();
        }
    }
    cr_assert_neq(memcmp(other, bindings[0], sizeof(other)), 0);
}

/* A peer that is killed sends no close_notify alert. */
Test(tls_stream, shutdown_without_close_notify_is_reported_as_eof)
{
    int results[2];
    uint8_t byte;

    open_ends("server.test");
    shake_hands(results);
    cr_assert_eq(shutdown(fds[0], SHUT_WR), 0);
    errno = 0;
    cr_assert_eq(tls_recv(ends[1], &byte, 1), 0, "%s",
                 tls_error_message(ends[1]));
}

Test(tls_stream, refuses_a_certificate_for_another_name)
{
    static const char *const others[] = {"other.test", "server.test..", ".",
                                         ""};
    char wanted[200];
    int results[2];

    for (size_t i = 0; i < 4; i++) {
        open_ends(others[i]);
        shake_hands(results);
        cr_expect_eq(results[0], ERR_CLOSED);
        (void)snprintf(
            wanted, sizeof(wanted),
            "hostname mismatch: the other end's certificate is not valid for "
            "%s (reissue it, or use an address that it lists)",
            others[i]);
        cr_expect_str_eq(tls_error_message(ends[0]), wanted);
        if (i < 3) {
            close_ends();
        }
    }
}

Test(tls_stream, handshake_error_suggests_that_the_peer_does_not_use_tls)
{
    static const char http[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

    open_ends(NULL);
    cr_assert_eq(tls_handshake(ends[0]), ERR_BUSY);
    cr_assert_eq(shutdown(fds[1], SHUT_WR), 0);
    cr_expect_eq(tls_handshake(ends[0]), ERR_CLOSED);
    cr_expect_str_eq(
        tls_error_message(ends[0]),
        "the other end closed the connection (check that the port uses TLS)");
    close_ends();
    open_ends(NULL);
    cr_assert_eq(tls_handshake(ends[0]), ERR_BUSY);
    cr_assert_eq(send(fds[1], http, sizeof(http), 0), sizeof(http));
    cr_expect_eq(tls_handshake(ends[0]), ERR_CLOSED);
    cr_expect_str_eq(tls_error_message(ends[0]),
                     "the other end does not use TLS");
}

/* The server sends an alert and closes the socket before the client's first
 * write, which therefore cannot be delivered. */
Test(tls_stream, failed_write_does_not_hide_the_rejection_of_a_client)
{
    struct tls_settings strict = {.own.file = own.file,
                                  .trust.file = authority.file,
                                  .peer = TLS_PEER_MUST,
                                  .server = true};
    struct buf why = {0};
    int results[2];
    uint8_t byte;

    open_ends("server.test");
    tls_stream_destroy(ends[1]);
    tls_context_destroy(contexts[1]);
    cr_assert_eq(tls_context_create(&strict, &contexts[1], &why), 0);
    ends[1] = tls_stream_create(contexts[1], fds[1], NULL);
    shake_hands(results);
    cr_assert_eq(results[0], 0, "%s", tls_error_message(ends[0]));
    cr_assert_eq(results[1], ERR_CLOSED);
    cr_assert_eq(shutdown(fds[1], SHUT_RDWR), 0);

    cr_assert_eq(tls_send(ends[0], "x", 1), 1, "%s",
                 tls_error_message(ends[0]));
    cr_assert_eq(tls_recv(ends[0], &byte, 1), -1);
    cr_assert_eq(errno, EPROTO);
    cr_assert_str_eq(tls_error_message(ends[0]),
                     "the other end requires a client certificate");
}

/* A trailing dot makes the resolver skip its search list. */
Test(tls_stream, trailing_dot_in_the_host_name_is_ignored)
{
    int results[2];

    open_ends("server.test.");
    shake_hands(results);
    cr_expect_eq(results[0], 0, "%s", tls_error_message(ends[0]));
}

/* Otherwise, a caller that waits for the rest of the record would busy-loop. */
Test(tls_stream, reports_no_pending_input_while_a_tls_record_is_incomplete)
{
    static const uint8_t beginning[] = {0x16, 0x03, 0x01};
    uint8_t byte;

    open_ends("server.test");
    cr_assert_eq(send(fds[0], beginning, sizeof(beginning), 0),
                 sizeof(beginning));
    cr_assert_eq(tls_recv(ends[1], &byte, 1), -1);
    cr_assert_eq(errno, EAGAIN);
    cr_expect_not(tls_has_input(ends[1]));
}
