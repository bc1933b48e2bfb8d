/* Tests the environment variables of Bitnami's image. */
#include <criterion/criterion.h>

#include "rig.h"

#define OPEN ((const char *const[]){"ALLOW_ANONYMOUS_LOGIN=yes", NULL})

Test(container_bitnami, defaults_produce_the_expected_config)
{
    rig_expect_all(OPEN, "dataDir=/bitnami/zookeeper/data\n"
                         "admin.serverAddress=127.0.0.1\nclientPort=2181\n"
                         "tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
                         "maxClientCnxns=60\nmaxSessionTimeout=40000\n"
                         "4lw.commands.whitelist=srvr, mntr\n"
                         "admin.enableServer=true\n"
                         "myid=1\n");
}

Test(container_bitnami, variables_of_the_image_itself_have_no_effect)
{
    struct buf without = {0};

    rig_read(OPEN, &without);
    rig_expect_all((const char *const[]){"ALLOW_ANONYMOUS_LOGIN=yes",
                                         "ZOO_CONF_DIR=/conf",
                                         "ZOO_LOG_DIR=/logs", NULL},
                   buf_text(&without));
    buf_deinit(&without);
}

Test(container_bitnami, each_variable_is_translated_or_reported)
{
    static const struct rig_row rows[] = {
        {"ZOO_SERVER_ID=3", "myid=3"},
        {"ZOO_DATA_LOG_DIR=/l", "dataLogDir=/l"},
        {"ZOO_PORT_NUMBER=2182", "clientPort=2182"},
        {"ZOO_TICK_TIME=3000", "tickTime=3000"},
        {"ZOO_INIT_LIMIT=7", "initLimit=7"},
        {"ZOO_SYNC_LIMIT=7", "syncLimit=7"},
        {"ZOO_MAX_CNXNS=9", "maxCnxns=9"},
        {"ZOO_MAX_CLIENT_CNXNS=9", "maxClientCnxns=9"},
        {"ZOO_MAX_SESSION_TIMEOUT=90000", "maxSessionTimeout=90000"},
        {"ZOO_AUTOPURGE_INTERVAL=1", "autopurge.purgeInterval=1"},
        {"ZOO_AUTOPURGE_RETAIN_COUNT=5", "autopurge.snapRetainCount=5"},
        {"ZOO_PRE_ALLOC_SIZE=1024", "preAllocSize=1024"},
        {"ZOO_SNAPCOUNT=1000", "snapCount=1000"},
        {"ZOO_4LW_COMMANDS_WHITELIST=*", "4lw.commands.whitelist=*"},
        {"ZOO_LOG_LEVEL=ERROR", "logLevel=error"},
        {"ZOO_RECONFIG_ENABLED=yes", "reconfigEnabled=true"},
        {"ZOO_LISTEN_ALLIPS_ENABLED=1", "quorumListenOnAllIPs=true"},
        {"ZOO_PEER_TYPE=participant", "peerType=participant"},
        {"ZOO_ENABLE_ADMIN_SERVER=yes",
         "admin.enableServer=true\nadmin.serverAddress=0.0.0.0"},
        {"ZOO_ENABLE_ADMIN_SERVER=no", "admin.enableServer=false"},
        {"ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1", "admin.serverAddress=127.0.0.1"},
        {"ZOO_ADMIN_SERVER_PORT_NUMBER=8081", "admin.serverPort=8081"},
        {"ZOO_ENABLE_PROMETHEUS_METRICS=yes", "metricsProvider.httpPort=7000"},
        {"ZOO_CFG_jute_maxbuffer=4194304", "jute.maxbuffer=4194304"},
        {"ZOO_CFG_EXTRA=tickTime=1",
         "N ignoring unsupported environment variables: ZOO_CFG_EXTRA"},
        {"ZOO_HEAP_SIZE=1024",
         "N ignoring unsupported environment variables: ZOO_HEAP_SIZE"},
        {"ZOO_RECONFIG_ENABLED=off",
         "reconfigEnabled=false\nN ZOO_RECONFIG_ENABLED: the value \"off\" is "
         "not recognized; using no, as Bitnami's image does"},
        {"ZOO_ENABLE_AUTH=yse",
         "E ZOO_ENABLE_AUTH: invalid value \"yse\": expected yes or no"},
        {"ZOO_TLS_QUORUM_ENABLE=on",
         "E ZOO_TLS_QUORUM_ENABLE: invalid value \"on\": expected yes or no"},
        {"ZOO_PORT_NUMBER_FILE=/none",
         "E ZOO_PORT_NUMBER_FILE: /none: no such file"},
    };

    RIG_EXPECT(OPEN, rows);
}

