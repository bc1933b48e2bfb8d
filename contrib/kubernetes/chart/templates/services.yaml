{{- $name := include "corral.name" . -}}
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
