image:
  # Required. There is no public image: build and push deploy/Dockerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The content of opsync.json: see docs/reference/configuration.md. The chart adds the entries that fleet, tokens and pair describe,
# and changes nothing else.
config:
  chains: []
  dataDir: /var/lib/opsync
  http:
    listen: ["0.0.0.0:8645"]
  p2p:
    listen: [/ip4/0.0.0.0/tcp/9223]
  log:
    json: true

# More files beside opsync.json, by name. For example: --set-file 'configFiles.rollup\.json=rollup.json'
configFiles: {}

# Skips the Job that checks the configuration before an upgrade. Needed if the Job cannot get a file or Secret, for example one that
# an injected container writes, or that the same upgrade creates. Argo CD also runs the Job on the first sync.
skipConfigCheck: false

# The replicas: execution clients that OpSync discovers through their Service. List other nodes in config.nodes.
fleet:
  # A headless Service with publishNotReadyAddresses, as NAME or NAME.NAMESPACE.svc.
  service: ""
  # The StatefulSet whose serviceName that is. Nodes are then named after its pods instead of their addresses.
  statefulSet: ""
  # observe (read-only), any (fallback for the replicas' op-nodes), opsync (sole driver) or op-supernode.
  driver: observe
  # Pods that have another driver. Requires statefulSet.
  canary:
    pods: []
    driver: any
  # The Engine API secret. Not needed in observe mode.
  jwt:
    secretName: ""
    key: jwt.hex
  rpcPort: 8545
  enginePort: 8551
  # More settings of the entry in nodes: chain, head, syncMode and skipSyncStartCheck.
  settings: {}

# API tokens by name, each a plain token in an existing Secret. An entry without secretName is skipped.
tokens:
  # Required.
  operator:
    secretName: ""
    key: token
    scopes: [read, sync, admin]
  # For Prometheus and the sidecars.
  reader:
    secretName: ""
    key: token
    scopes: [read]

# An HA pair: two instances on different Kubernetes nodes, with a PodDisruptionBudget.
pair:
  enabled: false
  # The token with which the instances call each other.
  secretName: ""
  key: token

# One volume per instance. Use block storage: SQLite is not safe on a network file system. Limit the stored blocks with
# config.chains[].keep. Kubernetes does not allow these values to change after the installation.
persistence:
  size: 100Gi
  # Default: the cluster's default StorageClass.
  storageClass: ""

resources:
  requests: { cpu: 500m, memory: 1Gi, ephemeral-storage: 64Mi }
  limits: { memory: 1Gi, ephemeral-storage: 256Mi }

monitoring:
  # Requires the Prometheus Operator, and tokens.reader or config.http.openRead.
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 30s
  # Requires the Prometheus Operator and serviceMonitor. Some rules also need kube-state-metrics.
  rules:
    enabled: false
    labels: {}
    # The URL at which you host docs/runbooks. Each alert's runbook_url starts with it.
    runbookBaseUrl: docs/runbooks
    # The Service that users call, in the namespace of fleet.service. If it exists and has no ready pod, an alert fires.
    usersService: op-reth-rpc
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: "1" }

# Allows HTTP only from inside the cluster, and denies access to cloud metadata services.
networkPolicy:
  enabled: false

# Default: the release's name, with the prefix "opsync-" unless it starts with "opsync".
fullnameOverride: ""
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which keeps the instances of a pair on different Kubernetes nodes.
affinity: {}

# Variables for ${NAME} in config, such as an API key from a Secret. OPSYNC_ variables are rejected, because they override config.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
