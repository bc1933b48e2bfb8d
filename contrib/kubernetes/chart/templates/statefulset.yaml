{{- define "corral.podTemplate" }}
{{- $name := include "corral.name" . }}
{{- $values := merge dict .Values }}
{{- $quorumWait := dig "quorumWaitSeconds" 300 $values | int64 }}
{{- /*
Certificates that config names may be valid only for the pods' short names, so
such an installation gets full names only on request, or if it has them already.
*/}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $fullNames := or .Values.tlsRequired .Values.clusterDomain
    (not (contains "ssl.quorum.keyStore" (.Values.config | default "")))
    (contains "\"name\":\"DOMAIN\"" (toJson (dig "spec" dict $running))) }}
    metadata:
      labels:
        {{- include "corral.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      # Kubernetes would fill in this deprecated alias and keep it after a rollback
      # to a manifest without the account, whose pods could then not be created.
      serviceAccount: {{ $name }}
      automountServiceAccountToken: true
      # QUORUM_WAIT_SECONDS, plus the time to leave the ensemble and to drain.
      terminationGracePeriodSeconds: {{ add $quorumWait 45 }}
      {{- include "corral.podSettings" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ toYaml . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "corral.labels" . | nindent 14 }}
        {{- with .Values.zoneSpread }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ . }}
          labelSelector:
            matchLabels:
              {{- include "corral.labels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: corral
          {{- include "corral.containerSettings" . | nindent 10 }}
          command: [corral-pod, start]
          lifecycle:
            preStop:
              exec:
                command: [corral-pod, leave]
          env:
            - name: SERVICE
              value: {{ $name }}-headless
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- if $fullNames }}
            - name: DOMAIN
              value: $(NAMESPACE).svc{{ with .Values.clusterDomain }}.{{ . }}{{ end }}
            {{- end }}
            - name: BOOTSTRAP_CONFIGMAP
              value: {{ $name }}-bootstrap
            - name: QUORUM_WAIT_SECONDS
              value: {{ quote $quorumWait }}
            - name: CORRAL_SOCKET
              value: /dev/shm/corral-data.sock
            - name: PASSWORD_FILE
              value: /secret/password
            {{- include "corral.credentials" . | nindent 12 }}
            {{- if .Values.tlsRequired }}
            # The certificate does not name corral's default address, 127.0.0.1.
            - name: CORRAL_TLS
              value: any-name
            {{- end }}
            - name: CONFIG
              value: |
                admin.serverAddress=0.0.0.0
                quorumListenOnAllIPs=true
                readyWithoutVotersMs=0
                {{- if .Values.tls }}
                secureClientPort=2281
                {{- end }}
                {{- if .Values.tlsRequired }}
                tlsDir=/tls
                {{- else if .Values.tls }}
                ssl.keyStore.location=/tls/tls-combined.pem
                ssl.trustStore.location=/tls/ca.crt
                {{- end }}
                {{- if .Values.jaas }}
                java.security.auth.login.config=/jaas/jaas.conf
                {{- end }}
                {{- /* Backup jobs and "kubectl exec" have no SASL credentials. */}}
                {{- if or .Values.jaas .Values.tlsRequired (.Values.backup).claim }}
                enforce.auth.exemptSuperDigest=true
                {{- end }}
                {{- if (.Values.metrics).enabled }}
                metricsProvider.httpPort=7000
                {{- end }}
                {{- with .Values.config }}
                {{- . | trim | nindent 16 }}
                {{- end }}
          ports:
            - name: client
              containerPort: 2181
            - name: http
              containerPort: 8080
            {{- if (.Values.metrics).enabled }}
            - name: metrics
              containerPort: 7000
            {{- end }}
          # Allows up to an hour for loading a large data set.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            failureThreshold: 3600
          # Restarts a server that has stopped responding.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready while it can serve clients and its disk responds. A
          # server with a full disk stays ready, because it still serves reads
          # and keeps sessions alive.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=disk
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- range $volume := list "secret" "tls" "jaas" }}
            {{- if get $.Values $volume }}
            - name: {{ $volume }}
              mountPath: /{{ $volume }}
              readOnly: true
            {{- end }}
            {{- end }}
      volumes:
        {{- range $volume := list "secret" "tls" "jaas" }}
        {{- with get $.Values $volume }}
        - name: {{ $volume }}
          secret:
            secretName: {{ toYaml . }}
            defaultMode: 288 # 0440
            {{- if eq $volume "secret" }}
            items: [{key: password, path: password}]
            {{- end }}
        {{- end }}
        {{- end }}
{{- end }}

{{- $name := include "corral.name" . }}
{{- $values := merge dict .Values }}
{{- $pod := include "corral.podTemplate" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
  annotations:
    # Lets "helm upgrade" detect whether the pods would restart.
    checksum/pod-template: {{ fromYaml $pod | toJson | sha256sum | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  # No pod is ready without a quorum, so the pods must start together. Updates
  # still replace one pod at a time.
  podManagementPolicy: Parallel
  # An update waits until DNS caches have the new address of a replaced pod.
  minReadySeconds: {{ dig "minReadySeconds" 30 $values | int64 }}
  selector:
    matchLabels:
      {{- include "corral.labels" . | nindent 6 }}
  template:
    {{- $pod }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ toYaml . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
