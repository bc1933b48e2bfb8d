{{- if (.Values.metrics).enabled -}}
# Lets Prometheus discover every pod, including the pods that are not ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "corral.name" . }}-metrics
  labels:
    {{- include "corral.labels" . | nindent 4 }}
    app.kubernetes.io/component: metrics
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "7000"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "corral.labels" . | nindent 4 }}
  ports:
    - name: metrics
      port: 7000
{{- end }}
