/* Tests streams and their blocking operations over a pair of sockets. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <sys/eventfd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "io/blocking.h"
#include "tests/support/certificates.h"

/* This is more than the buffer of a socket holds. */
#define LONG_SIZE ((size_t)4 * 1024 * 1024)

static const struct wait_limit unlimited = {.timeout_ms = -1, .stop_fd = -1};
static const struct wait_limit briefly = {.timeout_ms = 1, .stop_fd = -1};
static struct stream client, server;
static uint8_t *message;

static void setup(void)
{
    int fds[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    client.fd = fds[0];
    server.fd = fds[1];
    message = mem_alloc(LONG_SIZE);
    for (size_t i = 0; i < LONG_SIZE; i++) {
        message[i] = (uint8_t)(i % 251);
    }
}

static void teardown(void)
{
    stream_close(&client);
    stream_close(&server);
    mem_free(message);
}

TestSuite(blocking_io, .init = setup, .fini = teardown);

static struct tls_stream *start_tls(const struct tls_settings *settings, int fd)
{
    struct tls_context *context;
    struct tls_stream *tls;
    struct buf why = {0};

    cr_assert_eq(tls_context_create(settings, &context, &why), 0);
    tls = tls_stream_create(context, fd, NULL);
    tls_context_destroy(context);
    return tls;
}

static void use_tls(void)
{
    struct certificate authority, own;

    certificate_make(&authority, "authority", "ca", NULL);
    certificate_make(&own, "server", "server.test", &authority);
    client.tls = start_tls(&(struct tls_settings){.trust.file = authority.file,
                                                  .peer = TLS_PEER_MUST},
                           client.fd);
    server.tls =
        start_tls(&(struct tls_settings){.own.file = own.file, .server = true},
                  server.fd);
    (void)unlink(own.file);
    (void)unlink(authority.file);
}

static void *send_message(void *arg)
{
    int *err = arg;

    *err = server.tls != NULL ? blocking_handshake(&server, unlimited) : 0;
    if (*err == 0) {
        *err =
            blocking_send(&server, slice_make(message, LONG_SIZE), unlimited);
    }
    stream_close(&server);
    return NULL;
}

static void expect_transfer(void)
{
    struct buf received = {0};
    uint8_t bytes[4096];
    pthread_t sender;
    ssize_t len;
    int err;

    cr_assert_eq(pthread_create(&sender, NULL, send_message, &err), 0);
    if (client.tls != NULL) {
        cr_assert_eq(blocking_handshake(&client, unlimited), 0);
    }
    while ((len = blocking_recv(&client, bytes, sizeof(bytes), unlimited)) >
           0) {
        buf_append(&received, slice_make(bytes, (size_t)len));
    }
    cr_assert_eq(pthread_join(sender, NULL), 0);
    cr_expect_eq(err, 0);
    cr_expect_eq(len, 0);
    cr_expect(
        slice_equal(buf_bytes(&received), slice_make(message, LONG_SIZE)));
    buf_deinit(&received);
}

Test(blocking_io, transfers_a_long_message_in_plaintext)
{
    expect_transfer();
}

Test(blocking_io, transfers_a_long_message_with_tls)
{
    use_tls();
    expect_transfer();
}

Test(blocking_io, times_out_if_the_peer_is_silent)
{
    struct wait_limit until = {.deadline_ms = clock_monotonic_ms() + 1,
                               .timeout_ms = -1,
                               .stop_fd = -1};
    uint8_t byte;

    cr_expect_eq(blocking_recv(&client, &byte, 1, until), ERR_BUSY);
    cr_expect_eq(blocking_recv(&client, &byte, 1, briefly), ERR_BUSY);
    cr_expect_eq(
        blocking_send(&client, slice_make(message, LONG_SIZE), briefly),
        ERR_BUSY);
}

Test(blocking_io, blocking_operation_can_be_cancelled)
{
    struct wait_limit limit = {.timeout_ms = -1, .stop_fd = eventfd(1, 0)};
    uint8_t byte;

    cr_expect_eq(blocking_recv(&client, &byte, 1, limit), ERR_CLOSED);
    (void)close(limit.stop_fd);
}

Test(blocking_io, reports_a_closed_peer_without_sigpipe)
{
    const char *text;
    int err;

    stream_close(&server);
    cr_expect_eq(server.fd, -1);
    err = blocking_send(&client, SLICE_LITERAL("x"), unlimited);
    text = stream_error_text(&client);
    cr_expect_eq(err, ERR_IO);
    cr_expect_str_eq(text, errno_text(EPIPE));
}

Test(blocking_io, distinguishes_a_slow_handshake_from_a_failed_one)
{
    static const char reply[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

    use_tls();
    cr_expect_eq(blocking_handshake(&client, briefly), ERR_BUSY);
    cr_assert_gt(write(server.fd, reply, sizeof(reply)), 0);
    cr_expect_eq(blocking_handshake(&client, unlimited), ERR_IO);
}
