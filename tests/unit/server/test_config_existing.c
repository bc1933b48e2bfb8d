/* Tests that existing zoo.cfg files are accepted, with warnings only for
 * settings that have no effect. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "config_rig.h"
#include "server/config/config_internal.h"

/* The text follows ZooKeeper's zoo_sample.cfg, which Debian also installs. */
Test(server_config_existing, zookeepers_sample_config_is_accepted)
{
    struct config config = {0};

    config_rig_accept(
        &config,
        "# The number of milliseconds of each tick\ntickTime=2000\n"
        "# The number of ticks that the initial \n"
        "# synchronization phase can take\ninitLimit=10\n"
        "# The number of ticks that can pass between \n"
        "# sending a request and getting an acknowledgement\nsyncLimit=5\n"
        "# the directory where the snapshot is stored.\n"
        "dataDir=/tmp/zookeeper\n"
        "# the port at which the clients will connect\nclientPort=2181\n"
        "#maxClientCnxns=60\n#\n#autopurge.purgeInterval=1\n\n"
        "## Metrics Providers\n#\n#metricsProvider.httpPort=7000\n");
    cr_expect_not(config.ensemble);
    cr_expect_eq(config.client_port, 2181);
    cr_expect_str_eq(config.data_dir, "/tmp/zookeeper");
    config_deinit(&config);
}

/* The official container image generates this text from its environment. */
Test(server_config_existing, official_container_image_config_is_accepted)
{
    static const char text[] = "dataDir=/data\ndataLogDir=/datalog\n"
                               "tickTime=2000\ninitLimit=5\nsyncLimit=2\n"
                               "autopurge.snapRetainCount=3\n"
                               "autopurge.purgeInterval=0\nmaxClientCnxns=60\n"
                               "standaloneEnabled=true\n"
                               "admin.enableServer=true\n"
                               "server.1=localhost:2888:3888;2181\n"
                               "4lw.commands.whitelist=srvr, mntr\n";
    struct config config = {0};

    config_rig_accept(&config, text);
    cr_expect(config.admin.enabled);
    cr_expect_not(config.ensemble);
    cr_expect_eq(config.client_port, 2181);
    cr_expect_str_eq(config.log_dir, "/datalog");
    cr_expect(config_four_letter_allowed(&config, "mntr"));
    config_deinit(&config);
}

Test(server_config_existing, value_spellings_that_zookeeper_allows_are_accepted)
{
    struct config config = {0};

    config_rig_accept(&config,
                      "dataDir=/d\ninitLimit=10\nsyncLimit=5\n"
                      "autopurge.purgeInterval=1H\n"
                      "server.1=a:1:2:PARTICIPANT;2181\n"
                      "server.2=b:1:2: Participant ;2181\nserver.3=c:1:2\n"
                      "server.4=d:1:2:OBSERVER\nserver.5=e:1:2:Observer\n"
                      "clientPort=2181\n");
    cr_expect_eq(config.servers_count, 5);
    for (size_t i = 0; i < config.servers_count; i++) {
        cr_expect_eq(config.servers[i].observer, i > 2, "%zu", i);
    }
    config_rig_accept(&config, CONFIG_BASE "autopurge.purgeInterval=-1\n");
    config_rig_accept(&config, CONFIG_BASE "autopurge.purgeInterval=90MS\n");
    config_deinit(&config);
}

/* These keys come from ZooKeeper's code, or are the names that its manual
 * uses. */
Test(server_config_existing, zookeepers_keys_are_known)
{
    static const char *const keys[] = {
        "observer.syncEnabled",
        "commitProcessor.shutdownTimeout",
        "leaderConnectDelayDuringRetryMs",
        "letAnySaslUserDoX",
        "SASLAuthenticationProvider.superPassword",
        "sasl.serverconfig",
        "connectionMaxTokens",
        "requestThrottleLimit",
        "maxConcurrentSnapSyncs",
        "authProvider",
        "enforce.auth.scheme",
    };

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        cr_expect_not_null(config_key_find(keys[i]), "%s", keys[i]);
    }
    config_rig_expect(
        CONFIG_BASE "requestThrottleLimit=0\n"
                    "requestThrottleStallTime=10\n"
                    "letAnySaslUserDoX=true\n",
        "W setting has no effect: requestThrottleStallTime (z:4)\n"
        "W setting has no effect: letAnySaslUserDoX (z:5)\n");
}

/* In ZooKeeper, forceSync=false still syncs, and skipACL=true still checks
 * every ACL. */
