#!/bin/bash
# Stands in for the entrypoint of Bitnami's image. Turns the variables that
# bitnami.yaml sets into ZooKeeper's files, and runs the given command.
set -eu
export ZOOCFGDIR=/opt/bitnami/zookeeper/conf
export ZOO_LOG_DIR=/opt/bitnami/zookeeper/logs
data=/bitnami/zookeeper/data
mkdir -p $data
[ -e $data/myid ] || echo "$ZOO_SERVER_ID" >$data/myid

cat >$ZOOCFGDIR/zoo.cfg <<END
dataDir=$data
clientPort=$ZOO_PORT_NUMBER
tickTime=$ZOO_TICK_TIME
initLimit=$ZOO_INIT_LIMIT
syncLimit=$ZOO_SYNC_LIMIT
preAllocSize=$ZOO_PRE_ALLOC_SIZE
snapCount=$ZOO_SNAPCOUNT
maxClientCnxns=$ZOO_MAX_CLIENT_CNXNS
maxSessionTimeout=$ZOO_MAX_SESSION_TIMEOUT
autopurge.purgeInterval=$ZOO_AUTOPURGE_INTERVAL
autopurge.snapRetainCount=$ZOO_AUTOPURGE_RETAIN_COUNT
4lw.commands.whitelist=$ZOO_4LW_COMMANDS_WHITELIST
admin.serverPort=$ZOO_ADMIN_SERVER_PORT_NUMBER
END
for server in $ZOO_SERVERS; do
    echo "server.${server##*::}=${server%::*};$ZOO_PORT_NUMBER"
done >>$ZOOCFGDIR/zoo.cfg
export JVMFLAGS="-Xmx${ZOO_HEAP_SIZE}m -Dzookeeper.electionPortBindRetry=0"

# The tests enable both kinds of authentication together, with one user each.
if [ "$ZOO_ENABLE_AUTH" = yes ]; then
    cat >>$ZOOCFGDIR/zoo.cfg <<END
authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
fips-mode=false
quorum.auth.enableSasl=true
quorum.auth.learnerRequireSasl=true
quorum.auth.serverRequireSasl=true
END
    module='org.apache.zookeeper.server.auth.DigestLoginModule required'
    cat >$ZOOCFGDIR/zoo_jaas.conf <<END
Server { $module user_$ZOO_SERVER_USERS="$ZOO_SERVER_PASSWORDS"; };
QuorumServer { $module
    user_$ZOO_QUORUM_SERVER_USERS="$ZOO_QUORUM_SERVER_PASSWORDS"; };
QuorumLearner { $module username="$ZOO_QUORUM_LEARNER_USER"
    password="$ZOO_QUORUM_LEARNER_PASSWORD"; };
END
    JVMFLAGS+=" -Djava.security.auth.login.config=$ZOOCFGDIR/zoo_jaas.conf"
fi
exec "$@"
