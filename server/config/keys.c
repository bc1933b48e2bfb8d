/* Defines the table of all configuration keys and the functions that search
 * it. */
#include <ctype.h>

#include "base/array_size.h"
#include "server/config/config_internal.h"

#define FIELD(field)                                          \
    .stored = true, .offset = offsetof(struct config, field), \
    .width = sizeof(((struct config *)0)->field)
#define I32 INT32_MAX
#define ALPHANUMERIC \
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* Defines a supported key by its name, type and field. RANGE also takes the
 * minimum, the maximum and a scale factor. */
#define WORKS(text, kind, field)                     \
    {                                                \
        .name = (text), .type = (kind), FIELD(field) \
    }
#define RANGE(text, kind, field, least, most, unit)                   \
    {                                                                 \
        .name = (text), .type = (kind), FIELD(field), .min = (least), \
        .max = (most), .scale = (unit)                                \
    }
#define SECRET(text, kind, field)                                    \
    {                                                                \
        .name = (text), .type = (kind), FIELD(field), .secret = true \
    }
/* Defines a yes/no key. The argument `off` is the default ("yes" or "no"), and
 * only the opposite word changes the setting. */
#define YES_NO(text, field, off)                                               \
    {                                                                          \
        .name = (text), .type = CONFIG_YES_NO, FIELD(field), .harmless = (off) \
    }
/* Defines a key that is accepted but irrelevant to Corral. */
#define IGNORED(text, kind)                                                 \
    {                                                                       \
        .name = (text), .class = CONFIG_IGNORED, .type = (kind), .min = -1, \
        .max = INT64_MAX                                                    \
    }
#define IGNORED_RANGE(text, least, most)                             \
    {                                                                \
        .name = (text), .class = CONFIG_IGNORED, .type = CONFIG_INT, \
        .min = (least), .max = (most)                                \
    }
/* Defines a key that is not implemented yet. Any value other than the argument
 * `off` causes a warning. */
#define NOT_YET(text, kind, off)                                            \
    {                                                                       \
        .name = (text), .class = CONFIG_NOT_YET, .type = (kind), .min = -1, \
        .max = INT64_MAX, .harmless = (off)                                 \
    }
/* Works like NOT_YET, and adds the advice in `why` to the warning. */
#define NOT_YET_BUT(text, kind, off, why)                                   \
    {                                                                       \
        .name = (text), .class = CONFIG_NOT_YET, .type = (kind), .min = -1, \
        .max = INT64_MAX, .harmless = (off), .instead = ": " why            \
    }
/* Defines an unsupported key that affects security, durability or quorums. Any
 * value other than the argument `off` prevents startup. */
#define REFUSED(text, kind, off)                                            \
    {                                                                       \
        .name = (text), .class = CONFIG_REFUSED, .type = (kind), .min = -1, \
        .max = INT64_MAX, .harmless = (off)                                 \
    }
/* Works like REFUSED, for the keys that configure SASL between servers. */
#define REFUSED_AUTH(text, kind, off)                                       \
    {                                                                       \
        .name = (text), .class = CONFIG_REFUSED, .type = (kind), .min = -1, \
        .max = INT64_MAX, .harmless = (off),                                \
        .instead =                                                          \
            ": use quorumSecretFile or sslQuorum to authenticate servers"   \
    }

/* Defines a TLS key twice: as ssl.* for clients and as ssl.quorum.* for links
 * between servers. */
#define TLS(text, member, ...)                                          \
    {.name = "ssl." text, FIELD(client_tls.member), __VA_ARGS__},       \
    {                                                                   \
        .name = "ssl.quorum." text, FIELD(peer_tls.member), __VA_ARGS__ \
    }
#define TLS_TEXT(text, member) \
    TLS(text, member, .type = CONFIG_TEXT, .harmless = "")
#define TLS_PATH(text, member) \
    TLS(text, member, .type = CONFIG_PATH, .harmless = "")
#define TLS_SECRET(text, member) \
    TLS(text, member, .type = CONFIG_TEXT, .harmless = "", .secret = true)
#define TLS_IGNORED(text) \
    IGNORED("ssl." text, CONFIG_TEXT), IGNORED("ssl.quorum." text, CONFIG_TEXT)
