# Routes publishers and clients to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "engage.name" . }}
  labels: {{- include "engage.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type | default "ClusterIP" }}
  selector: {{- include "engage.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 7400, targetPort: http}
---
# Peer discovery. Nodes must find each other before any of them can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "engage.name" . }}-nodes
  labels: {{- include "engage.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "engage.selector" . | nindent 4 }}
  ports:
    - {name: cluster, port: 7401, targetPort: cluster}
