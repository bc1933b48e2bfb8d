/* Tests of the ssl.* keys and of the TLS contexts that are created from
 * them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "config_rig.h"
#include "io/tls/tls.h"
#include "server/config/config_internal.h"
#include "tests/support/certificates.h"

#define BASE CONFIG_BASE

Test(server_config_tls, client_and_quorum_tls_settings_are_independent)
{
    struct config config = {0};

    config_rig_accept(&config,
                      BASE "ssl.keyStore.location=/k.pem\n"
                           "ssl.keyStore.password=\nssl.clientAuth=want\n"
                           "zookeeper.ssl.quorum.keyStore.location=/q.pem\n"
                           "ssl.quorum.clientHostnameVerification=false\n"
                           "ssl.quorum.client.keyStore.location=/c.pem\n"
                           "ssl.quorum.client.keyStore.type=PEM\n"
                           "ssl.server.trustStore.location=/t.pem\n"
                           "ssl.enabledProtocols=TLSv1.3,TLSv1.2\n"
                           "ssl.trustStore.type=PEM\nssl.crl=no\n");
    cr_expect_str_eq(config.client_tls.key_store.file, "/k.pem");
    cr_expect_str_eq(config.peer_tls.key_store.file, "/q.pem");
    cr_expect_str_eq(config.peer_tls.client_key_store.file, "/c.pem");
    cr_expect_str_eq(config.client_tls.server_trust_store.file, "/t.pem");
    cr_expect_eq(config.client_tls.client_auth, TLS_PEER_MAY);
    cr_expect_eq(config.peer_tls.client_auth, TLS_PEER_MUST);
    cr_expect(config.client_tls.check_server_name);
    cr_expect_not(config.client_tls.check_client_name);
    cr_expect_not(config.peer_tls.check_client_name);
    config_rig_accept(&config, BASE);
    cr_expect_null(config.client_tls.key_store.file);
    cr_expect(config.peer_tls.check_client_name);
    config_deinit(&config);
}

Test(server_config_tls,
     disabling_hostname_verification_skips_server_and_client_name_checks)
{
    struct config config = {0};

    config_rig_accept(&config, BASE "ssl.quorum.hostnameVerification=false\n");
    cr_expect_not(config.peer_tls.check_server_name);
    cr_expect_not(config.peer_tls.check_client_name);
    cr_expect(config.client_tls.check_server_name);
    config_rig_accept(&config, BASE "ssl.clientHostnameVerification=true\n");
    cr_expect(config.client_tls.check_client_name);
    config_rig_expect(BASE "ssl.hostnameVerification=false\n"
                           "ssl.clientHostnameVerification=true\n",
                      "W z:4: ssl.clientHostnameVerification has no effect "
                      "without ssl.hostnameVerification\n");
    config_deinit(&config);
}

Test(server_config_tls, secure_client_port_does_not_require_client_port)
{
    struct config config = {0};
    struct buf text = {0};

    config_rig_accept(&config, "dataDir=/d\nsecureClientPort=2281\n");
    cr_expect_not(config.client_port_given);
    cr_expect_eq(config.secure_port, 2281);
    config_print(&config, &text);
    buf_append(&text, slice_make("", 1));
    cr_expect_not_null(
        strstr((const char *)text.data, "# clientPort is not set\n"));
    buf_deinit(&text);
    config_deinit(&config);
}

Test(server_config_tls, tls_only_configuration_opens_no_plaintext_port)
{
    struct config config = {0};
    struct buf said = {0};

    cr_expect_eq(config_rig_parse(&config,
                                  "dataDir=/d\nclientPort=0\n"
                                  "secureClientPort=2281\n",
                                  &said),
                 0);
    cr_expect_str_eq((const char *)said.data,
                     "W z:2: clientPort=0 disables the plaintext port when "
                     "secureClientPort is set; omit clientPort instead\n");
    cr_expect_not(config.client_port_given);
    buf_deinit(&said);
    config_deinit(&config);
    cr_expect_eq(
        config_rig_parse(&config,
                         CONFIG_BASE
                         "metricsProvider.httpsPort=7001\n"
                         "metricsProvider.className=org.apache.zookeeper."
                         "metrics.prometheus.PrometheusMetricsProvider\n",
                         &said),
        0);
    cr_expect_eq(config.admin.metrics_port, 0);
    buf_deinit(&said);
    config_deinit(&config);
    config_rig_accept(&config, "dataDir=/d\nclientPort=0\n");
    cr_expect(config.client_port_given);
    config_deinit(&config);
    config_rig_accept(&config, "dataDir=/d\nclientPort=0\n"
                               "clientPortAddress=127.0.0.1\n"
                               "secureClientPort=2281\n");
    cr_expect(config.client_port_given);
    config_deinit(&config);
}

Test(server_config_tls, invalid_value_is_reported_with_its_key_and_cause)
{
    static const struct {
        const char *line, *reports;
    } cases[] = {
        {"ssl.protocol=TLSv1.1",
         "E z:3: ssl.protocol: must include TLSv1.2 or TLSv1.3\n"},
        {"ssl.quorum.enabledProtocols=SSLv3, TLSv1",
         "E z:3: ssl.quorum.enabledProtocols: must include TLSv1.2 or "
         "TLSv1.3\n"},
        {"ssl.ciphersuites=TLS_AES_128_GCM_SHA256,TLS_FOO",
         "E z:3: ssl.ciphersuites: unknown cipher suite TLS_FOO\n"},
        {"ssl.crl=true",
         "E z:3: ssl.crl: downloading certificate revocation lists is not "
         "supported; set crlFile to a local file\n"},
        {"ssl.ocsp=true", "E not supported: ssl.ocsp (z:3): use crlFile to "
                          "check for revoked certificates\n"},
        {"ssl.context.supplier.class=org.example.S",
         "E not supported: ssl.context.supplier.class (z:3): Java classes "
         "cannot be loaded\n"},
        {"ssl.clientAuth=maybe", "E z:3: ssl.clientAuth: invalid value "
                                 "\"maybe\": expected none, want or need\n"},
        {"ssl.keyStore.location=~/k.pem",
         "E z:3: ssl.keyStore.location: \"~/k.pem\": ~ is not expanded; use an "
         "absolute path\n"},
        {"ssl.x509.clientCertIdType=SAN\n"
         "ssl.x509.clientCertIdSanMatchRegex=\\\\d+",
         "E z:4: ssl.x509.clientCertIdSanMatchRegex: unsupported escape "
         "sequence: the supported letter escapes are \\w, \\W, \\s, \\S, \\b "
         "and \\B\n"},
        {"ssl.x509.clientCertIdType=SAN\n"
         "ssl.x509.clientCertIdSanMatchType=4",
         "E z:4: ssl.x509.clientCertIdSanMatchType: invalid value 4: expected "
         "1 (email), 2 (DNS) or 6 (URI)\n"},
        {"ssl.x509.clientCertIdType=SAN\n"
         "ssl.x509.clientCertIdSanExtractMatcherGroupIndex=1",
         "E z: ssl.x509.clientCertIdSanExtractRegex: the regular expression "
         "has too few capture groups for the value of "
         "ssl.x509.clientCertIdSanExtractMatcherGroupIndex\n"},
        {"ssl.keystore.location=/k", "E z:3: unknown key ssl.keystore.location "
                                     "(did you mean ssl.keyStore.location?)\n"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[256];

        (void)snprintf(text, sizeof(text), BASE "%s\n", cases[i].line);
        config_rig_expect(text, cases[i].reports);
    }
}

static void expect_context(const struct config *config, const char *reason)
{
    struct tls_context *context;
    struct buf why = {0};
    int err =
        config_tls_create_context(&config->client_tls, true, &context, &why);

    buf_append(&why, slice_make("", 1));
    cr_expect_str_eq((const char *)why.data, reason);
    cr_expect_eq(err, *reason == '\0' ? 0 : ERR_INVALID);
    cr_expect_eq(context != NULL, *reason == '\0');
    tls_context_destroy(context);
    buf_deinit(&why);
}

Test(server_config_tls, tls_context_requires_readable_key_and_trust_stores)
{
    struct config config = {0};
    struct certificate own;
    char text[512];

    certificate_make(&own, "own", "localhost", NULL);
    config_rig_accept(&config, BASE);
    expect_context(&config, "ssl.keyStore.location: must be set: TLS requires "
                            "a certificate and a private key");
    (void)snprintf(text, sizeof(text), BASE "ssl.keyStore.location=%s\n",
                   own.file);
    config_rig_accept(&config, text);
    expect_context(&config,
                   "ssl.trustStore.location: must be set: trusted CA "
                   "certificates are required to verify the other end");
    (void)strcat(text, "ssl.trustStore.location=/nowhere/t.pem\n");
    config_rig_accept(&config, text);
    expect_context(&config, "ssl.trustStore.location: /nowhere/t.pem: No such "
                            "file or directory");
    (void)strcat(text, "ssl.clientAuth=none\n");
    config_rig_accept(&config, text);
    expect_context(&config, "");
    (void)strcat(text, "ssl.protocol=TLSv1.2\n"
                       "ssl.ciphersuites=TLS_AES_128_GCM_SHA256\n");
    config_rig_accept(&config, text);
    expect_context(&config,
                   "ssl.ciphersuites: no usable cipher suite for the enabled "
                   "TLS versions and the system's OpenSSL configuration");
    (void)strcat(text, "ssl.keyStore.passwordPath=/nowhere/p\n");
    config_rig_accept(&config, text);
    expect_context(&config, "ssl.keyStore.passwordPath: /nowhere/p: No such "
                            "file or directory");
    config_deinit(&config);
    (void)unlink(own.file);
}

Test(server_config_tls, tls_files_hash_changes_when_a_file_changes)
{
    struct config config = {0};
    struct certificate own;
    uint64_t before;

    certificate_make(&own, "own", "localhost", NULL);
    config_rig_accept(&config, BASE);
    config.client_tls.trust_store.file = mem_copy_text(own.file);
    before = config_tls_files_hash(&config.client_tls);
    cr_expect_eq(config_tls_files_hash(&config.client_tls), before);
    cr_expect_eq(truncate(own.file, 1), 0);
    cr_expect_neq(config_tls_files_hash(&config.client_tls), before);
    (void)unlink(own.file);
    cr_expect_neq(config_tls_files_hash(&config.client_tls), before);
    config_deinit(&config);
}
