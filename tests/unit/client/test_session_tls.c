/* Tests sessions over TLS, and the verification of certificates. */
#include <criterion/criterion.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "io/tls/tls.h"
#include "tests/support/certificates.h"
#include "tests/unit/client/fake.h"

static struct certificate authority, server, client;

static void make_all(void)
{
    certificate_make(&authority, "authority", "authority", NULL);
    certificate_make_as(&server,
                        &(struct certificate_options){.name = "server",
                                                      .san = "IP:127.0.0.1",
                                                      .issuer = &authority});
    certificate_make(&client, "client", "client", &authority);
}

static void remove_all(void)
{
    (void)unlink(authority.file);
    (void)unlink(server.file);
    (void)unlink(client.file);
}

TestSuite(session_tls, .init = make_all, .fini = remove_all);

static struct tls_context *server_context(const char *file, enum tls_peer peer)
{
    struct tls_settings settings = {.server = true,
                                    .own = {.file = file},
                                    .trust = {.file = authority.file},
                                    .peer = peer};
    struct tls_context *context;
    struct buf why = {.len = 0};

    cr_assert_eq(tls_context_create(&settings, &context, &why), 0, "%.*s",
                 (int)why.len, (const char *)why.data);
    return context;
}

static void start(struct fake *fake, enum tls_peer peer,
                  struct corral_options options)
{
    fake_init_tls(fake, server_context(server.file, peer));
    options.timeout_ms = FAKE_TIMEOUT_MS;
    fake_open(fake, options);
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
    fake_until(fake, CORRAL_STATE_CONNECTED);
}

/* Waits until the client logs a warning, and checks that it contains text. */
static void warns(struct fake *fake, const char *text)
{
    for (int turns = 0; fake->warning[0] == '\0'; turns++) {
        cr_assert_lt(turns, 1000);
        fake_turn(fake, 100);
    }
    cr_assert_not_null(strstr(fake->warning, text), "%s", fake->warning);
    cr_assert_eq(corral_state(fake->client), CORRAL_STATE_CONNECTING);
}

Test(session_tls, large_replies_are_received_completely)
{
    static const size_t sizes[] = {1,     100,    16383,  16384,  16385,
                                   65000, 131072, 600000, 999999, 1234567};
    struct fake fake;

    start(&fake, TLS_PEER_ANY,
          (struct corral_options){.tls = CORRAL_TLS_ON,
                                  .tls_ca = authority.file});
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        char *text = mem_alloc(sizes[i] + 1);
        struct call call = {.count = 0};

        memset(text, 'x', sizes[i]);
        text[sizes[i]] = '\0';
        cr_assert_eq(corral_get(fake.client, "/a", NULL, call_done, &call), 0);
        fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, text);
        fake_until_called(&fake, &call);
        cr_assert_eq(call.result->data_len, sizes[i]);
        call_was(&call, CORRAL_OK);
        mem_free(text);
    }
    fake_finish(&fake);
}

/* The requests exceed the socket's buffer, so the client sends the rest when
 * the socket becomes writable. */
Test(session_tls, large_requests_are_sent_completely)
{
    enum { COUNT = 8, SIZE = 1000000 };
    struct fake fake;
    struct call calls[COUNT] = {{.count = 0}};
    uint8_t *bytes = mem_zalloc(SIZE);

    start(&fake, TLS_PEER_ANY,
          (struct corral_options){.tls = CORRAL_TLS_ON,
                                  .tls_ca = authority.file});
    for (size_t i = 0; i < COUNT; i++) {
        cr_assert_eq(corral_set(fake.client, "/a", bytes, SIZE, -1, call_done,
                                &calls[i]),
                     CORRAL_OK);
    }
    for (size_t i = 0; i < COUNT; i++) {
        struct client_request request = fake_expect(&fake, ZK_OP_SET_DATA);

        cr_assert_eq(request.set_data.data.len, SIZE);
        fake_code(&fake, request.xid, CORRAL_NO_NODE);
    }
    fake_until_called(&fake, &calls[COUNT - 1]);
    for (size_t i = 0; i < COUNT; i++) {
        call_was(&calls[i], CORRAL_NO_NODE);
    }
    mem_free(bytes);
    fake_finish(&fake);
}

Test(session_tls, client_presents_its_certificate)
{
    struct fake fake;

    start(&fake, TLS_PEER_MUST,
          (struct corral_options){.tls = CORRAL_TLS_ON,
                                  .tls_ca = authority.file,
                                  .tls_cert = client.file});
    fake_finish(&fake);
}

Test(session_tls, warns_when_the_server_wants_a_certificate)
{
    struct fake fake;

    fake_init_tls(&fake, server_context(server.file, TLS_PEER_MUST));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_ON,
                                             .tls_ca = authority.file});
    warns(&fake, "TLS: ");
    fake_finish(&fake);
}

Test(session_tls, server_certificate_from_an_untrusted_ca_is_rejected)
{
    struct fake fake;

    fake_init_tls(&fake, server_context(server.file, TLS_PEER_ANY));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_ANY_NAME,
                                             .tls_ca = client.file});
    warns(&fake, "TLS: ");
    fake_finish(&fake);
}

/* The server uses the client's certificate, which is not valid for
 * 127.0.0.1. */
Test(session_tls, server_certificate_for_another_host_is_rejected)
{
    struct fake fake;

    fake_init_tls(&fake, server_context(client.file, TLS_PEER_ANY));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_ON,
                                             .tls_ca = authority.file});
    warns(&fake, "TLS: ");
    fake_finish(&fake);
}