Test(server_config_existing, unrecognized_value_gets_zookeepers_safe_reading)
{
    static const struct {
        const char *key, *value, *reading;
    } rows[] = {
        {"forceSync", "false", "yes"},
        {"forceSync", "No", "yes"},
        {"forceSync", "0", "yes"},
        {"skipACL", "true", "no"},
        {"skipACL", "YES", "no"},
        {"skipACL", "", "no"},
        {"leaderServes", "false", "yes"},
        {"allowSaslFailedClients", "1", "false"},
        {"DigestAuthenticationProvider.enabled", "on", "false"},
        {"kerberos.removeHostFromPrincipal", "1", "false"},
        {"db.autocreate", "off", "false"},
        {"jute.maxbuffer", "4M", "1048575"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        char *text =
            text_printf(CONFIG_BASE "%s=%s\n", rows[i].key, rows[i].value);
        char *warning =
            text_printf("W z:3: %s: the value \"%s\" is not recognized; using "
                        "%s, as ZooKeeper does\n",
                        rows[i].key, rows[i].value, rows[i].reading);
        char *line = text_printf("\n%s=%s\n", rows[i].key, rows[i].reading);
        struct config config = {0};
        struct buf said = {0}, printed = {0};

        cr_expect_eq(config_rig_parse(&config, text, &said), 0);
        cr_expect_str_eq((const char *)said.data, warning);
        config_print(&config, &printed);
        cr_expect(strstr(buf_text(&printed), line), "%s", text);
        config_deinit(&config);
        buf_deinit(&said);
        buf_deinit(&printed);
        mem_free(text);
        mem_free(warning);
        mem_free(line);
    }
    config_rig_expect(CONFIG_BASE "tcpKeepAlive=1\n",
                      "W z:3: tcpKeepAlive: ignoring the invalid value \"1\", "
                      "because the key has no effect\n");
}

/* ZooKeeper reads these values as "off", which is not what their author wanted.
 */
Test(server_config_existing, unrecognized_value_of_a_protection_is_an_error)
{
    static const char *const keys[] = {"sessionRequireClientSASLAuth",
                                       "enforce.auth.enabled",
                                       "audit.enable",
                                       "enforceQuota",
                                       "ssl.crl",
                                       "ssl.ocsp",
                                       "ssl.hostnameVerification",
                                       "ssl.clientAuth",
                                       "admin.forceHttps",
                                       "admin.needClientAuth",
                                       "sslQuorum",
                                       "quorum.auth.enableSasl"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        char *text = text_printf(CONFIG_BASE "%s=1\n", keys[i]);
        struct config config = {0};
        struct buf said = {0};

        cr_expect_neq(config_rig_parse(&config, text, &said), 0, "%s", text);
        config_deinit(&config);
        buf_deinit(&said);
        mem_free(text);
    }
}

Test(server_config_existing, default_of_a_yes_no_key_can_have_any_spelling)
{
    struct config config = {0};
    struct buf printed = {0};

    config_rig_accept(&config, CONFIG_BASE "forceSync=YES\nskipACL=NO\n");
    config_rig_accept(&config, CONFIG_BASE "forceSync=true\nskipACL=false\n");
    cr_expect(config.force_sync && !config.skip_acl);
    config_print(&config, &printed);
    buf_append(&printed, slice_make("", 1));
    cr_expect(strstr((const char *)printed.data, "\nforceSync=yes\n"));
    cr_expect(strstr((const char *)printed.data, "\nskipACL=no\n"));
    buf_deinit(&printed);
    config_deinit(&config);
}

#define SUPER_DIGEST "DigestAuthenticationProvider.superDigest"
#define HASH "D/InIHSb7yEEbrWz8b9l71RjZJU="

Test(server_config_existing, superuser_may_have_any_name)
{
    static const char error[] =
        "E z:3: " SUPER_DIGEST
        ": invalid value: expected USER:<base64 of SHA-1>\n";
    struct config config = {0};

    config_rig_accept(&config, CONFIG_BASE SUPER_DIGEST "=admin:" HASH "\n");
    cr_expect_str_eq(config.super_digest, "admin:" HASH);
    config_deinit(&config);
    config_rig_expect(CONFIG_BASE SUPER_DIGEST "=" HASH "\n", error);
    config_rig_expect(CONFIG_BASE SUPER_DIGEST "=digest:admin:" HASH "\n",
                      error);
}

Test(server_config_existing, enforce_auth_schemes_rejects_the_ensemble_scheme)
{
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n"
                                  "enforce.auth.schemes=ensemble\n",
                      "E z:4: enforce.auth.schemes: expected a comma-separated "
                      "list of digest, ip, sasl or x509\n");
}

static char *print_settings(const char *text)
{
    struct config config = {0};
    struct buf printed = {0};

    config_rig_accept(&config, text);
    config_print(&config, &printed);
    config_deinit(&config);
    return buf_text(&printed);
}

