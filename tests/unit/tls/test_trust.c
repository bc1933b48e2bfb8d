/* Tests which client certificates a server accepts. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "io/tls/tls.h"
#include "tests/support/certificates.h"

static struct certificate authority, between, server, alice, bob, list;
static struct tls_settings accepts, connects;

static void setup(void)
{
    certificate_make(&authority, "authority", "ca", NULL);
    certificate_make_as(&between,
                        &(struct certificate_options){.name = "between",
                                                      .issuer = &authority,
                                                      .authority = true});
    certificate_make(&server, "server", "server.test", &authority);
    certificate_make(&alice, "alice", "alice.test", &authority);
    certificate_make(&bob, "bob", "bob.test", &between);
    accepts = (struct tls_settings){.server = true,
                                    .own.file = server.file,
                                    .trust.file = authority.file,
                                    .peer = TLS_PEER_MUST};
    connects = (struct tls_settings){.own.file = alice.file,
                                     .trust.file = authority.file,
                                     .peer = TLS_PEER_MUST};
}

static void teardown(void)
{
    const struct certificate *const all[] = {&authority, &between, &server,
                                             &alice,     &bob,     &list};

    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        (void)unlink(all[i]->file);
    }
}

TestSuite(tls_trust, .init = setup, .fini = teardown);

/* Runs a handshake and expects the server to reject it with `reason`, or to
 * accept it if `reason` is empty. */
static void expect(const char *reason)
{
    const struct tls_settings *const settings[] = {&connects, &accepts};
    struct tls_context *contexts[2];
    struct tls_stream *ends[2];
    struct buf why = {0};
    int fds[2], results[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(tls_context_create(settings[i], &contexts[i], &why), 0);
        ends[i] = tls_stream_create(contexts[i], fds[i], NULL);
    }
    do {
        results[0] = tls_handshake(ends[0]);
        results[1] = tls_handshake(ends[1]);
    } while (results[1] == ERR_BUSY);
    cr_expect_str_eq(results[1] == 0 ? "" : tls_error_message(ends[1]), reason);
    for (int i = 0; i < 2; i++) {
        tls_stream_destroy(ends[i]);
        tls_context_destroy(contexts[i]);
        (void)close(fds[i]);
    }
}

static void append(const struct certificate *to, const struct certificate *from)
{
    FILE *in = fopen(from->file, "r"), *out = fopen(to->file, "a");
    char bytes[8192];
    size_t len = fread(bytes, 1, sizeof(bytes), in);

    cr_assert_eq(fwrite(bytes, 1, len, out), len);
    (void)fclose(in);
    (void)fclose(out);
}

Test(tls_trust, certificate_chain_is_accepted_in_any_order)
{
    struct certificate file;

    expect("");
    connects.own.file = bob.file;
    expect("unable to get local issuer certificate");
    /* The certificate that matches the key comes last in the file. */
    certificate_make(&file, "unused", "unused.test", &authority);
    cr_assert_eq(truncate(file.file, 0), 0);
    append(&file, &authority);
    append(&file, &between);
    append(&file, &bob);
    connects.own = (struct tls_store){.file = file.file};
    connects.own_key = bob.file;
    expect("");
    (void)unlink(file.file);
}

Test(tls_trust, any_trusted_certificate_is_a_trust_anchor)
{
    accepts.trust.file = between.file; /* The root CA is not trusted. */
    connects.own.file = bob.file;
    expect("");
    connects.own.file = alice.file;
    expect("unable to get local issuer certificate");
    accepts.trust.file = alice.file;
    expect("");
}

Test(tls_trust, revoked_certificates_are_refused)
{
    certificate_list_make(&list, &authority, &alice, false);
    accepts.revoked.file = list.file;
    expect("certificate revoked");
    connects.own.file = server.file;
    expect("");
    /* The CRL of the intermediate CA is missing. */
    accepts.trust.file = between.file;
    connects.own.file = bob.file;
    expect("unable to get certificate CRL");
}

