{{/* The StatefulSet's name and the prefix of all others. Kubernetes appends 11 characters in a 63-character label. */}}
{{- define "engage.name" -}}
{{- $name := ternary .Release.Name (printf "%s-engage" .Release.Name) (contains "engage" .Release.Name) -}}
{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) -}}
{{- fail (printf "%s is not a valid name for a Service and its pods; hint: choose a release name of up to 45 letters, digits and hyphens that begins with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "engage.secretName" -}}
{{- .Values.secretName | default .Values.edgeOf | default (include "engage.name" .) -}}
{{- end -}}

{{/* Includes the release, so that two clusters in one namespace do not select each other's pods. */}}
{{- define "engage.selector" -}}
app.kubernetes.io/name: engage
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "engage.labels" -}}
{{ include "engage.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Renders engage.toml. JSON strings, numbers and lists are valid TOML; toToml would write 16 as 16.0. */}}
{{- define "engage.settings" -}}
{{- range $section, $keys := .Values.settings }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{- if not (kindIs "invalid" $value) }}
{{- if has (printf "%s.%s" $section $key) (list "cluster.secret" "auth.jwt_secret" "auth.api_keys" "auth.oidc.client_secret") }}
{{- fail (printf "settings.%s.%s would be exposed in a pod annotation; hint: put it in the Secret %s" $section $key (include "engage.secretName" $)) }}
{{- end }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
