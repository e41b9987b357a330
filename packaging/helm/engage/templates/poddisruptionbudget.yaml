# Evict one pod at a time to keep a quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "engage.name" . }}
  labels: {{- include "engage.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "engage.selector" . | nindent 6 }}