Test(container_bitnami, zoo_servers_is_translated_to_server_lines)
{
    static const struct rig_row rows[] = {
        {"ZOO_SERVERS=a:2888:3888,0.0.0.0:2888:3888;c:2888:3888:observer",
         "server.1=a:2888:3888;2181\nserver.2=0.0.0.0:2888:3888;2181\n"
         "server.3=c:2888:3888:observer;2181"},
        {"ZOO_SERVERS=a:2888:3888::5 b:2888:3888:observer::7 c:2888:3888::9",
         "server.5=a:2888:3888;2181\nserver.7=b:2888:3888:observer;2181\n"
         "server.9=c:2888:3888;2181"},
        {"ZOO_SERVERS=a:2888:3888::1,b:2888:3888::1",
         "E ZOO_SERVERS: server.1 is specified more than once"},
        {"ZOO_SERVERS=a:2888:3888::5,b:2888:3888",
         "E ZOO_SERVERS: either all servers or none must have an ::ID suffix"},
    };

    RIG_EXPECT(OPEN, rows);
    rig_expect_all((const char *const[]){"ALLOW_ANONYMOUS_LOGIN=yes",
                                         "ZOO_SERVERS=zookeeper:2888:3888",
                                         NULL},
                   "dataDir=/bitnami/zookeeper/data\n"
                   "admin.serverAddress=127.0.0.1\nclientPort=2181\n"
                   "tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
                   "maxClientCnxns=60\nmaxSessionTimeout=40000\n"
                   "4lw.commands.whitelist=srvr, mntr\n"
                   "admin.enableServer=true\n"
                   "myid=1\n");
}

Test(container_bitnami, missing_authentication_is_always_reported)
{
    static const struct rig_row none[] = {
        {"ZOO_SERVER_ID=1",
         "N clients can connect without authentication (set "
         "ZOO_ENABLE_AUTH=yes to require it, or "
         "ALLOW_ANONYMOUS_LOGIN=yes to suppress this warning)"},
        {"ALLOW_ANONYMOUS_LOGIN=no",
         "E authentication is not enabled: set ZOO_ENABLE_AUTH=yes, or set "
         "ALLOW_ANONYMOUS_LOGIN=yes to allow unauthenticated clients"},
        {"ZOO_ENABLE_AUTH=yes", "E ZOO_ENABLE_AUTH requires ZOO_SERVER_USERS "
                                "and ZOO_SERVER_PASSWORDS"},
    };
    static const struct rig_row users[] = {
        {"ZOO_SERVER_PASSWORDS=x,a\"b",
         "sessionRequireClientSASLAuth=true\n"
         "java.security.auth.login.config=/conf/jaas.conf\n"
         "    user_bob=\"x\"\n    user_alice=\"a\\\"b\";"},
        {"ZOO_SERVER_PASSWORDS=x",
         "E ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS must have the same "
         "number of entries"},
    };
    static const struct rig_row one[] = {
        {"ZOO_SERVER_PASSWORDS=\"x\"", "    user_bob=\"\\\"x\\\"\";"},
        {"ZOO_CFG_sessionRequireClientSASLAuth=false",
         "sessionRequireClientSASLAuth=false"},
        {"ZOO_SERVER_PASSWORDS_FILE=/run/secret",
         "    user_bob=\"from-a-file\";"},
        {"ALLOW_ANONYMOUS_LOGIN=yes",
         "N ALLOW_ANONYMOUS_LOGIN is ignored because ZOO_ENABLE_AUTH is set; "
         "clients must authenticate"},
    };
    static const struct rig_row forgotten[] = {
        {"ZOO_SERVER_USERS=bob",
         "E authentication is not enabled: set ZOO_ENABLE_AUTH=yes, or set "
         "ALLOW_ANONYMOUS_LOGIN=yes to allow unauthenticated clients"},
    };

    RIG_EXPECT(((const char *const[]){NULL}), none);
    RIG_EXPECT(((const char *const[]){"ZOO_SERVER_ID=1", NULL}), forgotten);
    RIG_EXPECT(((const char *const[]){"ZOO_ENABLE_AUTH=yes",
                                      "ZOO_SERVER_USERS=bob,alice", NULL}),
               users);
    RIG_EXPECT(
        ((const char *const[]){"ZOO_ENABLE_AUTH=yes", "ZOO_SERVER_USERS=bob",
                               "ZOO_SERVER_PASSWORDS=y", NULL}),
        one);
}

