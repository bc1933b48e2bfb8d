# The number of servers. Use an odd number.
replicas: 3
image: corral
# Secrets for pulling the image, for example [{name: registry}].
imagePullSecrets: []
# The name of the Secret whose key "password" holds the superuser's password.
# The servers derive the secret with which they authenticate each other from it.
secret: corral
storage:
  size: 10Gi
  class: null # Uses the cluster's default storage class.
# If you set limits.memory, each server sizes its buffers to stay within that
# limit. Without a limit, a server may use all the memory of its node.
resources:
  requests:
    cpu: 100m
    memory: 256Mi
# Additional lines for zoo.cfg. See docs/reference/configuration.md.
config: ""
# The user and group ID of the process. With null, the cluster assigns them, as
# OpenShift does.
uid: 1000

# ---- Security ----

# The name of a Secret with tls-combined.pem (a certificate and its key) and
# ca.crt. If it is set, the servers also accept TLS connections on port 2281.
tls: null
# Whether the client, peer and HTTP ports require TLS and a certificate. The
# Secret in tls must then contain ca.crt, tls.crt and tls.key. The certificate
# must allow both server and client authentication, and must be valid for
# *.NAME-headless.NAMESPACE.svc.CLUSTER_DOMAIN. Use an issuer for Corral alone,
# or set "administrators" in config, because anyone who can obtain a certificate
# for CN=admin is an administrator.
tlsRequired: false
# The name of a Secret whose key "jaas.conf" configures SASL. All keys of the
# Secret, such as a keytab, appear in the directory /jaas.
jaas: null
networkPolicy:
  # Whether to close the peer ports and the HTTP port to all other pods.
  enabled: false
  # Who can connect to the client ports and to the metrics port, in the format of
  # a NetworkPolicy's "from" list. An empty list admits everyone.
  clients: []
  metricsClients: []

# ---- Names ----

# The cluster's DNS domain. With null, the servers detect the domain, but the
# printed connection string, tlsRequired and backup assume cluster.local.
clusterDomain: null
# The name of the StatefulSet, and the prefix of all other names. The default is
# the release name. The value is a template, so a parent chart can avoid a
# collision with its own objects by setting "{{ .Release.Name }}-corral". If you
# change the name of an existing installation, the pods start with empty volumes.
fullnameOverride: null

# ---- Updates ----

# The time that an update waits after each pod. It must be at least as long as
# the cluster's DNS caches keep the previous address of a pod.
minReadySeconds: 30
# The longest time that a terminating pod keeps serving while the other pods
# would have no quorum without it.
quorumWaitSeconds: 300
# "helm upgrade" refuses to stop pods while another pod is down, unless this value
# is the number of the new revision. The error message states the number.
forceRevision: null

# ---- Scheduling ----

nodeSelector: {}
tolerations: []
affinity: {}
# Spreads the pods across zones: DoNotSchedule insists on an even spread, and
# ScheduleAnyway prefers it. The nodes need the label topology.kubernetes.io/zone.
zoneSpread: null
priorityClassName: null
podAnnotations: {}

# ---- Monitoring and backups ----

metrics:
  # Whether to serve /metrics on port 7000 of the Service NAME-metrics. This port
  # uses plain HTTP without authentication, even with tlsRequired.
  enabled: false
backup:
  # The name of an existing PersistentVolumeClaim. If it is set, a CronJob writes
  # backups to that volume and verifies them.
  claim: null
  schedule: "0 3 * * *"
  # The number of backups to keep.
  keep: 7
  resources: {}
