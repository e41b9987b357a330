{{- $name := include "engage.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $expect := min $replicas 3 }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $args := (first .spec.template.spec.containers).args }}
{{- if ne (has "--edge" $args) (not (empty $.Values.edgeOf)) }}
{{- fail "edgeOf cannot be added to or removed from an installed release; hint: install edge nodes as a separate release" }}
{{- end }}
{{- if not $.Values.edgeOf }}
{{- $expect = max $expect (index $args 2) }}
{{- if lt $replicas (sub .spec.replicas 1) }}
{{- fail (printf "replicas = %d would remove %d of %d pods at once, and some shards could lose their quorum; hint: remove one pod at a time, after `engage drain` and `engage remove`" $replicas (sub .spec.replicas $replicas) (int .spec.replicas)) }}
{{- end }}
{{- end }}
{{- end }}
{{- $scheme := ternary ", scheme: HTTPS" "" (not (empty .Values.settings.http.tls_cert)) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "engage.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $replicas }}
  # Pods need a quorum to become ready, so they must start together. With this policy, a rollout deletes a pod even
  # while another one is down; cluster.quorum_wait keeps that pod running.
  podManagementPolicy: Parallel
  # Pauses a rollout after each pod, but only on Kubernetes 1.34 and later (kubernetes#119234). The quorum does not
  # depend on this pause, because cluster.quorum_wait also waits for a pod that is catching up.
  minReadySeconds: 15
  selector:
    matchLabels: {{- include "engage.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "engage.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        # Each pod has its own copy of the settings. With a shared ConfigMap, an old pod that restarts during a rollout
        # would read settings that it may reject.
        engage.toml: |
          {{- include "engage.settings" . | trim | nindent 10 }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        {{- $affinity := .Values.affinity | default dict }}
        {{- with $affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey $affinity "podAntiAffinity") }}
        # The scheduler ignores both spread constraints on machines that have no zone label.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "engage.selector" . | nindent 20 }}
        {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "engage.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: engage
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          {{- if .Values.edgeOf }}
          args: ["join", "--edge", "{{ .Values.edgeOf }}-nodes:7401"]
          {{- else }}
          # The same command works for every pod and every start. The expected count grows to three and never falls, so
          # that further scaling restarts no pods.
          args: ["join", "--expect", "{{ $expect }}", "{{ $name }}-nodes:7401"]
          {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          env:
            - {name: ENGAGE_CONFIG, value: /etc/engage/engage.toml}
            - name: ENGAGE_NODE__NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ENGAGE_CLUSTER__ADVERTISE
              value: "$(ENGAGE_NODE__NAME).{{ $name }}-nodes:7401"
            {{- if and .Values.zoneFrom (not .Values.settings.node.zone) }}
            - name: ENGAGE_NODE__ZONE
              valueFrom: {fieldRef: {fieldPath: {{ .Values.zoneFrom | quote }}}}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 7400}
            - {name: cluster, containerPort: 7401}
          # The port is closed until the cluster has formed and the log has been replayed. Allow up to an hour.
          startupProbe:
            httpGet: {path: /healthz, port: http{{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 720
            terminationGracePeriodSeconds: 40
          livenessProbe:
            httpGet: {path: /healthz, port: http{{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A hung process must not get the pod's long grace period.
            terminationGracePeriodSeconds: 40
          readinessProbe:
            httpGet: {path: "/readyz?shards=most", port: http{{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{ .Values.resources | default dict | toJson }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/engage}
            - {name: config, mountPath: /etc/engage/engage.toml, subPath: engage.toml, readOnly: true}
            - {name: secrets, mountPath: /etc/engage/secrets, readOnly: true}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          downwardAPI:
            items:
              - {path: engage.toml, fieldRef: {fieldPath: "metadata.annotations['engage.toml']"}}
        - name: secrets
          secret: {secretName: {{ include "engage.secretName" . | quote }}, defaultMode: 0440}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
