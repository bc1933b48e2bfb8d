/* Fuzzes a TLS port and the parsers of certificate files. The first byte
 * selects whether the rest is sent to a server, parsed as a file, or parsed as
 * a certificate whose names are then read. */
#include <openssl/err.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "io/tls/tls_internal.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/certificates.h"

enum { TO_SERVER, AS_FILE, AS_CERTIFICATE, KINDS };

#define SENT_MAX ((size_t)16 * 1024) /* Fits in a socket buffer. */

/* Returns a cached context, because generating a key is expensive. */
static const struct tls_context *server(void)
{
    static struct tls_context *context;

    if (context == NULL) {
        struct certificate own;
        struct tls_settings settings = {.server = true,
                                        .own.file = own.file,
                                        .trust.file = own.file,
                                        .peer = TLS_PEER_MUST};
        struct buf why = {0};

        certificate_make(&own, "server", "server.test", NULL);
        CHECK(tls_context_create(&settings, &context, &why) == 0);
        CHECK(unlink(own.file) == 0);
    }
    return context;
}

static void send_to_server(struct slice bytes)
{
    struct tls_stream *stream;
    uint8_t got[256];
    int fds[2], result;

    bytes.len = bytes.len < SENT_MAX ? bytes.len : SENT_MAX;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    CHECK(send(fds[1], bytes.ptr, bytes.len, 0) == (ssize_t)bytes.len);
    stream = tls_stream_create(server(), fds[0], NULL);
    result = tls_handshake(stream);
    CHECK(result == ERR_BUSY ||
          result == ERR_CLOSED); /* No valid client key. */
    CHECK(result == ERR_BUSY || strlen(tls_error_message(stream)) > 0);
    CHECK(tls_recv(stream, got, sizeof(got)) <= 0);
    tls_stream_destroy(stream);
    CHECK(close(fds[0]) == 0 && close(fds[1]) == 0);
}

static void read_file(struct slice bytes)
{
    int fd = memfd_create("store", MFD_CLOEXEC);
    char path[64];
    struct tls_store store = {.file = path, .password = "secret"};
    struct contents contents;
    struct buf why = {0};
    int err;

    CHECK(fd >= 0);
    CHECK(write(fd, bytes.ptr, bytes.len) == (ssize_t)bytes.len);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    err = contents_read(&contents, &store, true, &why);
    CHECK(err == 0 ? why.len == 0 : why.len > strlen(path) + 2);
    contents_deinit(&contents);
    buf_deinit(&why);
    CHECK(close(fd) == 0);
}

static void read_names(struct slice bytes)
{
    const uint8_t *at = bytes.ptr;
    X509 *certificate = d2i_X509(NULL, &at, (long)bytes.len);
    struct tls_id_rule *rule;
    struct buf id = {0};

    if (certificate != NULL) {
        CHECK(tls_id_rule_create(TLS_URI, NULL, "//(.*)", 1, &rule, &id) == 0);
        id_from_certificate(certificate, rule, &id);
        CHECK(id.len == 0 || memchr(id.data, '\0', id.len) == NULL);
        tls_id_rule_destroy(rule);
        X509_free(certificate);
    }
    buf_deinit(&id);
    ERR_clear_error();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct slice rest;

    if (len == 0) {
        return 0;
    }
    rest = slice_make(bytes + 1, len - 1);
    switch (bytes[0] % KINDS) {
        case TO_SERVER:
            send_to_server(rest);
            break;
        case AS_FILE:
            read_file(rest);
            break;
        default:
            read_names(rest);
            break;
    }
    return 0;
}

static void give_one(fuzz_seed_fn *give, void *arg, uint8_t kind,
                     struct slice bytes)
{
    struct buf seed = {0};

    buf_append(&seed, slice_make(&kind, 1));
    buf_append(&seed, bytes);
    give(arg, buf_bytes(&seed));
    buf_deinit(&seed);
}

/* Provides a ClientHello as a seed. */
static void give_hello(fuzz_seed_fn *give, void *arg)
{
    struct tls_settings settings = {.peer = TLS_PEER_ANY};
    struct tls_context *context;
    struct tls_stream *stream;
    struct buf why = {0};
    uint8_t bytes[4096];
    ssize_t got;
    int fds[2];

    CHECK(tls_context_create(&settings, &context, &why) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    stream = tls_stream_create(context, fds[0], "server.test");
    CHECK(tls_handshake(stream) == ERR_BUSY);
    got = recv(fds[1], bytes, sizeof(bytes), 0);
    CHECK(got > 0);
    give_one(give, arg, TO_SERVER, slice_make(bytes, (size_t)got));
    tls_stream_destroy(stream);
    tls_context_destroy(context);
    CHECK(close(fds[0]) == 0 && close(fds[1]) == 0);
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    const struct certificate_options options = {
        .name = "a, b", .san = "URI:spiffe://corp/web,DNS:a"};
    struct certificate made;
    struct contents contents;
    struct buf why = {0};
    uint8_t bytes[4096], *der = NULL;
    size_t len;
    FILE *in;

    give_hello(give, arg);
    certificate_make_as(&made, &options);
    in = fopen(made.file, "r");
    CHECK(in != NULL);
    len = fread(bytes, 1, sizeof(bytes), in);
    CHECK(fclose(in) == 0);
    give_one(give, arg, AS_FILE, slice_make(bytes, len));
    CHECK(contents_read(&contents, &(struct tls_store){.file = made.file}, true,
                        &why) == 0);
    len = (size_t)i2d_X509(sk_X509_value(contents.certificates, 0), &der);
    give_one(give, arg, AS_CERTIFICATE, slice_make(der, len));
    OPENSSL_free(der);
    contents_deinit(&contents);
    CHECK(unlink(made.file) == 0);
}
