/* Classifies the keys for corrald --join, and formats the settings that a
 * member sends to a joining server. */
#include "server/config/sharing.h"

#include <inttypes.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "proto/server_id.h"
#include "server/config/config_internal.h"

/* The values in ZooKeeper's sample configuration, which also apply to a
 * standalone server that does not set the keys. */
enum { DEFAULT_INIT_LIMIT = 10, DEFAULT_SYNC_LIMIT = 5 };

/* Every key of proto/config_keys.def must appear in one of these lists, which a
 * unit test checks. ssl.NAME also stands for ssl.quorum.NAME. */
static const char *const classes[] = {
    [CONFIG_MACHINE] =
        "dataDir dataLogDir datadir.autocreate archiveDir oraclePath "
        "clientPort clientPortAddress secureClientPortAddress operatorSocket "
        "admin.serverAddress admin.serverNames metricsProvider.className "
        "metricsProvider.httpHost metricsProvider.httpPort "
        "server.N group.N weight.N peerType dynamicConfigFile joinEnsemble "
        "migrateFrom.server.N migrateFrom.passwordFile "
        "clientThreads memoryMax clientMemoryMax httpMemoryMax "
        "logLevel logFile audit.file",
    [CONFIG_SHARED] =
        /* Timeouts. */
    "tickTime initLimit syncLimit minSessionTimeout maxSessionTimeout "
    "leaderHeartbeatMs leaderTimeoutMs restartWaitMs readyWithoutVotersMs "
    "limitObserverLag "
    "nio.sessionlessCnxnTimeout admin.idleTimeout "
    /* Behavior. */
    "standaloneEnabled reconfigEnabled leaderServes observerMasterPort "
    "localSessionsEnabled localSessionsUpgradingEnabled forceSync "
    "db.autocreate extendedTypesEnabled znode.container.checkIntervalMs "
    "znode.container.maxPerMinute znode.container.maxNeverUsedIntervalMs "
    "readonlymode.enabled peerProtocolVersion epochCounterMax "
    "linearizableReads sessionPasswords keeperFeatures historyDays "
    "clientTcpKeepAlive admin.commandURL "
    /* Limits. */
    "maxClientCnxns maxCnxns globalOutstandingLimit jute.maxbuffer "
    "enforceQuota limitQueueMarks replySizeMax quotaErrorWhenFull "
    "readsHeldMax ephemeralsMax childrenMax childrenBytesMax outputMark "
    "outputMax proposalsInflightMax "
    "netty.server.outstandingHandshake.limit "
    /* Access control. */
    "4lw.commands.whitelist skipACL audit.enable administrators "
    "DigestAuthenticationProvider.enabled "
    "DigestAuthenticationProvider.superDigest "
    "X509AuthenticationProvider.superUser superUser superUser.X "
    "authProvider.X ensembleAuthName sessionRequireClientSASLAuth "
    "enforce.auth.enabled enforce.auth.schemes allowSaslFailedClients "
    "security.auth_to_local kerberos.removeHostFromPrincipal "
    "kerberos.removeRealmFromPrincipal quorumSecretRequired "
    "admin.unrestrictedApi admin.commandsRequireAuth "
    "admin.requireCertificate quorumSecretAutoRequire "
    "enforce.auth.exemptSuperDigest "
    /* TLS. */
    "sslQuorum portUnification client.portUnification "
    "admin.portUnification admin.forceHttps admin.needClientAuth "
    "ssl.protocol ssl.enabledProtocols ssl.ciphersuites ssl.crl "
    "ssl.hostnameVerification ssl.clientHostnameVerification "
    "ssl.clientAuth "
    "ssl.x509.clientCertIdType ssl.x509.clientCertIdSanMatchType "
    "ssl.x509.clientCertIdSanMatchRegex "
    "ssl.x509.clientCertIdSanExtractRegex "
    "ssl.x509.clientCertIdSanExtractMatcherGroupIndex",
    [CONFIG_FALLBACK] =
        /* Files. */
    "tlsDir quorumSecretFile java.security.auth.login.config "
    "sasl.serverconfig ssl.crlFile quorum.auth.enableSasl "
    "quorum.auth.learnerRequireSasl quorum.auth.serverRequireSasl "
    "quorum.auth.learner.saslLoginContext "
    "quorum.auth.server.saslLoginContext "
    "ssl.keyStore.location ssl.keyStore.passwordPath "
    "ssl.trustStore.location ssl.trustStore.passwordPath "
    "ssl.client.keyStore.location ssl.client.keyStore.passwordPath "
    "ssl.server.trustStore.location ssl.server.trustStore.passwordPath "
    /* Ports. */
    "secureClientPort admin.enableServer admin.serverPort "
    "quorumListenOnAllIPs electionPortBindRetry clientPortListenBacklog "
    /* Tuning that can depend on the hardware. */
    "preAllocSize fsync.warningthresholdms diskReserve treeMemoryMax "
    "replayBufferSize historyBytes historyIndexInAdvance archiveSeconds "
    "archiveRetainDays checkpointRecords checkpointBytes checkpointMs "
    "slowRequestMs",
    [CONFIG_PASSWORD] =
        "SASLAuthenticationProvider.superPassword ssl.keyStore.password "
        "ssl.trustStore.password ssl.client.keyStore.password "
        "ssl.server.trustStore.password",
};

