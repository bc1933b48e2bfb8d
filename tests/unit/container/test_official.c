/* Tests the environment variables of the official image. */
#include <criterion/criterion.h>

#include "rig.h"
#include "tools/container/settings.h"

#define NONE ((const char *const[]){NULL})

Test(container_official, defaults_produce_the_expected_config)
{
    rig_expect_all((const char *const[]){"PATH=/bin", "HOME=/", NULL},
                   "dataDir=/data\ndataLogDir=/datalog\ntickTime=2000\n"
                   "initLimit=5\nsyncLimit=2\nmaxClientCnxns=60\n"
                   "standaloneEnabled=true\nadmin.enableServer=true\n"
                   "clientPort=2181\nadmin.serverAddress=0.0.0.0\nmyid=1\n");
}

Test(container_official, each_variable_is_translated_or_reported)
{
    static const struct rig_row rows[] = {
        {"ZOO_MY_ID=3", "myid=3"},
        {"ZOO_PORT=2182", "clientPort=2182"},
        {"ZOO_DATA_DIR=/d", "dataDir=/d"},
        {"ZOO_DATA_LOG_DIR=/l", "dataLogDir=/l"},
        {"ZOO_TICK_TIME=3000", "tickTime=3000"},
        {"ZOO_TICK_TIME=", "tickTime=2000"},
        {"ZOO_TICK_TIME= 3000\n", "tickTime=3000"},
        {"ZOO_TICK_TIME=\"3000\"\r", "tickTime=3000"},
        {"ZOO_TICK_TIME='3000'", "tickTime=3000"},
        {"ZOO_TICK_TIME=3000\nx=y",
         "E ZOO_TICK_TIME must not contain a line break"},
        {"ZOO_PORT=2182\nx=y",
         "E the setting clientPort must not contain a line break"},
        {"ZOO_INIT_LIMIT=7", "initLimit=7"},
        {"ZOO_SYNC_LIMIT=7", "syncLimit=7"},
        {"ZOO_MAX_CLIENT_CNXNS=0", "maxClientCnxns=0"},
        {"ZOO_AUTOPURGE_PURGEINTERVAL=1", "autopurge.purgeInterval=1"},
        {"ZOO_AUTOPURGE_SNAPRETAINCOUNT=5", "autopurge.snapRetainCount=5"},
        {"ZOO_ADMINSERVER_ENABLED=false", "admin.enableServer=false"},
        {"ZOO_4LW_COMMANDS_WHITELIST=srvr, mntr",
         "4lw.commands.whitelist=srvr, mntr"},
        {"ZOO_LOG4J_PROP=WARN,CONSOLE", "logLevel=warn"},
        {"ZOO_LOG4J_PROP=LOUD",
         "N ZOO_LOG4J_PROP: ignoring the log level \"LOUD\": "
         "expected ERROR, WARN, INFO or DEBUG"},
        {"ZOO_STANDALONE_ENABLED=no",
         "standaloneEnabled=false\nserver.1=localhost:2888:3888"},
        {"ZOO_STANDALONE_ENABLED=flase", "E ZOO_STANDALONE_ENABLED: invalid "
                                         "value \"flase\": expected yes or no"},
        {"ZOO_STANDALONE_ENABLED=false",
         "standaloneEnabled=false\nserver.1=localhost:2888:3888\n"
         "clientPort=2181"},
        {"ZOO_CFG_EXTRA=tickTime=9 4lw.commands.whitelist=srvr, mntr "
         "admin.serverAddress=127.0.0.1",
         "tickTime=9\n4lw.commands.whitelist=srvr, mntr\n"
         "admin.serverAddress=127.0.0.1"},
        {"ZOO_CFG_EXTRA=# more time\ntickTime=9\n#for monitoring\n"
         "# all of them\nadmin.serverPort=81",
         "tickTime=9\nadmin.serverPort=81"},
        {"ZOO_CFG_EXTRA=quorumListenOnAllIPs",
         "E ZOO_CFG_EXTRA: invalid entry \"quorumListenOnAllIPs\": expected "
         "KEY=VALUE"},
        {"JVMFLAGS=-Xmx1g -Dzookeeper.snapCount=5 -Djute.maxbuffer=4194304 "
         "-Dsome.password=secret",
         "snapCount=5\njute.maxbuffer=4194304\n"
         "N JVMFLAGS: ignoring Java options that do not apply to Corral: "
         "-Xmx1g, -Dsome.password"},
        {"JVMFLAGS=-Djava.security.auth.login.config=/conf/jaas.conf",
         "java.security.auth.login.config=/conf/jaas.conf"},
        {"SERVER_JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=*",
         "4lw.commands.whitelist=*"},
        {"ZK_SERVER_HEAP=1000",
         "N ignoring unsupported environment variables: ZK_SERVER_HEAP"},
        {"ZOO_TICKTIME=3000",
         "N ignoring unsupported environment variables: ZOO_TICKTIME"},
    };

    RIG_EXPECT(NONE, rows);
}

