{{- /* Pods of chart 0.5.0 and earlier mount this ConfigMap, so an upgrade must neither change nor delete it. */}}
{{- $existing := lookup "v1" "ConfigMap" .Release.Namespace (include "engage.name" .) }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $existing) .Release.Name }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "engage.name" . }}
  labels: {{- include "engage.labels" . | nindent 4 }}
data: {{ toJson $existing.data }}
{{- end }}