enum config_sharing config_row_sharing(const struct config_key *key)
{
    static const char quorum[] = "ssl.quorum.";
    char *name = text_starts_with(key->name, quorum)
                     ? text_printf("ssl.%s", key->name + strlen(quorum))
                     : mem_copy_text(key->name);
    enum config_sharing found = CONFIG_UNCLASSIFIED;

    for (size_t i = 0; i < ARRAY_SIZE(classes); i++) {
        if (text_has_word(classes[i], name)) {
            found = (enum config_sharing)i;
        }
    }
    mem_free(name);
    return found;
}

enum config_sharing config_key_sharing(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL ? config_row_sharing(key) : CONFIG_UNCLASSIFIED;
}

bool config_key_is_path(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL && key->type == CONFIG_PATH;
}

bool config_key_is_secret(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL && key->secret;
}

void config_collect_shared(struct config_parser *parser)
{
    struct buf text = {0};

    for (size_t i = 0; i < parser->entries_count; i++) {
        const struct config_entry *entry = &parser->entries[i];
        enum config_sharing sharing = config_key_sharing(entry->key);

        if (entry->overridden ||
            text_has_word("tickTime initLimit syncLimit", entry->key)) {
            continue;
        }
        if (sharing == CONFIG_SHARED || sharing == CONFIG_FALLBACK) {
            config_text_print(entry->key, slice_from_text(entry->value), &text);
        } else if (sharing == CONFIG_PASSWORD && entry->value[0] != '\0') {
            buf_printf(&text, "%s=\n", entry->key);
        }
    }
    parser->config->shared_settings = text_copy(buf_bytes(&text));
    buf_deinit(&text);
}

void config_format_shared(const struct config *config,
                          const struct server_line *standalone_line,
                          struct buf *out)
{
    buf_printf(out, "myid=%" PRIu64 "\n", server_number(config->my_id));
    if (config->client_port_given) {
        buf_printf(out, "clientPort=%u\n", config->client_port);
    }
    if (config->client_address != NULL &&
        !config_is_wildcard_address(config->client_address)) {
        buf_printf(out, "clientPortAddress=%s\n", config->client_address);
    }
    if (standalone_line != NULL) {
        buf_printf(out, "server.%" PRIu64 "=",
                   server_number(standalone_line->id));
        server_line_print(standalone_line, "", out);
        buf_append_text(out, "\n");
    }
    buf_printf(
        out, "tickTime=%d\ninitLimit=%d\nsyncLimit=%d\n", config->tick_ms,
        config->init_limit > 0 ? config->init_limit : DEFAULT_INIT_LIMIT,
        config->sync_limit > 0 ? config->sync_limit : DEFAULT_SYNC_LIMIT);
    if (config->shared_settings != NULL) {
        buf_append_text(out, config->shared_settings);
    }
}
