# shellcheck shell=bash
# Sets the variables that ZooKeeper's zkServer.sh and zkCli.sh expect.
# shellcheck disable=SC2034 # Those scripts use the variables.
JAVA=/opt/zookeeper/jre/bin/java
CLASSPATH='/opt/zookeeper/lib/*'
ZOOCFGDIR=${ZOOCFGDIR:-/opt/zookeeper/conf}
ZOOCFG=$ZOOCFGDIR/zoo.cfg
ZOO_LOG_DIR=${ZOO_LOG_DIR:-/opt/zookeeper/logs}
JMXDISABLE=true
# shellcheck source=/dev/null
[ ! -f "$ZOOCFGDIR/java.env" ] || . "$ZOOCFGDIR/java.env"
# Several JVMs start at once, on a machine that may have few cores.
JVMFLAGS="$JVMFLAGS -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
