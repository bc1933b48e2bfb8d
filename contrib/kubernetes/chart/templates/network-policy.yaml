{{- if (.Values.networkPolicy).enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "corral.name" . }}
  labels:
    {{- include "corral.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "corral.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The servers can reach each other on all ports.
    - from:
        - podSelector:
            matchLabels:
              {{- include "corral.labels" . | nindent 14 }}
    - ports:
        - port: 2181
        {{- if .Values.tls }}
        - port: 2281
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels:
              {{- include "corral.backupLabels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if (.Values.metrics).enabled }}
    - ports:
        - port: 7000
      {{- with .Values.networkPolicy.metricsClients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
