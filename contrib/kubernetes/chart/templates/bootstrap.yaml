# Permits the creation of one ensemble. The pods add the key "created" as soon as
# the ensemble exists, and from then on a pod with an empty volume can only join.
# They add the key "peerSecret" as soon as all servers use the shared secret.
# The keys are absent here, so that upgrading or reapplying preserves them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "corral.name" . }}-bootstrap
  labels:
    {{- include "corral.labels" . | nindent 4 }}