Test(server_config_existing,
     values_equivalent_to_the_default_leave_the_settings_unchanged)
{
    static const char *const lines[] = {
        "initLimit=0",
        "syncLimit=0",
        "maxCnxns=-2",
        "observerMasterPort=-1",
        "metricsProvider.httpPort=-1",
        "maxResponseCacheSize=-400",
        (SUPER_DIGEST "="),
        "X509AuthenticationProvider.superUser=",
        "enforce.auth.schemes=",
        "ssl.clientAuth=",
        "ssl.quorum.clientAuth=",
        "DigestAuthenticationProvider.digestAlg=SHA-1",
        "DigestAuthenticationProvider.digestAlg=sha",
        "quorum.auth.kerberos.servicePrincipal=zookeeper/_HOST",
        "quorum.auth.learner.saslLoginContext=QuorumLearner",
        "quorum.auth.server.saslLoginContext=QuorumServer",
        "client.secure=true",
        "request.timeout=1000",
        "disableAutoWatchReset=true",
        "jmx.log4j.disable=true",
    };
    char *defaults = print_settings(CONFIG_BASE);

    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        char *text = text_printf(CONFIG_BASE "%s\n", lines[i]);
        char *printed = print_settings(text);

        cr_expect_str_eq(printed, defaults, "%s", lines[i]);
        mem_free(printed);
        mem_free(text);
    }
    mem_free(defaults);
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n"
                                  "enforce.auth.schemes=\n",
                      "E z:3: enforce.auth.enabled requires "
                      "enforce.auth.schemes (for example, sasl)\n");
}

Test(server_config_existing, extreme_tuning_values_are_accepted_or_clamped)
{
    struct config config = {0};
    struct buf reports;

    config_rig_accept(&config, CONFIG_BASE "clientPortListenBacklog=100000\n");
    cr_expect_eq(config.listen_backlog, 100000);
    cr_expect_eq(
        config_rig_parse(&config, CONFIG_BASE "preAllocSize=1\n", &reports), 0);
    cr_expect_eq(config.segment_size, 65536);
    buf_deinit(&reports);
    config_deinit(&config);
    config_rig_expect(
        CONFIG_BASE "preAllocSize=131072000\n",
        "W z:3: preAllocSize is not between 64 and 1048576; using 1048576\n");
}

Test(server_config_existing,
     tls_address_in_a_server_line_must_match_the_secure_client_port_keys)
{
    static const char wrong_port[] = "E z:3: server.1: set secureClientPort to "
                                     "the TLS client port in this line\n";

    config_rig_expect(CONFIG_BASE "server.1=h:1:2;2181;0.0.0.0:2281\n"
                                  "secureClientPort=2281\n",
                      "");
    config_rig_expect(CONFIG_BASE "server.1=h:1:2;;[::1]:2281\n"
                                  "secureClientPort=2281\n"
                                  "secureClientPortAddress=::1\n",
                      "");
    config_rig_expect(CONFIG_BASE "server.1=h:1:2;2181;2281\n", wrong_port);
    config_rig_expect(CONFIG_BASE "server.1=h:1:2;2181;2281\n"
                                  "secureClientPort=2282\n",
                      wrong_port);
    config_rig_expect(CONFIG_BASE "server.1=h:1:2;;[::1]:2281\n"
                                  "secureClientPort=2281\n",
                      "E z:3: server.1: set secureClientPortAddress to the TLS "
                      "client host in this line\n");
}

Test(server_config_existing, tls_address_of_another_server_is_validated)
{
    static const char *const invalid[] = {"x",  "0",         "65536",
                                          "h:", "[::1:2281", "2281;2282"};

    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        char text[256];

        (void)snprintf(text, sizeof(text),
                       CONFIG_BASE "server.2=b:1:2;2181;%s\nserver.1=a:1:2\n",
                       invalid[i]);
        config_rig_expect(
            text,
            "E z:3: server.2: the TLS client address must be [HOST:]PORT, with "
            "a port from 1 to 65535 (expected "
            "HOST:QUORUM_PORT:ELECTION_PORT[:ROLE][;[HOST:]CLIENT_PORT])\n");
    }
}

Test(server_config_existing, quorum_sasl_needs_passwords_and_consistent_keys)
{
    config_rig_expect(
        CONFIG_BASE "quorum.auth.enableSasl=true\n",
        "E z:3: quorum.auth.enableSasl requires the servers' passwords: set "
        "java.security.auth.login.config to the path of the JAAS file\n");
    config_rig_expect(CONFIG_BASE "quorum.auth.serverRequireSasl=true\n",
                      "E z:3: quorum.auth.serverRequireSasl requires "
                      "quorum.auth.enableSasl=true\n");
}

Test(server_config_existing, quorum_sasl_is_optional_until_a_key_requires_it)
{
#define ENABLED \
    CONFIG_BASE "quorum.auth.enableSasl=true\n" CONFIG_JAAS_KEY "=/j\n"
    struct config config = {0};

    config_rig_accept(&config, ENABLED);
    cr_expect_not(config.quorum_secret_required);
    config_rig_accept(&config, ENABLED "quorum.auth.learnerRequireSasl=true\n");
    cr_expect(config.quorum_secret_required);
    config_rig_accept(&config, ENABLED "quorumSecretFile=/s\n");
    cr_expect(config.quorum_secret_required);
    config_deinit(&config);
}