Test(container_official, zoo_servers_is_translated_to_server_lines)
{
    rig_expect_all(
        (const char *const[]){
            "ZOO_MY_ID=2",
            "ZOO_SERVERS=server.1=zoo1:2888:3888;2181 "
            "server.2=zoo2:2888:3888;2181\n server.3=zoo3:2888:3888;2181\n",
            NULL},
        "dataDir=/data\ndataLogDir=/datalog\ntickTime=2000\n"
        "initLimit=5\nsyncLimit=2\nmaxClientCnxns=60\n"
        "standaloneEnabled=true\nadmin.enableServer=true\n"
        "server.1=zoo1:2888:3888;2181\nserver.2=zoo2:2888:3888;2181\n"
        "server.3=zoo3:2888:3888;2181\nadmin.serverAddress=0.0.0.0\nmyid=2\n");
}

Test(container_official, zoo_servers_accepts_the_3_4_format_and_reports_errors)
{
    static const struct rig_row rows[] = {
        {"ZOO_SERVERS=server.1=a:2888:3888 server.2=b:2888:3888 "
         "server.3=c:2888:3888",
         "server.3=c:2888:3888\nclientPort=2181"},
        {"ZOO_SERVERS=server.1=a:2888:3888;2181,server.2=b:2888:3888;2181",
         "server.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181"},
        {"ZOO_SERVERS=server.1=a:2888:3888 server.1=b:2888:3888",
         "E ZOO_SERVERS: server.1 is specified more than once"},
        {"ZOO_SERVERS=zoo1:2888:3888",
         "E ZOO_SERVERS: invalid entry \"zoo1:2888:3888\": expected KEY=VALUE"},
    };

    RIG_EXPECT(NONE, rows);
}

Test(container_official, kubernetes_service_variables_are_ignored)
{
    rig_expect_all(
        (const char *const[]){"ZOOKEEPER_CLIENT_PORT=tcp://10.0.0.1:2181",
                              "ZOOKEEPER_CLIENT_PORT_2181_TCP_ADDR=10.0.0.1",
                              "ZOOKEEPER_CLIENT_SERVICE_HOST=10.0.0.1",
                              "ZOOKEEPER_CLIENT_SERVICE_PORT_CLIENT=2181",
                              "KAFKA_PORT=tcp://10.0.0.2:9092", NULL},
        "dataDir=/data\ndataLogDir=/datalog\ntickTime=2000\n"
        "initLimit=5\nsyncLimit=2\nmaxClientCnxns=60\n"
        "standaloneEnabled=true\nadmin.enableServer=true\n"
        "clientPort=2181\nadmin.serverAddress=0.0.0.0\nmyid=1\n");
}

Test(container_official, variables_of_other_images_are_ignored)
{
    static const struct rig_row rows[] = {
        {"ALLOW_ANONYMOUS_LOGIN=yes", "dataDir=/data\nmyid=2"},
        {"ZOOKEEPER_CLIENT_PORT=2182", "clientPort=2181\nmyid=2"},
    };

    RIG_EXPECT(((const char *const[]){"ZOO_MY_ID=2", NULL}), rows);
}

Test(container_official, conflicting_server_ids_are_rejected)
{
    static const struct rig_row rows[] = {
        {"ZOO_SERVER_ID=2", "E conflicting server IDs: 2 and 1 (from "
                            "ZOO_MY_ID); remove one of the variables"},
    };

    RIG_EXPECT(((const char *const[]){"ZOO_MY_ID=1", NULL}), rows);
}

/* corrald writes these lines to the file after a membership change. */
Test(container_official, dynamic_config_file_overrides_zoo_servers)
{
    static char *environment[] = {"ZOO_SERVERS=server.1=0.0.0.0:2888:3888;2181 "
                                  "server.2=b:2888:3888;2181",
                                  "ZOO_TICK_TIME=3000", NULL};
    const struct settings_input input = {.environment = environment};
    struct settings settings;
    struct buf out = {0};

    settings_read(&settings, &input);
    settings_print(
        &settings, "/conf",
        SLICE_LITERAL("# x\ntickTime=2000\n"
                      "quorumListenOnAllIPs=true\n"
                      "dynamicConfigFile=/conf/zoo.cfg.dynamic.1f\n"),
        &out);
    cr_expect_str_eq(buf_text(&out),
                     "dynamicConfigFile=/conf/zoo.cfg.dynamic.1f\n"
                     "quorumListenOnAllIPs=true\ndataDir=/data\n"
                     "dataLogDir=/datalog\ntickTime=3000\ninitLimit=5\n"
                     "syncLimit=2\nmaxClientCnxns=60\nstandaloneEnabled=true\n"
                     "admin.enableServer=true\nadmin.serverAddress=0.0.0.0\n");
    buf_deinit(&out);
    settings_deinit(&settings);
}

Test(container_official, members_mark_changes_with_the_servers)
{
    static char *original[] = {"ZOO_SERVERS=server.1=a:2888:3888;2181", NULL};
    static char *copy[] = {"ZOO_SERVERS=server.1=b:2888:3888;2181", NULL};
    struct settings settings;
    struct buf before = {0}, out = {0};

    settings_read(&settings, &(struct settings_input){.environment = original});
    cr_expect_not(settings_print_members_mark(&settings, SLICE_LITERAL("# x\n"),
                                              &before));
    cr_expect(settings_print_members_mark(&settings, buf_bytes(&before), &out));
    settings_deinit(&settings);
    settings_read(&settings, &(struct settings_input){.environment = copy});
    cr_expect_not(
        settings_print_members_mark(&settings, buf_bytes(&before), &out));
    settings_deinit(&settings);
    buf_deinit(&before);
    buf_deinit(&out);
}