#define TLS_REFUSED(text, kind, off, why)                                    \
    {.name = "ssl." text,                                                    \
     .class = CONFIG_REFUSED,                                                \
     .type = (kind),                                                         \
     .harmless = (off),                                                      \
     .instead = ": " why},                                                   \
    {                                                                        \
        .name = "ssl.quorum." text, .class = CONFIG_REFUSED, .type = (kind), \
        .harmless = (off), .instead = ": " why                               \
    }

/* The choices of keys that are stored as a bool, with the name for false
 * first. */
static const char *const peer_types[] = {"participant", "observer", NULL};
static const char *const read_kinds[] = {"off", "all", NULL};
static const char *const passwords[] = {"random", "zookeeper", NULL};
static const char *const id_types[] = {"sdn", "san", NULL};
/* Indexed by enum log_level. */
static const char *const log_levels[] = {"error", "warn", "info", "debug",
                                         NULL};
/* Indexed by enum tls_peer. */
static const char *const client_auths[] = {"none", "want", "need", NULL};

static const struct config_key keys[] = {
    /* Basic and cluster keys. */
    WORKS("dataDir", CONFIG_PATH, data_dir),
    WORKS("dataLogDir", CONFIG_PATH, log_dir),
    RANGE("clientPort", CONFIG_INT, client_port, 0, 65535, 1),
    WORKS("clientPortAddress", CONFIG_HOST, client_address),
    RANGE("secureClientPort", CONFIG_INT, secure_port, 0, 65535, 1),
    WORKS("secureClientPortAddress", CONFIG_HOST, secure_address),
    RANGE("observerMasterPort", CONFIG_INT, observer_port, 0, 65535, 1),
    RANGE("tickTime", CONFIG_INT, tick_ms, 1, 3600000, 1),
    RANGE("initLimit", CONFIG_INT, init_limit, 1, 1000000, 1),
    RANGE("syncLimit", CONFIG_INT, sync_limit, 1, 1000000, 1),
    NOT_YET("connectToLearnerMasterLimit", CONFIG_INT, NULL),
    RANGE("maxClientCnxns", CONFIG_LIMIT, conns_per_address_max, -1, I32, 1),
    RANGE("maxCnxns", CONFIG_LIMIT, conns_max, -1, I32, 1),
    RANGE("minSessionTimeout", CONFIG_INT, session_timeout_ms_min, -1, I32, 1),
    RANGE("maxSessionTimeout", CONFIG_INT, session_timeout_ms_max, -1, I32, 1),
    RANGE("clientPortListenBacklog", CONFIG_INT, listen_backlog, -1, 65535, 1),
    IGNORED_RANGE("electionAlg", 3, 3),
    {.name = "peerType",
     .type = CONFIG_CHOICE,
     FIELD(observer_wanted),
     .choices = peer_types},
    NOT_YET("syncEnabled", CONFIG_BOOL, "true"),
    WORKS("quorumListenOnAllIPs", CONFIG_BOOL, quorum_listen_on_all),
    {.name = "server.N", .type = CONFIG_SERVER},
    {.name = "migrateFrom.server.N", .type = CONFIG_SOURCE},
    WORKS("migrateFrom.passwordFile", CONFIG_PATH, sources_password_file),
    {.name = "group.N", .type = CONFIG_VOTES},
    {.name = "weight.N", .type = CONFIG_VOTES},
    {.name = "oraclePath",
     .type = CONFIG_PATH,
     FIELD(oracle_path),
     .harmless = ""},
    WORKS("dynamicConfigFile", CONFIG_PATH, dynamic_file),
    WORKS("standaloneEnabled", CONFIG_BOOL, standalone_enabled),
    WORKS("reconfigEnabled", CONFIG_BOOL, reconfig),
    WORKS("joinEnsemble", CONFIG_BOOL, joins),
    RANGE("readyWithoutVotersMs", CONFIG_INT, ready_without_voters_ms, 0, I32,
          1),
    YES_NO("leaderServes", leader_serves, "yes"),
    IGNORED("cnxTimeout", CONFIG_INT),
    IGNORED("quorumCnxnTimeoutMs", CONFIG_INT),
    IGNORED("leader.maxTimeToWaitForEpoch", CONFIG_INT),
    RANGE("electionPortBindRetry", CONFIG_INT, election_bind_retries, 0, I32,
          1),
    IGNORED("tcpKeepAlive", CONFIG_BOOL),
    WORKS("clientTcpKeepAlive", CONFIG_BOOL, tcp_keep_alive),
    WORKS("localSessionsEnabled", CONFIG_BOOL, local_sessions),
    WORKS("localSessionsUpgradingEnabled", CONFIG_BOOL, local_upgrades),
    NOT_YET("multiAddress.enabled", CONFIG_BOOL, "false"),
    NOT_YET("multiAddress.reachabilityCheckEnabled", CONFIG_BOOL, "true"),
    NOT_YET("multiAddress.reachabilityCheckTimeoutMs", CONFIG_INT, NULL),
    IGNORED("autopurge.snapRetainCount", CONFIG_INT),
    IGNORED("autopurge.purgeInterval", CONFIG_DURATION),
    WORKS("4lw.commands.whitelist", CONFIG_WORDS, words),
    IGNORED("fastleader.minNotificationInterval", CONFIG_INT),
    IGNORED("fastleader.maxNotificationInterval", CONFIG_INT),
    IGNORED("observer.reconnectDelayMs", CONFIG_INT),
    IGNORED("leaderConnectDelayDuringRetryMs", CONFIG_INT),
    IGNORED("leader.nodelay", CONFIG_BOOL),
    IGNORED("follower.nodelay", CONFIG_BOOL),
    IGNORED("observer.election.DelayMs", CONFIG_INT),
    IGNORED("observerMaster.sizeLimit", CONFIG_INT),
    IGNORED("jvm.pause.monitor", CONFIG_BOOL),
    IGNORED("jvm.pause.warn-threshold.ms", CONFIG_INT),
    IGNORED("jvm.pause.info-threshold.ms", CONFIG_INT),
    IGNORED("jvm.pause.sleep.time.ms", CONFIG_INT),
    WORKS("metricsProvider.className", CONFIG_TEXT, admin.metrics_class),
    WORKS("metricsProvider.httpHost", CONFIG_HOST, admin.metrics_address),
    RANGE("metricsProvider.httpPort", CONFIG_INT, admin.metrics_port, 0, 65535,
          1),
    NOT_YET_BUT("metricsProvider.httpsPort", CONFIG_INT, "0",
                "this port is not opened; /metrics is available on "
                "metricsProvider.httpPort, and over TLS on admin.serverPort "
                "with admin.portUnification=true"),
    IGNORED("metricsProvider.exportJvmInfo", CONFIG_BOOL),
    NOT_YET("metricsProvider.*", CONFIG_TEXT, NULL),

    /* Storage and performance. */
    IGNORED("snapCount", CONFIG_INT),
    IGNORED("snapSizeLimitInKb", CONFIG_INT),
    IGNORED("txnLogSizeLimitInKb", CONFIG_INT),
    RANGE("preAllocSize", CONFIG_INT, segment_size, 64, 1048576, 1024),
    NOT_YET("commitLogCount", CONFIG_INT, NULL),
    NOT_YET("snapshotSizeFactor", CONFIG_FLOAT, NULL),
    RANGE("fsync.warningthresholdms", CONFIG_INT, sync_warning_ms, 0, I32, 1),
    YES_NO("forceSync", force_sync, "yes"),
    NOT_YET("forceSnapshotSync", CONFIG_BOOL, "false"),
    IGNORED("flushDelay", CONFIG_INT),
    IGNORED("maxWriteQueuePollTime", CONFIG_INT),
    IGNORED("maxBatchSize", CONFIG_INT),
    IGNORED("snapshot.compression.method", CONFIG_TEXT),
    IGNORED("snapshot.trust.empty", CONFIG_BOOL),
    IGNORED("serializeLastProcessedZxid.enabled", CONFIG_BOOL),
    IGNORED("closeSessionTxn.enabled", CONFIG_BOOL),
    IGNORED("digest.enabled", CONFIG_BOOL),
    WORKS("datadir.autocreate", CONFIG_BOOL, data_dir_autocreate),
    REFUSED("db.autocreate", CONFIG_BOOL, "true"),
    RANGE("globalOutstandingLimit", CONFIG_INT, outstanding_max, 1, I32, 1),
    IGNORED("maxResponseCacheSize", CONFIG_INT),
    IGNORED("maxGetChildrenResponseCacheSize", CONFIG_INT),
    RANGE("jute.maxbuffer", CONFIG_INT, frame_size_max, 1024, 67108864, 1),
    IGNORED("jute.maxbuffer.extrasize", CONFIG_INT),
    IGNORED("nio.numSelectorThreads", CONFIG_INT),
    IGNORED("nio.numWorkerThreads", CONFIG_INT),
    RANGE("nio.sessionlessCnxnTimeout", CONFIG_INT, handshake_timeout_ms, 1,
          I32, 1),
    IGNORED("nio.directBufferBytes", CONFIG_INT),
    IGNORED("nio.shutdownTimeout", CONFIG_INT),
    IGNORED("commitProcessor.numWorkerThreads", CONFIG_INT),
    IGNORED("commitProcessor.maxReadBatchSize", CONFIG_INT),
    IGNORED("commitProcessor.maxCommitBatchSize", CONFIG_INT),
    IGNORED("commitProcessor.shutdownTimeout", CONFIG_INT),
    NOT_YET("leader.maxConcurrentSnapSyncs", CONFIG_INT, NULL),
    NOT_YET("leader.maxConcurrentDiffSyncs", CONFIG_INT, NULL),
    IGNORED("leader.closeSocketAsync", CONFIG_BOOL),
    IGNORED("leader.ackLoggingFrequency", CONFIG_INT),
    IGNORED("learner.closeSocketAsync", CONFIG_BOOL),
    IGNORED("learner.asyncSending", CONFIG_BOOL),
    IGNORED("forward_learner_requests_to_commit_processor_disabled",
            CONFIG_BOOL),
    IGNORED("follower.skipLearnerRequestToNextProcessor", CONFIG_BOOL),
    IGNORED("serverCnxnFactory", CONFIG_TEXT),
    IGNORED("watchManagerName", CONFIG_TEXT),
    IGNORED("watcherCleanThreadsNum", CONFIG_INT),
    IGNORED("watcherCleanThreshold", CONFIG_INT),
    IGNORED("watcherCleanIntervalInSeconds", CONFIG_INT),
    IGNORED("maxInProcessingDeadWatchers", CONFIG_INT),
    IGNORED("bitHashCacheSize", CONFIG_INT),
    IGNORED("intBufferStartingSizeBytes", CONFIG_INT),
    IGNORED("messageTracker.BufferSize", CONFIG_INT),
    IGNORED("messageTracker.Enabled", CONFIG_BOOL),

    /* Behaviour and limits. */
    WORKS("extendedTypesEnabled", CONFIG_BOOL, ttl_nodes),
    IGNORED("emulate353TTLNodes", CONFIG_BOOL),
    RANGE("znode.container.checkIntervalMs", CONFIG_INT, container_check_ms, 1,
          I32, 1),
    RANGE("znode.container.maxPerMinute", CONFIG_INT, container_max_per_minute,
          1, I32, 1),
    RANGE("znode.container.maxNeverUsedIntervalMs", CONFIG_INT,
          container_never_used_ms, 0, INT64_MAX / 2, 1),
    WORKS("enforceQuota", CONFIG_BOOL, hard_quotas),
    WORKS("limitQueueMarks", CONFIG_BOOL, limit_queue_marks),
    NOT_YET("request_throttle_max_requests", CONFIG_INT, "0"),
    NOT_YET("request_throttle_stall_time", CONFIG_INT, NULL),
    NOT_YET("request_throttle_drop_stale", CONFIG_BOOL, "true"),
    NOT_YET("request_stale_latency_check", CONFIG_BOOL, "false"),
    NOT_YET("request_stale_connection_check", CONFIG_BOOL, "true"),
    IGNORED("request_throttler.shutdownTimeout", CONFIG_INT),
    NOT_YET("throttled_op_wait_time", CONFIG_INT, "0"),
    NOT_YET("connection_throttle_tokens", CONFIG_INT, "0"),
    NOT_YET("connection_throttle_fill_time", CONFIG_INT, NULL),
    NOT_YET("connection_throttle_fill_count", CONFIG_INT, NULL),
    NOT_YET("connection_throttle_freeze_time", CONFIG_INT, "-1"),
    NOT_YET("connection_throttle_drop_increase", CONFIG_FLOAT, NULL),
    NOT_YET("connection_throttle_drop_decrease", CONFIG_FLOAT, NULL),
    NOT_YET("connection_throttle_decrease_ratio", CONFIG_FLOAT, "0"),
    NOT_YET("connection_throttle_weight_enabled", CONFIG_BOOL, "false"),
    NOT_YET("connection_throttle_global_session_weight", CONFIG_INT, NULL),
    NOT_YET("connection_throttle_renew_session_weight", CONFIG_INT, NULL),
    NOT_YET("connection_throttle_local_session_weight", CONFIG_INT, NULL),
    NOT_YET("largeRequestMaxBytes", CONFIG_INT, NULL),
    NOT_YET("largeRequestThreshold", CONFIG_INT, "-1"),
    IGNORED("netty.advancedFlowControl.enabled", CONFIG_BOOL),
    RANGE("netty.server.outstandingHandshake.limit", CONFIG_LIMIT,
          tls_handshakes_max, -1, I32, 1),
    IGNORED("netty.server.earlyDropSecureConnectionHandshakes", CONFIG_BOOL),
    WORKS("readonlymode.enabled", CONFIG_BOOL, read_only_mode),
    IGNORED("enableEagerACLCheck", CONFIG_BOOL),
    YES_NO("skipACL", skip_acl, "no"),
    WORKS("audit.enable", CONFIG_BOOL, audit_enable),
    IGNORED("audit.impl.class", CONFIG_TEXT),
    NOT_YET("pathStats.*", CONFIG_TEXT, NULL),

    /* Security. */
    WORKS("DigestAuthenticationProvider.enabled", CONFIG_BOOL, digest_enabled),
    SECRET("DigestAuthenticationProvider.superDigest", CONFIG_DIGEST,
           super_digest),
    REFUSED("DigestAuthenticationProvider.digestAlg", CONFIG_TEXT, "SHA1"),
    NOT_YET("IPAuthenticationProvider.usexforwardedfor", CONFIG_BOOL, "false"),
    WORKS("X509AuthenticationProvider.superUser", CONFIG_TEXT, x509_super),
    WORKS("superUser", CONFIG_LINES, sasl.super_users),
    WORKS("superUser.X", CONFIG_LINES, sasl.super_users),
    REFUSED("ssl.authProvider", CONFIG_TEXT, "x509"),
    WORKS("authProvider.X", CONFIG_PROVIDER, providers),
    REFUSED("X509ZNodeGroupAclProvider.*", CONFIG_TEXT, NULL),
    SECRET("ensembleAuthName", CONFIG_TEXT, ensemble_name),
    WORKS("sessionRequireClientSASLAuth", CONFIG_BOOL, sasl_required),
    IGNORED("requireClientAuthScheme", CONFIG_TEXT),
    WORKS("enforce.auth.enabled", CONFIG_BOOL, schemes_enforced),
    WORKS("enforce.auth.schemes", CONFIG_TEXT, schemes_required),
    WORKS("allowSaslFailedClients", CONFIG_BOOL, sasl.failed_stay),
    NOT_YET("letAnySaslUserDoX", CONFIG_TEXT, NULL),
    SECRET("SASLAuthenticationProvider.superPassword", CONFIG_TEXT,
           sasl.super_password),
    WORKS("java.security.auth.login.config", CONFIG_PATH, sasl.file),
    WORKS("sasl.serverconfig", CONFIG_TEXT, sasl.section),
    IGNORED("sasl.*", CONFIG_TEXT),
    WORKS("security.auth_to_local", CONFIG_TEXT, sasl.rules_text),
    IGNORED("requireKerberosConfig", CONFIG_BOOL),
    IGNORED("kinit", CONFIG_TEXT),
    IGNORED("clientCnxnSocket", CONFIG_TEXT),
    IGNORED("jaasLoginRenew", CONFIG_INT),
    WORKS("kerberos.removeHostFromPrincipal", CONFIG_BOOL, sasl.remove_host),
    WORKS("kerberos.removeRealmFromPrincipal", CONFIG_BOOL, sasl.remove_realm),
    IGNORED("kerberos.canonicalizeHostNames", CONFIG_BOOL),
    WORKS("sslQuorum", CONFIG_BOOL, peers_use_tls),
    WORKS("portUnification", CONFIG_BOOL, peer_port_unified),
    IGNORED("sslQuorumReloadCertFiles", CONFIG_BOOL),
    WORKS("client.portUnification", CONFIG_BOOL, client_port_unified),
    IGNORED("client.certReload", CONFIG_BOOL),
    TLS_PATH("keyStore.location", key_store.file),
    TLS_SECRET("keyStore.password", key_store.password),
    TLS_PATH("keyStore.passwordPath", key_store.password_file),
    TLS_IGNORED("keyStore.type"),
    TLS_PATH("trustStore.location", trust_store.file),
    TLS_SECRET("trustStore.password", trust_store.password),
    TLS_PATH("trustStore.passwordPath", trust_store.password_file),
    TLS_IGNORED("trustStore.type"),
    TLS_PATH("client.keyStore.location", client_key_store.file),
    TLS_SECRET("client.keyStore.password", client_key_store.password),
    TLS_PATH("client.keyStore.passwordPath", client_key_store.password_file),
    TLS_IGNORED("client.keyStore.type"),
    TLS_PATH("server.trustStore.location", server_trust_store.file),
    TLS_SECRET("server.trustStore.password", server_trust_store.password),
    TLS_PATH("server.trustStore.passwordPath",
             server_trust_store.password_file),
    TLS_IGNORED("server.trustStore.type"),
    TLS_TEXT("protocol", protocol),
    TLS_TEXT("enabledProtocols", protocols),
    TLS_TEXT("ciphersuites", ciphers),
    TLS_REFUSED("context.supplier.class", CONFIG_TEXT, NULL,
                "Java classes cannot be loaded"),
    TLS("hostnameVerification", check_server_name, .type = CONFIG_BOOL),
    TLS("clientHostnameVerification", check_client_name, .type = CONFIG_BOOL),
    TLS_REFUSED(
        "allowReverseDnsLookup", CONFIG_BOOL, "false",
        "reverse DNS lookups can be spoofed by whoever controls the address"),
    TLS("crl", check_revoked, .type = CONFIG_BOOL),
    TLS_PATH("crlFile", revoked_file),
    TLS_REFUSED("ocsp", CONFIG_BOOL, "false",
                "use crlFile to check for revoked certificates"),
    TLS("clientAuth", client_auth, .type = CONFIG_CHOICE,
        .choices = client_auths),
    TLS("handshakeDetectionTimeoutMillis", handshake_timeout_ms,
        .type = CONFIG_INT, .min = 1, .max = 3600000, .scale = 1),
    TLS_IGNORED("sslProvider"),
    {.name = "ssl.x509.clientCertIdType",
     .type = CONFIG_CHOICE,
     FIELD(client_ids.by_san),
     .choices = id_types},
    RANGE("ssl.x509.clientCertIdSanMatchType", CONFIG_INT, client_ids.san_type,
          0, 8, 1),
    WORKS("ssl.x509.clientCertIdSanMatchRegex", CONFIG_TEXT, client_ids.match),
    WORKS("ssl.x509.clientCertIdSanExtractRegex", CONFIG_TEXT,
          client_ids.extract),
    RANGE("ssl.x509.clientCertIdSanExtractMatcherGroupIndex", CONFIG_INT,
          client_ids.group, 0, 9, 1),
    IGNORED("fips-mode", CONFIG_BOOL),
    WORKS("quorumSecretFile", CONFIG_PATH, quorum_secret_file),
    WORKS("quorumSecretRequired", CONFIG_BOOL, quorum_secret_required),
    REFUSED_AUTH("quorum.auth.enableSasl", CONFIG_BOOL, "false"),
    REFUSED_AUTH("quorum.auth.serverRequireSasl", CONFIG_BOOL, "false"),
    REFUSED_AUTH("quorum.auth.learnerRequireSasl", CONFIG_BOOL, "false"),
    REFUSED_AUTH("quorum.auth.kerberos.servicePrincipal", CONFIG_TEXT, NULL),
    REFUSED_AUTH("quorum.auth.learner.saslLoginContext", CONFIG_TEXT, NULL),
    REFUSED_AUTH("quorum.auth.server.saslLoginContext", CONFIG_TEXT, NULL),
    IGNORED("quorum.cnxn.threads.size", CONFIG_INT),

    /* The HTTP admin server. */
    WORKS("admin.enableServer", CONFIG_BOOL, admin.enabled),
    WORKS("admin.serverAddress", CONFIG_HOST, admin.address),
    RANGE("admin.serverPort", CONFIG_INT, admin.port, 0, 65535, 1),
    RANGE("admin.idleTimeout", CONFIG_INT, admin.idle_ms, 1, I32, 1),
    WORKS("admin.commandURL", CONFIG_TEXT, admin.url),
    WORKS("admin.portUnification", CONFIG_BOOL, admin.unified),
    WORKS("admin.forceHttps", CONFIG_BOOL, admin.https_only),
    WORKS("admin.needClientAuth", CONFIG_BOOL, admin.client_auth),
    WORKS("admin.serverNames", CONFIG_TEXT, admin.names),
    WORKS("admin.unrestrictedApi", CONFIG_BOOL, admin.api_unrestricted),
    WORKS("admin.commandsRequireAuth", CONFIG_BOOL, admin.commands_need_auth),
    IGNORED("admin.httpVersion", CONFIG_INT),
    NOT_YET("admin.rateLimiterIntervalInMS", CONFIG_INT, NULL),
    NOT_YET("admin.snapshot.enabled", CONFIG_BOOL, "false"),
    NOT_YET("admin.restore.enabled", CONFIG_BOOL, "false"),

    /* Keys that exist only in Corral. */
    SECRET("administrators", CONFIG_IDS, administrators),
    RANGE("leaderHeartbeatMs", CONFIG_INT, leader_heartbeat_ms, 20, 60000, 1),
    RANGE("leaderTimeoutMs", CONFIG_INT, leader_timeout_ms, 100, 3600000, 1),
    RANGE("peerProtocolVersion", CONFIG_INT, peer_version_max, 1, 7, 1),
    RANGE("epochCounterMax", CONFIG_INT, counter_max, 1000, I32, 1),
    {.name = "linearizableReads",
     .type = CONFIG_CHOICE,
     FIELD(linearizable_reads),
     .choices = read_kinds},
    {.name = "sessionPasswords",
     .type = CONFIG_CHOICE,
     FIELD(zookeeper_passwords),
     .choices = passwords},
    WORKS("keeperFeatures", CONFIG_FEATURES, keeper_features_disabled),
    RANGE("replySizeMax", CONFIG_SIZE, reply_size_max, 4096, 67108864, 1),
    RANGE("diskReserve", CONFIG_SIZE, disk_reserve, 0, INT64_C(1) << 40, 1),
    RANGE("readsHeldMax", CONFIG_INT, reads_held_max, 1, 65536, 1),
    RANGE("ephemeralsMax", CONFIG_INT, ephemerals_max, 1, 100000, 1),
    RANGE("childrenMax", CONFIG_INT, children_max, 0, I32, 1),
    RANGE("childrenBytesMax", CONFIG_SIZE, children_bytes_max, 0, I32, 1),
    RANGE("outputMark", CONFIG_SIZE, output_mark, 4096, 67108864, 1),
    RANGE("outputMax", CONFIG_SIZE, output_max, 65536, 1073741824, 1),
    RANGE("clientMemoryMax", CONFIG_SIZE, client_memory_max, 0,
          INT64_C(1) << 40, 1),
    RANGE("httpMemoryMax", CONFIG_SIZE, http_memory_max, 0, INT64_C(1) << 40,
          1),
    RANGE("clientThreads", CONFIG_INT, client_threads, 0, 64, 1),
    RANGE("proposalsInflightMax", CONFIG_INT, proposals_inflight_max, 1, 65536,
          1),
    RANGE("historyBytes", CONFIG_SIZE, history_bytes, 0, INT64_C(1) << 44, 1),
    RANGE("historyDays", CONFIG_INT, history_days, 0, 36500, 1),
    WORKS("historyIndexInAdvance", CONFIG_BOOL, history_index_in_advance),
    WORKS("archiveDir", CONFIG_PATH, archive_dir),
    RANGE("archiveSeconds", CONFIG_INT, archive_seconds, 1, 86400, 1),
    RANGE("archiveRetainDays", CONFIG_INT, archive_retain_days, 0, 36500, 1),
    RANGE("checkpointRecords", CONFIG_INT, checkpoint_records, 1, 100000, 1),
    RANGE("checkpointBytes", CONFIG_SIZE, checkpoint_bytes, 4096, 16777216, 1),
    RANGE("checkpointMs", CONFIG_INT, checkpoint_ms, 20, 60000, 1),
    RANGE("slowRequestMs", CONFIG_INT, slow_request_ms, 0, 3600000, 1),
    {.name = "logLevel",
     .type = CONFIG_CHOICE,
     FIELD(log_level),
     .choices = log_levels},
    WORKS("logFile", CONFIG_PATH, log_file),
    WORKS("audit.file", CONFIG_PATH, audit_file),
};

