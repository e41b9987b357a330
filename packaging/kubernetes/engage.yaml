# Three nodes that form a cluster automatically; see docs/operating/kubernetes.md. Adjust the image, the storage and
# the settings in the annotation `engage.toml`.
#
# Requires a Secret named `engage` with the keys `cluster`, `tokens` and `api-keys` (one `name:key:role` per line).
# Nodes reload them when they change.
---
# Routes publishers and clients to ready pods. It also serves /metrics and the console, so a public Ingress must forward
# only the public routes. See Ingress in docs/operating/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: engage
  labels: {app.kubernetes.io/name: engage}
spec:
  selector: {app.kubernetes.io/name: engage}
  ports:
    - {name: http, port: 7400, targetPort: http}
---
# Peer discovery. Nodes must find each other before any of them can become ready.
apiVersion: v1
kind: Service
metadata:
  name: engage-nodes
  labels: {app.kubernetes.io/name: engage}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: engage}
  ports:
    - {name: cluster, port: 7401, targetPort: cluster}
---
# Evict one pod at a time to keep a quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: engage
  labels: {app.kubernetes.io/name: engage}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: engage}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: engage
  labels: {app.kubernetes.io/name: engage}
spec:
  serviceName: engage-nodes
  # Change this here, because `kubectl apply` undoes `kubectl scale`. New pods join automatically. Before scaling down,
  # read docs/operating/kubernetes.md.
  replicas: 3
  # Pods need a quorum to become ready, so they must start together. With this policy, a rollout deletes a pod even
  # while another one is down; cluster.quorum_wait keeps that pod running.
  podManagementPolicy: Parallel
  # Pauses a rollout after each pod, but only on Kubernetes 1.34 and later (kubernetes#119234). The quorum does not
  # depend on this pause, because cluster.quorum_wait also waits for a pod that is catching up.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: engage}
  template:
    metadata:
      labels: {app.kubernetes.io/name: engage}
      annotations:
        # config/engage.toml lists every key. Per-pod settings are in the environment below. With a shared ConfigMap, an
        # old pod that restarts during a rollout would read settings that it may reject.
        engage.toml: |
          [node]
          data_dir = "/var/lib/engage/data"
          [http]
          listen = "0.0.0.0:7400"
          [cluster]
          listen = "0.0.0.0:7401"
          secret_file = "/etc/engage/secrets/cluster"
          # A deleted pod keeps running for up to this long while a quorum depends on it.
          quorum_wait = "24h"
          [auth]
          jwt_secret_file = "/etc/engage/secrets/tokens"
          api_keys_file = "/etc/engage/secrets/api-keys"
          [log]
          format = "json"
    spec:
      # Must cover cluster.quorum_wait, plus 40 s for the shutdown itself. A pod normally stops within 10 s. No preStop
      # hook is needed, because the node keeps serving after SIGTERM while it is removed from the Service.
      terminationGracePeriodSeconds: 86440
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        # The scheduler ignores both spread constraints on machines that have no zone label.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: engage}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: engage}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: engage}
      containers:
        - name: engage
          image: engage:0.9.0
          # The same command works for every pod and every start.
          args: ["join", "--expect", "3", "engage-nodes:7401"]
          env:
            - {name: ENGAGE_CONFIG, value: /etc/engage/engage.toml}
            - name: ENGAGE_NODE__NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ENGAGE_CLUSTER__ADVERTISE
              value: "$(ENGAGE_NODE__NAME).engage-nodes:7401"
            # Kubernetes 1.35 and later copy this label from the node. Without it, the pod has no zone.
            - name: ENGAGE_NODE__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          ports:
            - {name: http, containerPort: 7400}
            - {name: cluster, containerPort: 7401}
          # The port is closed until the cluster has formed and the log has been replayed. Allow up to an hour.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 720
            terminationGracePeriodSeconds: 40
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A hung process must not get the pod's long grace period.
            terminationGracePeriodSeconds: 40
          readinessProbe:
            httpGet: {path: "/readyz?shards=most", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # The memory limit determines the default ledger limit. See docs/operating/sizing.md.
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/engage}
            - {name: config, mountPath: /etc/engage/engage.toml, subPath: engage.toml, readOnly: true}
            - {name: secrets, mountPath: /etc/engage/secrets, readOnly: true}
      volumes:
        - name: config
          downwardAPI:
            items:
              - {path: engage.toml, fieldRef: {fieldPath: "metadata.annotations['engage.toml']"}}
        - name: secrets
          secret: {secretName: engage, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        # Prefer local disks, because every commit waits for a sync.
        resources:
          requests: {storage: 20Gi}
