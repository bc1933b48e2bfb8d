# The number of servers. Use an odd number.
replicas: 3
image: corral
# The name of the Secret whose key "password" holds the superuser's password.
secret: corral
storage:
  size: 10Gi
  class: null # Uses the cluster's default storage class.
resources:
  requests:
    cpu: 100m
    memory: 256Mi
# Additional lines for zoo.cfg. See docs/reference/configuration.md.
config: ""
# The name of a Secret with tls-combined.pem (a certificate and its key) and
# ca.crt. If it is set, the servers also accept TLS connections on port 2281.
tls: null
# The user and group ID of the process. With null, the cluster assigns them, as
# OpenShift does.
uid: 1000
