# Three nodes that make a cluster by themselves: docs/install.md has the commands around this file. What you will want to change: the image, the storage, and the settings in the ConfigMap.
#
# It needs a Secret `engage` with the keys `cluster`, `tokens` and `api-keys` (`name:key:role`, one a line). Nodes read all of them again when they change.
apiVersion: v1
kind: ConfigMap
metadata:
  name: engage
  labels: {app.kubernetes.io/name: engage}
data:
  # Every key with its default stands in config/engage.toml. Those of one pod alone are in its environment below. A change counts from a pod's next start:
  # kubectl rollout restart statefulset/engage
  engage.toml: |
    [node]
    data_dir = "/var/lib/engage/data"
    [http]
    listen = "0.0.0.0:7400"
    [cluster]
    listen = "0.0.0.0:7401"
    secret_file = "/etc/engage/secrets/cluster"
    [auth]
    jwt_secret_file = "/etc/engage/secrets/tokens"
    api_keys_file = "/etc/engage/secrets/api-keys"
    [log]
    format = "json"
---
# For publishers and clients: the pods that are ready. Put your Ingress or load balancer before it.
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
# For the nodes among themselves. They find each other before any of them can be ready.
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
# One at a time: of three, two must stay.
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
  # What stands here holds at each `kubectl apply`, so change it here, and not by `kubectl scale`. More of them join by themselves. For fewer see "Kubernetes" in docs/operations.md.
  replicas: 3
  # Each waits for the others.
  podManagementPolicy: Parallel
  # Time to catch up, before a rolling update goes on to the next.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: engage}
  template:
    metadata:
      labels: {app.kubernetes.io/name: engage}
    spec:
      # After SIGTERM a node serves on for http.shutdown_grace (5 s), until it is out of the Service: no preStop is needed. Then it sends its clients away within
      # limits.drain_timeout (2.5 s). Raise this with them.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
          image: engage:0.2.0
          # The same for every pod and every start.
          args: ["join", "--expect", "3", "engage-nodes:7401"]
          env:
            - {name: ENGAGE_CONFIG, value: /etc/engage/engage.toml}
            - name: ENGAGE_NODE__NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ENGAGE_CLUSTER__ADVERTISE
              value: "$(ENGAGE_NODE__NAME).engage-nodes:7401"
          ports:
            - {name: http, containerPort: 7400}
            - {name: cluster, containerPort: 7401}
          # Until the cluster is made, and while an old log is read, nobody answers. That may take an hour.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: "/readyz?shards=most", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # "Sizing" in docs/operations.md has what takes how much.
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
          configMap: {name: engage}
        - name: secrets
          secret: {secretName: engage, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        # Local disks are best: each commit waits for one sync.
        resources:
          requests: {storage: 20Gi}
