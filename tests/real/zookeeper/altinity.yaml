# Has the command, settings, probes and mounts of the "advanced" manifests of
# Altinity's ClickHouse operator, which use ZooKeeper's official image. The test
# derives their "quick start" manifest from this one.
apiVersion: v1
kind: Service
metadata: {name: zookeeper}
spec:
  selector: {app: zookeeper}
  ports: [{name: client, port: 2181}, {name: prometheus, port: 7000}]
---
# Only ready pods have a name in DNS.
apiVersion: v1
kind: Service
metadata: {name: zookeepers}
spec:
  clusterIP: None
  selector: {app: zookeeper}
  ports: [{name: server, port: 2888}, {name: leader-election, port: 3888}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: zookeeper}
spec:
  replicas: 3
  serviceName: zookeepers
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: zookeeper}}
  template:
    metadata: {labels: {app: zookeeper}}
    spec:
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      containers:
        - name: zookeeper
          image: zookeeper:stand-in
          imagePullPolicy: IfNotPresent
          env: [{name: MORE_SETTINGS, value: zookeeper.skipACL=true}]
          command:
            - bash
            - -xec
            - |
              name=$(hostname -s) domain=$(hostname -d)
              data=/var/lib/zookeeper/data log=/var/lib/zookeeper/datalog
              printf '%s\n' clientPort=2181 dataDir=$data dataLogDir=$log \
                tickTime=2000 initLimit=300 syncLimit=10 maxClientCnxns=2000 \
                maxTimeToWaitForEpoch=2000 maxSessionTimeout=60000000 \
                autopurge.snapRetainCount=10 autopurge.purgeInterval=1 \
                preAllocSize=131072 snapCount=3000000 leaderServes=yes \
                standaloneEnabled=false '4lw.commands.whitelist=*' \
                metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider \
                metricsProvider.httpPort=7000 group.1=1:2:3 $MORE_SETTINGS \
                server.{1=zookeeper-0,2=zookeeper-1,3=zookeeper-2}.$domain:2888:3888 \
                >/conf/zoo.cfg
              echo zookeeper.root.logger=CONSOLE >/conf/log4j.properties
              echo 'JVMFLAGS="-Xms128M -Xmx1G -XX:ActiveProcessorCount=8' \
                '-XX:+AlwaysPreTouch -Djute.maxbuffer=8388608' \
                '-XX:MaxGCPauseMillis=50"' >/conf/java.env
              mkdir -pv $data $log
              echo $((${name##*-} + 1)) >$data/myid
              chown -Rv "$(whoami)" $data $log "$ZOO_LOG_DIR" "$ZOO_CONF_DIR"
              exec zkServer.sh start-foreground
          readinessProbe: &probe
            exec:
              command: [bash, -c, '[[ $(echo ruok | nc 127.0.0.1 2181) == imok ]]']
            initialDelaySeconds: 10
            timeoutSeconds: 5
          livenessProbe: *probe
          volumeMounts: [{name: data, mountPath: /var/lib/zookeeper}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 8Gi}}