/* The secret is the SHA-256 of "corral quorum secret\n" and the password. It
 * must be the same on all servers and in all releases. */
Test(container_bitnami, quorum_secret_is_derived_from_the_learner_password)
{
    static const struct rig_row rows[] = {
        {"ZOO_QUORUM_LEARNER_PASSWORD=p",
         "quorumSecretFile=/conf/quorum.secret"
         "\n154e273ca7c456f499f2dea679063c0cb8629e6b670054850ccdddb5ebc604e8"},
        {"ZOO_QUORUM_LEARNER_USER=u",
         "E ZOO_ENABLE_QUORUM_AUTH requires ZOO_QUORUM_LEARNER_PASSWORD"},
    };

    RIG_EXPECT(((const char *const[]){"ALLOW_ANONYMOUS_LOGIN=yes",
                                      "ZOO_ENABLE_QUORUM_AUTH=yes",
                                      "ZOO_QUORUM_SERVER_PASSWORDS=p", NULL}),
               rows);
}

Test(container_bitnami, quorum_secrets_do_not_depend_on_the_own_password)
{
    const char *environment[] = {"ALLOW_ANONYMOUS_LOGIN=yes",
                                 "ZOO_ENABLE_QUORUM_AUTH=yes",
                                 "ZOO_QUORUM_SERVER_PASSWORDS=a,b,c,d,e",
                                 "ZOO_QUORUM_LEARNER_PASSWORD=a", NULL};
    struct buf first = {0};

    rig_read(environment, &first);
    environment[3] = "ZOO_QUORUM_LEARNER_PASSWORD=e";
    rig_expect_all(environment, buf_text(&first));
    buf_deinit(&first);
}

Test(container_bitnami, tls_variables_are_translated_to_ssl_settings)
{
    static const struct rig_row clients[] = {
        {"ZOO_TLS_CLIENT_KEYSTORE_FILE=/k", "ssl.keyStore.location=/k\n"
                                            "secureClientPort=3181"},
        {"ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE=/run/secret",
         "ssl.keyStore.password=from-a-file"},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_FILE=/t", "ssl.trustStore.location=/t"},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD=p", "ssl.trustStore.password=p"},
        {"ZOO_TLS_CLIENT_KEYSTORE_TYPE=PEM", "ssl.keyStore.type=PEM"},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_TYPE=JKS", "ssl.trustStore.type=JKS"},
        {"ZOO_TLS_CLIENT_AUTH=want", "ssl.clientAuth=want"},
        {"ZOO_TLS_PORT_NUMBER=3182", "secureClientPort=3182"},
    };
    static const struct rig_row quorum[] = {
        {"ZOO_TLS_QUORUM_KEYSTORE_FILE=/k",
         "sslQuorum=true\nssl.quorum.keyStore.location=/k"},
        {"ZOO_TLS_QUORUM_KEYSTORE_PASSWORD=p",
         "ssl.quorum.keyStore.password=p"},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_FILE=/t",
         "ssl.quorum.trustStore.location=/t"},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_PASSWORD=p",
         "ssl.quorum.trustStore.password=p"},
        {"ZOO_TLS_QUORUM_KEYSTORE_TYPE=PEM", "ssl.quorum.keyStore.type=PEM"},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_TYPE=JKS",
         "ssl.quorum.trustStore.type=JKS"},
        {"ZOO_TLS_QUORUM_CLIENT_AUTH=need", "ssl.quorum.clientAuth=need"},
    };

    RIG_EXPECT(((const char *const[]){
                   "ALLOW_ANONYMOUS_LOGIN=yes", "ZOO_TLS_CLIENT_ENABLE=true",
                   "ZOO_TLS_CLIENT_KEYSTORE_FILE=/k",
                   "ZOO_TLS_CLIENT_TRUSTSTORE_FILE=/t", NULL}),
               clients);
    RIG_EXPECT(((const char *const[]){
                   "ALLOW_ANONYMOUS_LOGIN=yes", "ZOO_TLS_QUORUM_ENABLE=true",
                   "ZOO_TLS_QUORUM_KEYSTORE_FILE=/k",
                   "ZOO_TLS_QUORUM_TRUSTSTORE_FILE=/t", NULL}),
               quorum);
}
