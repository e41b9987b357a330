# Number of nodes. They form a cluster automatically, and new ones join it. Three tolerate one failure; two tolerate
# none. Before scaling down, read docs/operating/cluster.md.
replicas: 3

image:
  # Your image, built from the Dockerfile.
  repository: engage
  # Defaults to the chart's appVersion.
  tag: ""
  # Defaults to the Kubernetes default.
  pullPolicy: ""
imagePullSecrets: []

# An existing Secret with the keys `cluster`, `tokens` and `api-keys`, mounted as files in /etc/engage/secrets. Defaults
# to the StatefulSet's name. The chart does not generate it, because regenerating it during an upgrade would lock the
# nodes out of their cluster.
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

# The Service for publishers and clients. Point your Ingress or load balancer at it.
service:
  type: ClusterIP
  annotations: {}

# See Sizing in docs/operating/performance.md.
resources:
  requests: {cpu: "1", memory: 1Gi}
  limits: {memory: 4Gi}

# Must cover http.shutdown_grace (5 s), limits.drain_timeout (2.5 s) and a few seconds to hand over shards.
terminationGracePeriodSeconds: 40

# Standard pod settings. Use the extra volumes for files such as certificates, and put their paths in `settings`.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
