image:
  # Required. There is no public image: build and push deploy/Dockerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The content of opsync.json: see docs/reference/configuration.md. The chart adds the entries that fleet, tokens, pair and cluster
# describe, and changes nothing else.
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

# A cluster of silos and gateways on PostgreSQL, instead of one instance or a pair. A release cannot switch to it or from it.
cluster:
  enabled: false
  # Default for each: 2 at first, and then the live number, so that an upgrade does not undo "kubectl scale". Set both with a tool
  # that only renders the chart, such as Argo CD.
  # silos: 2
  # gateways: 2

  # A long random string, from which the silos derive their peer IDs and the key for stored secrets. Back it up, and do not change it.
  secretName: ""
  key: cluster-secret
  postgres:
    # The connection string. Default: cluster.secretName.
    secretName: ""
    key: postgres
    # Starts one PostgreSQL pod instead. Not for production: it has no standby and no backups.
    trial:
      enabled: false
      image: postgres:17.6-bookworm
      # The key of its password in cluster.secretName.
      passwordKey: postgres-password
  # Your own certificate for mTLS between members: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it.
  tls:
    secretName: ""
  # "resources" applies to the silos. Give those no CPU limit, because a throttled silo is declared dead.
  gatewayResources:
    requests: { cpu: 250m, memory: 768Mi, ephemeral-storage: 64Mi }
    limits: { memory: 768Mi, ephemeral-storage: 256Mi }

# One volume per instance, or for a cluster's trial database.
# Use block storage: SQLite is not safe on a network file system. Limit the stored blocks with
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

# Allows HTTP only from inside the cluster, and denies access to cloud metadata services. In a cluster of silos, only members
# can reach the Orleans ports and the trial database. Default for "enabled": true for a cluster, otherwise false.
networkPolicy: {}

# Default: the release's name, with the prefix "opsync-" unless it starts with "opsync".
fullnameOverride: ""
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which keeps the instances of a pair on different Kubernetes nodes, and silos too if possible.
affinity: {}

# Variables for ${NAME} in config, such as an API key from a Secret. OPSYNC_ variables are rejected, because they override config.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
