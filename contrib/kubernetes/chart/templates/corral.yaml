{{- $name := .Release.Name -}}
{{- define "corral.labels" -}}
app.kubernetes.io/name: corral
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}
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
# For clients.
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
# The pods' names, by which they find each other before they are ready.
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
  # All begin at once. An update still changes one pod after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "corral.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "corral.labels" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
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
            postStart:
              exec:
                command: [corral-pod, join]
            preStop:
              exec:
                command: [corral-pod, leave]
          env:
            - name: SERVICE
              value: {{ $name }}-headless
            - name: REPLICAS
              value: {{ .Values.replicas | quote }}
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
          # Reading the data takes as long as there are data.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            failureThreshold: 3600
          # "I am broken": the process does not answer. It is started again.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            timeoutSeconds: 5
            failureThreshold: 6
          # "My peers are gone": clients go to other pods, and this one waits. One
          # with a full disk still serves reads and keeps sessions.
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