Test(session_tls, any_name_mode_skips_host_name_verification)
{
    struct fake fake;

    fake_init_tls(&fake, server_context(client.file, TLS_PEER_ANY));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_ANY_NAME,
                                             .tls_ca = authority.file});
    (void)fake_accept(&fake);
    fake_finish(&fake);
}

Test(session_tls, insecure_mode_skips_certificate_verification)
{
    struct fake fake;

    fake_init_tls(&fake, server_context(server.file, TLS_PEER_ANY));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_INSECURE});
    (void)fake_accept(&fake);
    fake_finish(&fake);
}

/* Short-lived certificates depend on this. */
Test(session_tls, ca_file_is_reloaded_when_it_changes)
{
    struct fake fake;
    char changing[] = "/tmp/corral-test-XXXXXX";

    cr_assert_geq(close(mkstemp(changing)), 0);
    (void)unlink(changing);
    cr_assert_eq(link(client.file, changing), 0);
    fake_init_tls(&fake, server_context(server.file, TLS_PEER_ANY));
    fake_open(&fake, (struct corral_options){.tls = CORRAL_TLS_ON,
                                             .tls_ca = changing});
    warns(&fake, "TLS: ");
    (void)unlink(changing);
    cr_assert_eq(link(authority.file, changing), 0);
    (void)fake_accept(&fake);
    (void)unlink(changing);
    fake_finish(&fake);
}

/* A server that answers isro with "rw" until a client connects. */
struct writable {
    struct tls_context *context;
    int fd;
    _Atomic bool came;
};

static void *serve(void *arg)
{
    struct writable *writable = arg;

    while (!writable->came) {
        char word[4] = "";
        int fd = accept4(writable->fd, NULL, NULL, SOCK_NONBLOCK);
        struct tls_stream *tls = tls_stream_create(writable->context, fd, NULL);
        struct pollfd wait = {.fd = fd, .events = POLLIN};

        ssize_t got;

        while ((got = tls_recv(tls, word, sizeof(word))) < 0 &&
               errno == EAGAIN) {
            (void)poll(&wait, 1, DEADLINE_MS);
        }
        if (memcmp(word, "isro", 4) == 0) {
            (void)tls_send(tls, "rw", 2);
        } else {
            writable->came = got == sizeof(word);
        }
        tls_stream_destroy(tls);
        (void)close(fd);
    }
    return NULL;
}

static uint16_t listen_anywhere(struct writable *writable)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t len = sizeof(address);

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    writable->fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(writable->fd, (void *)&address, len), 0);
    cr_assert_eq(listen(writable->fd, 16), 0);
    cr_assert_eq(getsockname(writable->fd, (void *)&address, &len), 0);
    return ntohs(address.sin_port);
}

Test(session_tls, read_only_client_finds_a_writable_server)
{
    static const uint8_t password[16];
    struct zk_connect_response response = {.timeout = FAKE_TIMEOUT_MS,
                                           .session_id = FAKE_SESSION,
                                           .password =
                                               slice_make(password, 16)};
    struct writable writable = {.context =
                                    server_context(server.file, TLS_PEER_ANY)};
    struct buf welcome = {.len = 0};
    struct fake fake;
    char hosts[64];
    pthread_t thread;

    fake_init_tls(&fake, server_context(server.file, TLS_PEER_ANY));
    (void)snprintf(hosts, sizeof(hosts), "%s,127.0.0.1:%u", fake.hosts,
                   (unsigned)listen_anywhere(&writable));
    fake_open(&fake, (struct corral_options){.hosts = hosts,
                                             .timeout_ms = FAKE_TIMEOUT_MS,
                                             .read_only = true,
                                             .keep_order = true,
                                             .tls = CORRAL_TLS_ON,
                                             .tls_ca = authority.file});
    (void)fake_accept(&fake);
    fake_welcome_bytes(&response, true, true, &welcome);
    fake_send(&fake, welcome.data, welcome.len);
    buf_deinit(&welcome);
    cr_assert_eq(pthread_create(&thread, NULL, serve, &writable), 0);
    for (int turns = 0; !writable.came; turns++) {
        cr_assert_lt(turns, 1000);
        fake_turn(&fake, 10);
    }
    (void)pthread_join(thread, NULL);
    (void)close(writable.fd);
    tls_context_destroy(writable.context);
    fake_finish(&fake);
}

static void refuses(struct corral_options options, const char *reason)
{
    struct corral *client_of_bad_options;

    options.hosts = "127.0.0.1:1";
    options.log_level = CORRAL_LOG_ERROR;
    cr_assert_eq(drive_open(&options, &client_of_bad_options),
                 CORRAL_BAD_ARGUMENTS);
    cr_assert_not_null(strstr(corral_reason(), reason), "%s", corral_reason());
}

Test(session_tls, invalid_options_are_rejected_with_a_reason)
{
    refuses((struct corral_options){.tls_ca = authority.file},
            "TLS is disabled");
    refuses((struct corral_options){.tls = CORRAL_TLS_ON, .tls_key = "k"},
            "require tls_cert");
    refuses((struct corral_options){.tls = CORRAL_TLS_ON, .tls_ca = "/none"},
            "/none");
    refuses((struct corral_options){.tls = (enum corral_tls)9}, "corral_tls");
}
