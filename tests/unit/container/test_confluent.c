/* Tests the environment variables of Confluent's image. */
#include <criterion/criterion.h>

#include "rig.h"

#define PORT ((const char *const[]){"ZOOKEEPER_CLIENT_PORT=2181", NULL})

Test(container_confluent, defaults_produce_the_expected_config)
{
    rig_expect_all(PORT, "dataDir=/var/lib/zookeeper/data\n"
                         "dataLogDir=/var/lib/zookeeper/log\n"
                         "clientPort=2181\nadmin.serverAddress=0.0.0.0\n"
                         "myid=none\n");
}

Test(container_confluent, each_variable_is_translated_or_reported)
{
    static const struct rig_row rows[] = {
        {"ZOOKEEPER_SERVER_ID=3", "myid=3"},
        {"ZOOKEEPER_TICK_TIME=2000", "tickTime=2000"},
        {"ZOOKEEPER_INIT_LIMIT=5", "initLimit=5"},
        {"ZOOKEEPER_SYNC_LIMIT=2", "syncLimit=2"},
        {"ZOOKEEPER_GLOBAL_OUTSTANDING_LIMIT=9", "globalOutstandingLimit=9"},
        {"ZOOKEEPER_PRE_ALLOC_SIZE=1024", "preAllocSize=1024"},
        {"ZOOKEEPER_SNAP_COUNT=9", "snapCount=9"},
        {"ZOOKEEPER_MAX_CLIENT_CNXNS=0", "maxClientCnxns=0"},
        {"ZOOKEEPER_CLIENT_PORT_ADDRESS=::1", "clientPortAddress=::1"},
        {"ZOOKEEPER_MIN_SESSION_TIMEOUT=9000", "minSessionTimeout=9000"},
        {"ZOOKEEPER_MAX_SESSION_TIMEOUT=90000", "maxSessionTimeout=90000"},
        {"ZOOKEEPER_FSYNC_WARNING_THRESHOLDMS=9", "fsync.warningthresholdms=9"},
        {"ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT=3",
         "autopurge.snapRetainCount=3"},
        {"ZOOKEEPER_AUTOPURGE_PURGE_INTERVAL=24", "autopurge.purgeInterval=24"},
        {"ZOOKEEPER_LEADER_SERVES=yes", "leaderServes=yes"},
        {"ZOOKEEPER_JUTE_MAX_BUFFER=4194304", "jute.maxbuffer=4194304"},
        {"ZOOKEEPER_QUORUM_LISTEN_ON_ALL_IPS=true",
         "quorumListenOnAllIPs=true"},
        {"ZOOKEEPER_4LW_COMMANDS_WHITELIST=ruok,srvr",
         "4lw.commands.whitelist=ruok,srvr"},
        {"ZOOKEEPER_ADMIN_ENABLE_SERVER=false", "admin.enableServer=false"},
        {"ZOOKEEPER_ADMIN_SERVER_PORT=8081", "admin.serverPort=8081"},
        {"ZOOKEEPER_AUTH_PROVIDER_SASL=org.apache.zookeeper.server.auth."
         "SASLAuthenticationProvider",
         "authProvider.sasl=org.apache.zookeeper.server.auth."
         "SASLAuthenticationProvider"},
        {"ZOOKEEPER_LOG4J_ROOT_LOGLEVEL=WARN", "logLevel=warn"},
        {"KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=*",
         "4lw.commands.whitelist=*"},
        {"KAFKA_HEAP_OPTS=-Xmx1g", "N KAFKA_HEAP_OPTS: ignoring Java options "
                                   "that do not apply to Corral: -Xmx1g"},
        {"ZOOKEEPER_TRACE_FILE=/t",
         "N ignoring unsupported environment variables: ZOOKEEPER_TRACE_FILE"},
    };

    RIG_EXPECT(PORT, rows);
}

Test(container_confluent, tls_variables_are_translated_to_ssl_settings)
{
    static const struct rig_row rows[] = {
        {"ZOOKEEPER_SECURE_CLIENT_PORT=2182", "secureClientPort=2182"},
        {"ZOOKEEPER_SSL_KEYSTORE_PASSWORD=p", "ssl.keyStore.password=p"},
        {"ZOOKEEPER_SSL_CLIENT_AUTH=want", "ssl.clientAuth=want"},
        {"ZOOKEEPER_SSL_CIPHER_SUITES=TLS_AES_256_GCM_SHA384",
         "ssl.ciphersuites=TLS_AES_256_GCM_SHA384"},
        {"ZOOKEEPER_SSL_QUORUM_KEYSTORE_LOCATION=/q",
         "ssl.quorum.keyStore.location=/q"},
        {"ZOOKEEPER_SSL_OCPS=false", "ssl.ocsp=false"},
    };

    RIG_EXPECT(
        ((const char *const[]){"ZOOKEEPER_SECURE_CLIENT_PORT=2182",
                               "ZOOKEEPER_SSL_KEYSTORE_LOCATION=/k",
                               "ZOOKEEPER_SSL_TRUSTSTORE_LOCATION=/t", NULL}),
        rows);
}

Test(container_confluent, server_list_is_numbered_and_requires_a_server_id)
{
    static const struct rig_row rows[] = {
        {"ZOOKEEPER_SERVER_ID=2",
         "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n"
         "initLimit=10\nsyncLimit=5\nmyid=2"},
        {"ZOOKEEPER_TICK_TIME=2000",
         "E ZOOKEEPER_SERVERS requires ZOOKEEPER_SERVER_ID (this server's "
         "position in the list, starting at 1)"},
    };

    RIG_EXPECT(
        ((const char *const[]){
            "ZOOKEEPER_CLIENT_PORT=2181",
            "ZOOKEEPER_SERVERS=a:2888:3888; b:2888:3888;c:2888:3888;", NULL}),
        rows);
}
