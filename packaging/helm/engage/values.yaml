# Number of nodes. They form a cluster automatically, and new ones join it. Three tolerate one failure; two tolerate
# none. Before scaling down, read docs/operating/kubernetes.md.
replicas: 3

# Makes this release a set of edge nodes, which serve clients and hold no replicas. The value is the name of the
# StatefulSet whose cluster they join, in the same namespace.
edgeOf: ""

# The pod field that holds the pod's zone, or "" for no zones. Kubernetes 1.35 and later copy this label from the node.
# For older versions, see docs/operating/kubernetes.md.
zoneFrom: metadata.labels['topology.kubernetes.io/zone']

image:
  # Your image, built from the Dockerfile.
  repository: engage
  # Defaults to the chart's appVersion.
  tag: ""
  # Defaults to the Kubernetes default.
  pullPolicy: ""
imagePullSecrets: []

# An existing Secret with the keys `cluster`, `tokens` and `api-keys`, mounted as files in /etc/engage/secrets. Defaults
# to `edgeOf` or the StatefulSet's name. The chart does not generate it, because regenerating it during an upgrade would
# lock the nodes out of their cluster.
secretName: ""

# Rendered as engage.toml. Accepts any key of config/engage.toml except secrets. Use null to remove a default. A change
# restarts the pods one at a time.
settings:
  node:
    data_dir: /var/lib/engage/data
  http:
    listen: "0.0.0.0:7400"
  cluster:
    listen: "0.0.0.0:7401"
    secret_file: /etc/engage/secrets/cluster
    # A deleted pod keeps running for up to this long while a quorum depends on it.
    quorum_wait: 24h
  auth:
    jwt_secret_file: /etc/engage/secrets/tokens
    api_keys_file: /etc/engage/secrets/api-keys
  log:
    format: json

# Each node's volume. Kubernetes does not allow an upgrade to change these values. Prefer local disks, because every
# commit waits for a sync.
storage:
  size: 20Gi
  # Defaults to the cluster's default storage class.
  className: ""

# The Service for publishers and clients. It also serves /metrics and the console, so a public Ingress must forward only
# the public routes. See Ingress in docs/operating/kubernetes.md.
service:
  type: ClusterIP
  annotations: {}

# The memory limit determines the default ledger limit. In production, request as much memory as the limit.
# See docs/operating/sizing.md.
resources:
  requests: {cpu: "1", memory: 1Gi}
  limits: {memory: 4Gi}

# Must cover cluster.quorum_wait, plus 40 s for http.shutdown_grace, limits.drain_timeout and handing over shards. A pod
# normally stops within 10 s.
terminationGracePeriodSeconds: 86440

# Standard pod settings. Use the extra volumes for files such as certificates, and put their paths in `settings`.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Pods prefer separate machines, unless you set podAntiAffinity here.
affinity: {}
priorityClassName: ""
# An existing service account, for example one with a cloud role for backups.
serviceAccountName: ""
extraEnv: []
# Sources of more variables, such as [{secretRef: {name: engage-s3}}] for the AWS_* variables of backups.
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