#define KEYS_COUNT ARRAY_SIZE(keys)

/* Aliases for keys whose name in ZooKeeper's manual differs from the name in
 * its code. */
static const struct {
    const char *manual, *code;
} manual_names[] = {
    {"observer.syncEnabled", "syncEnabled"},
    {"connectionMaxTokens", "connection_throttle_tokens"},
    {"connectionTokenFillTime", "connection_throttle_fill_time"},
    {"connectionTokenFillCount", "connection_throttle_fill_count"},
    {"connectionFreezeTime", "connection_throttle_freeze_time"},
    {"connectionDropIncrease", "connection_throttle_drop_increase"},
    {"connectionDropDecrease", "connection_throttle_drop_decrease"},
    {"connectionDecreaseRatio", "connection_throttle_decrease_ratio"},
    {"requestThrottleLimit", "request_throttle_max_requests"},
    {"requestThrottleStallTime", "request_throttle_stall_time"},
    {"requestThrottleDropStale", "request_throttle_drop_stale"},
    {"requestStaleLatencyCheck", "request_stale_latency_check"},
    {"requestStaleConnectionCheck", "request_stale_connection_check"},
    {"throttledOpWaitTime", "throttled_op_wait_time"},
    {"advancedFlowControlEnabled", "netty.advancedFlowControl.enabled"},
    {"outstandingHandshake.limit", "netty.server.outstandingHandshake.limit"},
    {"maxConcurrentSnapSyncs", "leader.maxConcurrentSnapSyncs"},
    {"maxConcurrentDiffSyncs", "leader.maxConcurrentDiffSyncs"},
    {"maxTimeToWaitForEpoch", "leader.maxTimeToWaitForEpoch"},
    {"enforce.auth.scheme", "enforce.auth.schemes"},
    {"authProvider", "authProvider.X"},
};

