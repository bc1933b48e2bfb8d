# Has the command, variables, probes and mounts that Bitnami's chart gives to
# three replicas of ZooKeeper 3.9. The test replaces NAMESPACE.
apiVersion: v1
kind: Service
metadata: {name: zookeeper}
spec:
  selector: {app: zookeeper}
  ports: [{name: tcp-client, port: 2181}]
---
apiVersion: v1
kind: Service
metadata: {name: zookeeper-headless}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zookeeper}
  ports: [{name: tcp-client, port: 2181}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: zookeeper-scripts}
data:
  setup.sh: |
    #!/bin/bash
    name=$(hostname -s) myid=/bitnami/zookeeper/data/myid
    export ZOO_SERVER_ID=$((${name##*-} + 1))
    [[ ! -f $myid ]] || ZOO_SERVER_ID=$(cat $myid)
    exec /entrypoint.sh /run.sh
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: zookeeper}
spec:
  replicas: 3
  serviceName: zookeeper-headless
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate, rollingUpdate: {}}
  selector: {matchLabels: {app: zookeeper}}
  template:
    metadata: {labels: {app: zookeeper}}
    spec:
      automountServiceAccountToken: false
      securityContext: {fsGroup: 1001, fsGroupChangePolicy: Always}
      containers:
        - name: zookeeper
          image: zookeeper:stand-in
          imagePullPolicy: IfNotPresent
          command: [/scripts/setup.sh]
          securityContext:
            runAsUser: 1001
            runAsGroup: 1001
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          env:
            - {name: ALLOW_ANONYMOUS_LOGIN, value: "yes"}
            - {name: BITNAMI_DEBUG, value: "false"}
            - {name: ZOO_4LW_COMMANDS_WHITELIST, value: "srvr, mntr, ruok"}
            - {name: ZOO_ADMIN_SERVER_PORT_NUMBER, value: "8080"}
            - {name: ZOO_AUTOPURGE_INTERVAL, value: "1"}
            - {name: ZOO_AUTOPURGE_RETAIN_COUNT, value: "10"}
            - {name: ZOO_DATA_LOG_DIR, value: ""}
            - {name: ZOO_ENABLE_AUTH, value: "no"}
            - {name: ZOO_ENABLE_QUORUM_AUTH, value: "no"}
            - {name: ZOO_HEAP_SIZE, value: "1024"}
            - {name: ZOO_INIT_LIMIT, value: "10"}
            - {name: ZOO_LISTEN_ALLIPS_ENABLED, value: "no"}
            - {name: ZOO_LOG_LEVEL, value: ERROR}
            - {name: ZOO_MAX_CLIENT_CNXNS, value: "60"}
            - {name: ZOO_MAX_SESSION_TIMEOUT, value: "40000"}
            - {name: ZOO_PORT_NUMBER, value: "2181"}
            - {name: ZOO_PRE_ALLOC_SIZE, value: "65536"}
            - {name: ZOO_SNAPCOUNT, value: "100000"}
            - {name: ZOO_SYNC_LIMIT, value: "5"}
            - {name: ZOO_TICK_TIME, value: "2000"}
            - name: ZOO_SERVERS
              value: >-
                zookeeper-0.zookeeper-headless.NAMESPACE.svc.cluster.local:2888:3888::1
                zookeeper-1.zookeeper-headless.NAMESPACE.svc.cluster.local:2888:3888::2
                zookeeper-2.zookeeper-headless.NAMESPACE.svc.cluster.local:2888:3888::3
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          readinessProbe: &probe
            exec:
              command:
                - /bin/bash
                - -ec
                - ZOO_HC_TIMEOUT=2 /opt/bitnami/scripts/zookeeper/healthcheck.sh
            initialDelaySeconds: 5
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          livenessProbe: {<<: *probe, initialDelaySeconds: 30}
          volumeMounts:
            - {name: data, mountPath: /bitnami/zookeeper}
            - {name: scripts, mountPath: /scripts/setup.sh, subPath: setup.sh}
            - {name: empty, mountPath: /tmp, subPath: tmp}
            - {name: empty, mountPath: /opt/bitnami/zookeeper/conf, subPath: conf}
            - {name: empty, mountPath: /opt/bitnami/zookeeper/logs, subPath: logs}
      volumes:
        - {name: empty, emptyDir: {}}
        - {name: scripts, configMap: {name: zookeeper-scripts, defaultMode: 0755}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 8Gi}}
