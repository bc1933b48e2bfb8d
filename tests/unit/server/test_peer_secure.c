/* TLS between servers, over real sockets. */
#include <criterion/criterion.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/err.h"
#include "base/log.h"
#include "io/tls/tls.h"
#include "peer_rig.h"
#include "tests/support/certificates.h"

#define HOST "IP:127.0.0.1" /* the SAN of every server's certificate */

/* The stages of a rolling migration to TLS. */
enum how { PLAIN, UNIFIED, TLS_UNIFIED, TLS_ONLY };

static struct rig rig;
static struct certificate authority, own;
static char said[262144]; /* the log output */
static size_t said_len;

static void keep_line(void *arg, struct slice line)
{
    (void)arg;
    cr_assert_lt(said_len + line.len, sizeof(said));
    memcpy(said + said_len, line.ptr, line.len);
    said_len += line.len;
    said[said_len] = '\0';
}

static bool was_said(const char *text)
{
    return strstr(said, text) != NULL;
}

static size_t count_said(const char *text)
{
    size_t count = 0;

    for (const char *at = said; (at = strstr(at, text)) != NULL; at++) {
        count++;
    }
    return count;
}

static void issue(struct certificate *made, const char *san)
{
    const struct certificate_options options = {
        .name = "member", .san = san, .issuer = &authority};

    certificate_make_as(made, &options);
}

static void set_up(void)
{
    const struct certificate_options options = {.name = "authority",
                                                .authority = true};

    said_len = 0;
    log_set_sink(keep_line, NULL);
    rig_init(&rig);
    certificate_make_as(&authority, &options);
    issue(&own, HOST);
}

static void tear_down(void)
{
    rig_finish(&rig);
    log_set_sink(NULL, NULL);
    (void)unlink(own.file);
    (void)unlink(authority.file);
}

TestSuite(peer_tls, .init = set_up, .fini = tear_down, .timeout = 120);

static void secure(struct loop *loop, enum how how,
                   struct certificate *certificate)
{
    loop->config.peers_use_tls = how == TLS_UNIFIED || how == TLS_ONLY;
    loop->config.peer_port_unified = how == UNIFIED || how == TLS_UNIFIED;
    loop->config.peer_tls =
        (struct config_tls){.prefix = "ssl.quorum.",
                            .key_store = {.file = certificate->file},
                            .trust_store = {.file = authority.file},
                            .client_auth = TLS_PEER_MUST,
                            .check_server_name = true,
                            .check_client_name = true,
                            .cheap = true};
}

static struct loop *serve_with(uint64_t id, enum how how,
                               struct certificate *certificate)
{
    struct loop *loop = rig_server(&rig, id);

    secure(loop, how, certificate);
    rig_serve(&rig, id);
    return loop;
}

static struct loop *serve(uint64_t id, enum how how)
{
    return serve_with(id, how, &own);
}

static size_t ups(const struct loop *loop, enum peer_link link, uint64_t id)
{
    return rig_told(loop, REPLICA_PEER_UP, link, id);
}

/* ---- members ---- */

/* Waits for the election link from server 2 to server 1, and then connects
 * server 1 to server 2 as its leader. */
static void meet(struct loop *one, struct loop *two)
{
    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    net_peer_connect(one->net, 1 << 1, NULL);
    RIG_UNTIL(&rig, ups(one, PEER_LINK_LEADER, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_LEARNER, 1) == 1);
}

/* Sends messages of typical sizes, more than the socket buffers hold. Returns
 * the sum of their checksums. */
static uint32_t send_many(struct loop *from, enum peer_link link, uint64_t to)
{
    static uint8_t bytes[1 << 20];
    uint32_t crc = 0;

    for (unsigned i = 0; i < 24; i++) {
        static const size_t sizes[] = {1, 100, 2048, 2049, 40000, 1 << 20};
        size_t size = sizes[i % 6];
        struct blob *payloads[1];
        struct peer_msg msg = {
            .type = PEER_PROPOSE, .payloads = payloads, .payloads_count = 1};

        for (size_t at = 0; at < size; at++) {
            bytes[at] = (uint8_t)(at * 31 + at / 251 + i);
        }
        payloads[0] = blob_copy(slice_make(bytes, size));
        crc += crc32c(0, slice_make(bytes, size));
        net_peer_send(from->net, link, UINT64_C(1) << (to - 1), &msg);
    }
    return crc;
}

