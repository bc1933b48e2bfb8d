{{- define "corral.backupPod" -}}
{{- $command := .command }}
{{- with .root -}}
metadata:
  labels:
    {{- include "corral.backupLabels" . | nindent 4 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  # The shell ignores SIGTERM, and an interrupted backup replaces no file.
  terminationGracePeriodSeconds: 1
  {{- include "corral.podSettings" . | nindent 2 }}
  containers:
    - name: corral
      {{- include "corral.containerSettings" . | nindent 6 }}
      command: {{ toJson $command }}
      workingDir: /backups
      env:
        {{- include "corral.credentials" . | nindent 8 }}
        - name: CORRAL_SERVERS
          value: {{ include "corral.servers" . }}
      {{- with .Values.backup.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - name: backups
          mountPath: /backups
        {{- if .Values.tlsRequired }}
        - name: tls
          mountPath: /tls
          readOnly: true
        {{- end }}
  volumes:
    - name: backups
      persistentVolumeClaim:
        claimName: {{ toYaml .Values.backup.claim }}
    {{- if .Values.tlsRequired }}
    - name: tls
      secret:
        secretName: {{ toYaml .Values.tls }}
        defaultMode: 288 # 0440
    {{- end }}
{{- end }}
{{- end }}

{{- if (.Values.backup).claim }}
{{- $name := include "corral.name" . }}
{{- $keep := .Values.backup.keep | default 7 | int64 | toString -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels:
    {{- include "corral.backupLabels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | default "0 3 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job whose pod cannot start would otherwise block all later backups.
      activeDeadlineSeconds: 3600
      template:
        {{- include "corral.backupPod" (dict "root" . "command"
            (list "corral-backup-job" $name $keep)) | nindent 8 }}
---
# Never runs on a schedule. A job that is created from this template mounts the
# backups for a day, so that you can run "corral restore" in its pod.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-restore
  labels:
    {{- include "corral.backupLabels" . | nindent 4 }}
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    spec:
      backoffLimit: 0
      ttlSecondsAfterFinished: 0
      template:
        {{- include "corral.backupPod" (dict "root" . "command"
            (list "sleep" "86400")) | nindent 8 }}
{{- end }}