/* A trust anchor begins a chain and is not itself checked. */
Test(tls_trust, trust_anchors_are_not_checked_for_revocation)
{
    struct certificate lists, lists_of_between;

    certificate_list_make(&list, &authority, NULL, false);
    certificate_list_make(&lists_of_between, &between, NULL, false);
    append(&list, &lists_of_between);
    accepts.revoked.file = list.file;
    append(&bob, &between);
    connects.own.file = bob.file;
    expect(""); /* The intermediate CA is checked against the root's CRL. */
    accepts.trust.file = between.file;
    expect("");
    append(&between, &authority);
    expect("");
    /* The client's own certificate is the trust anchor. */
    accepts.trust.file = alice.file;
    connects.own.file = alice.file;
    expect("");
    /* Revoke the intermediate CA first, and then bob's certificate. */
    certificate_list_make(&lists, &authority, &between, false);
    append(&lists, &lists_of_between);
    accepts.revoked.file = lists.file;
    accepts.trust.file = authority.file;
    connects.own.file = bob.file;
    expect("certificate revoked");
    accepts.trust.file = between.file;
    expect("");
    (void)unlink(lists.file);
    certificate_list_make(&lists, &between, &bob, false);
    append(&lists, &list);
    accepts.revoked.file = lists.file;
    expect("certificate revoked");
    (void)unlink(lists.file);
    (void)unlink(lists_of_between.file);
}

Test(tls_trust, expiry_of_a_trusted_ca_is_ignored)
{
    struct certificate old, below, carol;

    certificate_make_as(&old, &(struct certificate_options){.name = "old",
                                                            .authority = true,
                                                            .expired = true});
    certificate_make_as(&below, &(struct certificate_options){.name = "below",
                                                              .issuer = &old,
                                                              .authority = true,
                                                              .expired = true});
    certificate_make(&carol, "carol", "carol.test", &below);
    append(&carol, &below);
    connects.own.file = carol.file;
    accepts.trust.file = old.file;
    expect("the other end's certificate has expired"); /* Intermediate CA. */
    accepts.trust.file = below.file;
    expect("");
    /* A client's own certificate expires even if it is trusted. */
    connects.own.file = below.file;
    expect("the other end's certificate has expired");
    (void)unlink(old.file);
    (void)unlink(below.file);
    (void)unlink(carol.file);
}

Test(tls_trust, p384_and_p521_certificates_work_with_any_tls_settings)
{
    static const char *const curves[] = {"P-384", "P-521"};

    for (size_t i = 0; i < 2; i++) {
        struct certificate dan;

        certificate_make_as(
            &dan, &(struct certificate_options){
                      .name = "dan", .issuer = &authority, .curve = curves[i]});
        for (int version = TLS_1_2; version <= TLS_1_3; version++) {
            for (int cheap = 0; cheap < 2; cheap++) {
                accepts.versions = (enum tls_versions)version;
                accepts.cheap = connects.cheap = cheap == 1;
                accepts.own.file = server.file;
                connects.own.file = dan.file;
                expect("");
                accepts.own.file = dan.file;
                connects.own.file = alice.file;
                expect("");
            }
        }
        (void)unlink(dan.file);
    }
}

Test(tls_trust, valid_client_is_refused_if_the_crl_has_expired)
{
    certificate_list_make(&list, &authority, NULL, true);
    accepts.revoked.file = list.file;
    expect("CRL has expired");
}

Test(tls_trust, client_without_certificate_is_accepted_only_if_optional)
{
    connects.own.file = NULL;
    expect("peer did not return a certificate");
    accepts.peer = TLS_PEER_MAY;
    expect("");
}

Test(tls_trust, handshake_needs_a_common_version_and_cipher)
{
    accepts.versions = TLS_1_3;
    connects.versions = TLS_1_2;
    expect("the other end supports none of the enabled TLS versions");
    accepts.versions = TLS_1_2;
    expect("");
    accepts.ciphers = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
    expect("no shared cipher");
}