static size_t messages(const struct loop *loop)
{
    size_t count = 0;

    for (size_t i = 0; i < loop->told_count; i++) {
        count += loop->told[i].type == REPLICA_PEER_MESSAGE;
    }
    return count;
}

static uint32_t crc_of_messages(const struct loop *loop)
{
    uint32_t crc = 0;

    for (size_t i = 0; i < loop->told_count; i++) {
        if (loop->told[i].type == REPLICA_PEER_MESSAGE) {
            crc += loop->told[i].crc;
        }
    }
    return crc;
}

Test(peer_tls, tls_links_deliver_messages_of_all_sizes)
{
    struct loop *one = serve(1, TLS_ONLY), *two = serve(2, TLS_ONLY);
    uint32_t to_two, to_one;

    /* Limit the frames per wake-up, so that input also waits in the TLS
     * layer. */
    two->frames_max = 3;
    meet(one, two);
    cr_assert(was_said("tls=yes"));
    to_two = send_many(one, PEER_LINK_LEADER, 2);
    to_one = send_many(two, PEER_LINK_LEARNER, 1);
    RIG_UNTIL(&rig, messages(one) == 24 && messages(two) == 24);
    cr_assert_eq(crc_of_messages(two), to_two);
    cr_assert_eq(crc_of_messages(one), to_one);
    cr_assert_not(was_said("peer_down"));
}

Test(peer_tls, adjacent_stages_of_a_rolling_tls_migration_can_connect)
{
    static const enum how steps[][2] = {
        {PLAIN, UNIFIED},        {UNIFIED, UNIFIED},
        {UNIFIED, TLS_UNIFIED},  {TLS_UNIFIED, TLS_UNIFIED},
        {TLS_UNIFIED, TLS_ONLY}, {TLS_ONLY, TLS_ONLY},
    };

    for (size_t i = 0; i < 2 * sizeof(steps) / sizeof(steps[0]); i++) {
        struct loop *one = serve(1, steps[i / 2][i % 2]);
        struct loop *two = serve(2, steps[i / 2][1 - i % 2]);

        meet(one, two);
        rig_stop(&rig, 1);
        rig_stop(&rig, 2);
    }
    cr_assert_not(was_said("peer_refused"));
}

Test(peer_tls,
     a_plaintext_server_refused_by_a_tls_peer_suggests_setting_ssl_quorum)
{
    (void)serve(1, TLS_ONLY);
    (void)serve(2, PLAIN); /* dials 1 */
    RIG_UNTIL(&rig, was_said("if the peer requires TLS, set sslQuorum=true"));
}

Test(peer_tls, shared_secret_works_over_tls)
{
    char file[] = "/tmp/corral-secret-XXXXXX";
    int fd = mkstemp(file);
    struct loop *loops[2];

    cr_assert_eq(write(fd, "sixteen letters or more", 23), 23);
    (void)close(fd);
    for (uint64_t id = 1; id <= 2; id++) {
        loops[id - 1] = rig_server(&rig, id);
        loops[id - 1]->config.quorum_secret_file = file;
        loops[id - 1]->config.quorum_secret_required = true;
        secure(loops[id - 1], TLS_ONLY, &own);
        rig_serve(&rig, id);
    }
    meet(loops[0], loops[1]);
    cr_assert(was_said("tls=yes secret=yes"));
    (void)unlink(file);
}

/* ---- unauthorized peers ---- */

struct stranger {
    struct tls_context *context;
    struct tls_stream *tls;
    int fd;
};

/* Connects to server 2 from a loopback address. If `certificate` is NULL, the
 * client presents no certificate. */
static struct stranger come(const char *from, struct certificate *certificate)
{
    struct tls_settings settings = {
        .own.file = certificate != NULL ? certificate->file : NULL,
        .peer = TLS_PEER_ANY};
    struct stranger stranger = {
        .fd = raw_connect_from(from, rig.quorum_ports[1])};
    struct buf why = {0};

