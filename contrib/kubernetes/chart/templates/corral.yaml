{{- $name := .Release.Name -}}
{{- define "corral.labels" -}}
app.kubernetes.io/name: corral
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}
# Permits the creation of one ensemble. The pods add the key "created" as soon as
# the ensemble exists, and from then on a pod with an empty volume can only join.
# The key is absent here, so that upgrading or reapplying preserves it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-bootstrap
  labels:
    {{- include "corral.labels" . | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
rules:
  # The membership of the ensemble follows the desired replica count.
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-bootstrap]
    verbs: [get, patch]
  # No ensemble is created while the volume of a stopped pod may contain data.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "corral.labels" . | nindent 6 }}
---
# Clients connect to this Service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "corral.labels" . | nindent 4 }}
  ports:
    - name: client
      port: 2181
    {{- if .Values.tls }}
    - name: client-tls
      port: 2281
    {{- end }}
---
# Publishes the DNS names that the pods use to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  labels:
    {{- include "corral.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "corral.labels" . | nindent 4 }}
  ports:
    - name: client
      port: 2181
    - name: quorum
      port: 2888
    - name: election
      port: 3888
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  # No pod is ready without a quorum, so the pods must start together. Updates
  # still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "corral.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "corral.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      # Kubernetes would fill in this deprecated alias and keep it after a rollback
      # to release 0.3.0, whose pods could then not be created.
      serviceAccount: {{ $name }}
      automountServiceAccountToken: true
      securityContext:
        runAsNonRoot: true
        {{- with .Values.uid | int64 }}
        runAsUser: {{ . }}
        runAsGroup: {{ . }}
        fsGroup: {{ . }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "corral.labels" . | nindent 14 }}
      containers:
        - name: corral
          image: {{ .Values.image }}
          imagePullPolicy: IfNotPresent
          command: [corral-pod, start]
          lifecycle:
            preStop:
              exec:
                command: [corral-pod, leave]
          env:
            - name: SERVICE
              value: {{ $name }}-headless
            - name: BOOTSTRAP_CONFIGMAP
              value: {{ $name }}-bootstrap
            - name: PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ toYaml .Values.secret }}
                  key: password
            - name: CORRAL_AUTH
              value: digest:super:$(PASSWORD)
            - name: CONFIG
              value: |
                admin.serverAddress=0.0.0.0
                quorumListenOnAllIPs=true
                readyWithoutVotersMs=0
                {{- if .Values.tls }}
                secureClientPort=2281
                ssl.keyStore.location=/tls/tls-combined.pem
                ssl.trustStore.location=/tls/ca.crt
                {{- end }}
                {{- with .Values.config }}
                {{- . | trim | nindent 16 }}
                {{- end }}
          ports:
            - name: client
              containerPort: 2181
            - name: http
              containerPort: 8080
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
          # A pod is ready while it can serve clients. A server with a full disk
          # stays ready, because it still serves reads and keeps sessions alive.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=disk
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            {{- if .Values.tls }}
            - name: tls
              mountPath: /tls
              readOnly: true
            {{- end }}
      {{- with .Values.tls }}
      volumes:
        - name: tls
          secret:
            secretName: {{ toYaml . }}
      {{- end }}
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