const struct config_key *config_keys(size_t *count)
{
    *count = KEYS_COUNT;
    return keys;
}

/* Returns true if name is a pattern that ends in ".*", ".X" or ".N". */
static bool is_key_pattern(const char *name)
{
    size_t len = strlen(name);

    return len > 2 && name[len - 2] == '.' &&
           (name[len - 1] == '*' || name[len - 1] == 'X' ||
            name[len - 1] == 'N');
}

static bool is_all_digits(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (!isdigit((unsigned char)*c)) {
            return false;
        }
    }
    return *text != '\0';
}

static bool matches_key_pattern(const char *family, const char *name)
{
    /* length of the prefix, including the dot */
    size_t stem = strlen(family) - 1;

    if (strncmp(family, name, stem) != 0 || name[stem] == '\0') {
        return false;
    }
    return family[stem] != 'N' || is_all_digits(name + stem);
}

const struct config_key *config_key_find(const char *name)
{
    const struct config_key *found = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(manual_names); i++) {
        if (strcmp(manual_names[i].manual, name) == 0) {
            name = manual_names[i].code;
            break;
        }
    }
    for (size_t i = 0; i < KEYS_COUNT; i++) {
        if (is_key_pattern(keys[i].name)) {
            /* If several patterns match, choose the longest. */
            if (matches_key_pattern(keys[i].name, name) &&
                (found == NULL || strlen(keys[i].name) > strlen(found->name))) {
                found = &keys[i];
            }
        } else if (strcmp(keys[i].name, name) == 0) {
            return &keys[i];
        }
    }
    return found;
}

bool config_has_key(const char *name)
{
    return config_key_find(name) != NULL;
}

/* Returns true if the two names are equal when case and punctuation are
 * ignored. */
static bool names_match_loosely(const char *name, const char *letters)
{
    do {
        name += strcspn(name, ALPHANUMERIC);
        letters += strcspn(letters, ALPHANUMERIC);
        if (tolower((unsigned char)*name) != tolower((unsigned char)*letters)) {
            return false;
        }
        letters++;
    } while (*name++ != '\0');
    return true;
}

const char *config_key_find_loosely(const char *letters)
{
    for (size_t i = 0; i < KEYS_COUNT; i++) {
        if (!is_key_pattern(keys[i].name) &&
            names_match_loosely(keys[i].name, letters)) {
            return keys[i].name;
        }
    }
    return NULL;
}