    cr_assert_eq(tls_context_create(&settings, &stranger.context, &why), 0);
    stranger.tls = tls_stream_create(stranger.context, stranger.fd, NULL);
    return stranger;
}

static void leave(struct stranger *stranger)
{
    tls_stream_destroy(stranger->tls);
    tls_context_destroy(stranger->context);
    (void)close(stranger->fd);
}

static bool is_turned_away(struct stranger *stranger)
{
    uint8_t byte;
    ssize_t n = tls_recv(stranger->tls, &byte, 1);

    return n == 0 || (n < 0 && errno != EAGAIN);
}

static void is_refused(struct certificate *certificate, const char *why)
{
    struct loop *two = serve(2, TLS_ONLY);
    struct stranger stranger = come("127.0.0.1", certificate);

    RIG_UNTIL(&rig, is_turned_away(&stranger));
    leave(&stranger);
    cr_assert(was_said(why), "%s", said);
    cr_assert(was_said("address=127.0.0.1:"));
    cr_assert_eq(count_said("peer_refused"), 1);
    cr_assert_eq(two->told_count, 0);
}

Test(peer_tls, peer_without_a_certificate_is_refused)
{
    is_refused(NULL, "peer did not return a certificate");
}

Test(peer_tls, a_certificate_from_an_untrusted_ca_is_refused)
{
    const struct certificate_options options = {.name = "member", .san = HOST};
    struct certificate foreign;

    certificate_make_as(&foreign, &options);
    is_refused(&foreign, "reason=\"self-signed certificate\"");
    (void)unlink(foreign.file);
}

Test(peer_tls, an_expired_certificate_is_refused)
{
    const struct certificate_options options = {
        .name = "member", .san = HOST, .issuer = &authority, .expired = true};
    struct certificate old;

    certificate_make_as(&old, &options);
    is_refused(&old, "reason=\"the other end's certificate has expired\"");
    (void)unlink(old.file);
}

/* Public CAs now issue certificates for either server or client use only. */
Test(peer_tls, separate_client_and_server_certificates_are_accepted)
{
    const struct certificate_options options = {
        .name = "member", .san = HOST, .issuer = &authority};
    struct certificate_options accepts = options, dials = options;
    struct certificate accepting, dialling;
    struct loop *loops[2];

    accepts.usage = "serverAuth";
    dials.usage = "clientAuth";
    certificate_make_as(&accepting, &accepts);
    certificate_make_as(&dialling, &dials);
    for (uint64_t id = 1; id <= 2; id++) {
        loops[id - 1] = rig_server(&rig, id);
        secure(loops[id - 1], TLS_ONLY, &accepting);
        loops[id - 1]->config.peer_tls.client_key_store.file = dialling.file;
        rig_serve(&rig, id);
    }
    meet(loops[0], loops[1]);
    (void)unlink(accepting.file);
    (void)unlink(dialling.file);
}

/* Checks that a certificate from the trusted CA is refused in both directions
 * if it does not match the server's host. */
static void no_end_accepts(const char *san)
{
    struct certificate other;
    struct loop *one, *two;

    issue(&other, san);
    one = serve_with(1, TLS_ONLY, &other);
    two = serve(2, TLS_ONLY); /* dials 1 */
    RIG_UNTIL(&rig, was_said("event=peer_refused id=1"));
    cr_assert(was_said("is not valid for 127.0.0.1 (reissue"), "%s", said);
    RIG_UNTIL(&rig, was_said("rejected our certificate (see its log"));
    one->config.peer_tls.check_server_name = false;
    net_peer_connect(one->net, 1 << 1, NULL); /* 1 dials 2 */
    RIG_UNTIL(&rig, was_said("the connecting server's certificate does not "
                             "match its configured host"));
    cr_assert_eq(ups(one, PEER_LINK_LEADER, 2), 0);
    cr_assert_eq(two->told_count, 0);
    (void)unlink(other.file);
}

/* CVE-2026-24281: the certificate has the reverse DNS name of the address. */
Test(peer_tls, a_certificate_for_another_host_is_refused)
{
    no_end_accepts("DNS:localhost,IP:127.0.0.2");
}

/* CVE-2023-44981: the identity lacks the part that specifies the server. */
Test(peer_tls, a_certificate_without_a_host_name_is_refused)
{
    no_end_accepts(NULL);
}

