{{/*
"helm upgrade --reuse-values" keeps the defaults of the previous chart, so the
templates must tolerate the absence of every value that release 0.4.0 lacks.
*/}}

{{/* Returns the name of the StatefulSet, from which all other names are derived. */}}
{{- define "corral.name" -}}
{{ tpl (.Values.fullnameOverride | default "") . | default .Release.Name }}
{{- end }}

{{- define "corral.labels" -}}
app.kubernetes.io/name: corral
app.kubernetes.io/instance: {{ include "corral.name" . }}
{{- end }}

{{/* Both labels differ from the servers', so no selector for servers matches a job. */}}
{{- define "corral.backupLabels" -}}
app.kubernetes.io/name: corral-backup
app.kubernetes.io/instance: {{ include "corral.name" . }}-backup
{{- end }}

{{/* Returns the domain that contains the DNS names of the pods. */}}
{{- define "corral.domain" -}}
{{ include "corral.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain | default "cluster.local" }}
{{- end }}

{{/*
Returns a connection string that lists all pods, and at least three. A Java client
that knows only one name loses its session when that pod is replaced.
*/}}
{{- define "corral.servers" -}}
{{- $name := include "corral.name" . }}
{{- $domain := include "corral.domain" . }}
{{- range until (max 3 .Values.replicas | int) }}
{{- if . }},{{ end }}{{ $name }}-{{ . }}.{{ $domain }}:2181
{{- end }}
{{- end }}

{{/* Returns the settings that the servers' pods share with the backup pods. */}}
{{- define "corral.podSettings" -}}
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
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "corral.containerSettings" -}}
image: {{ .Values.image }}
imagePullPolicy: IfNotPresent
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* Returns the variables with which corral authenticates as the superuser. */}}
{{- define "corral.credentials" -}}
- name: PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ toYaml .Values.secret }}
      key: password
- name: CORRAL_AUTH
  value: digest:super:$(PASSWORD)
{{- if .Values.tlsRequired }}
- name: CORRAL_TLS_DIR
  value: /tls
{{- end }}
{{- end }}