Test(peer_tls, plaintext_peer_is_closed_without_a_reply)
{
    struct loop *two = serve(2, TLS_ONLY);
    struct hello hello = raw_hello(HELLO_QUORUM, 3, 2);
    int fd = raw_connect(&rig, rig.quorum_ports[1]);

    raw_say(&rig, fd, &hello);
    cr_assert(raw_at_end(&rig, fd)); /* without a reply */
    cr_assert(was_said("the peer does not use TLS"));
    cr_assert_eq(two->told_count, 0);
    (void)close(fd);
}

Test(peer_tls, tls_connection_to_a_plaintext_server_is_logged)
{
    struct stranger stranger;

    (void)serve(2, PLAIN);
    stranger = come("127.0.0.1", &own);
    RIG_UNTIL(&rig, is_turned_away(&stranger));
    cr_assert(was_said(
        "the peer uses TLS, but sslQuorum is disabled on this server"));
    leave(&stranger);
}

/* Handshakes from unknown addresses are rate-limited, and members do not wait
 * for them. */
Test(peer_tls, handshake_flood_from_unknown_hosts_does_not_block_members)
{
    enum { COUNT = 40 };
    static struct stranger strangers[COUNT];
    struct loop *one, *two = serve(2, TLS_ONLY);
    int64_t began_ms = clock_monotonic_ms();
    size_t ended = 0;

    for (int i = 0; i < COUNT; i++) {
        strangers[i] = come("127.0.0.2", NULL);
        (void)tls_handshake(strangers[i].tls);
    }
    one = serve(1, TLS_ONLY);
    meet(one, two);
    for (int i = 0; i < COUNT; i++) {
        ended += is_turned_away(&strangers[i]);
    }
    /* Two at once, then one each 50 ms. */
    cr_assert_leq((int64_t)ended, 3 + (clock_monotonic_ms() - began_ms) / 50);
    RIG_UNTIL(&rig, is_turned_away(&strangers[COUNT - 1]));
    cr_assert_eq(ups(one, PEER_LINK_LEADER, 2), 1);
    cr_assert_not(was_said("peer_down"));
    for (int i = 0; i < COUNT; i++) {
        leave(&strangers[i]);
    }
}

/* ---- certificates that change ---- */

static void replace(const char *file, const struct certificate *with)
{
    cr_assert_eq(rename(with->file, file), 0);
}

Test(peer_tls, certificate_that_expires_soon_is_logged_once)
{
    struct loop *one = serve(1, TLS_ONLY), *two = serve(2, TLS_ONLY);

    meet(one, two);
    rig_run(&rig, 300);
    cr_assert_eq(count_said("event=certificate_expires"), 2, "%s", said);
    cr_assert(was_said("key=ssl.quorum.keyStore.location"), "%s", said);
    cr_assert_leq(net_peer_certificate_days(one->net), 1);
    cr_assert_eq(net_peer_certificate_days(NULL), INT_MAX);
}

Test(peer_tls, reloaded_certificates_apply_only_to_new_links)
{
    struct loop *one = serve(1, TLS_ONLY), *two = serve(2, TLS_ONLY);
    struct certificate next;
    FILE *broken;

    meet(one, two);
    said_len = 0;
    said[0] = '\0';
    issue(&next, HOST);
    replace(own.file, &next);
    RIG_UNTIL(&rig, count_said("event=quorum_certificates_read") == 2);
    rig_run(&rig, 300);
    cr_assert_not(was_said("peer_down"), "%s", said);
    cr_assert_not(was_said("peer_left"), "%s", said);
    issue(&next, "DNS:elsewhere");
    replace(own.file, &next);
    RIG_UNTIL(&rig, count_said("is not valid for 127.0.0.1") == 2);
    net_peer_drop(two->net, PEER_LINK_ELECTION, 1, "test");
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 2);

    broken = fopen(own.file, "w");
    cr_assert_not_null(broken);
    cr_assert_eq(fclose(broken), 0);
    net_peer_reload(one->net);
    RIG_UNTIL(&rig, count_said("event=quorum_certificates_failed") >= 4);
    net_peer_drop(two->net, PEER_LINK_ELECTION, 1, "test");
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 3);
}
