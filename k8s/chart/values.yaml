image:
  # Required. There is no public image: build and push deploy/Dockerfile.
  repository: ""
  # Default: the chart's appVersion, unless repository has a tag or a digest.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The content of opsync.json: see docs/reference/configuration.md. The chart adds the entries that fleet, tokens, pair and cluster
# describe. If http.hosts is set, it adds the names of its Services and its Ingress.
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

# Only for "helm template --show-only templates/task.yaml", which then renders a Job with the members' settings. The only
# task is upgrade-check: see docs/guide/upgrade.md.
task: ""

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
  # The Engine API secret, mounted as /etc/opsync-secrets/jwt.hex. Not needed in observe mode.
  jwt:
    secretName: ""
    key: jwt.hex
  rpcPort: 8545
  enginePort: 8551
  # More settings of the entry in nodes: chain, head, syncMode and skipSyncStartCheck.
  settings: {}

# API tokens: see docs/guide/security.md. An entry has scopes, and either a hash, or the secretName and key of a plain token.
# One with neither is skipped. Its name, which is the team, defaults to its key in this map, and several entries may share it.
#
#   team-a: { hash: "sha256:...", scopes: [stream] }
#   team-a-nodes: { name: team-a, secretName: opsync-tokens, key: team-a-nodes, scopes: [read] }
#
# The Secret opsync-tokens, with the prefix of the other objects' names, is always mounted. Adding a key from it, or a hash,
# therefore replaces no pod, unlike adding another Secret. Deleting a key or a Secret revokes its tokens.
tokens:
  # Required, in a Secret.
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
  # Scale with these values, so that a rollback restores the numbers too. Default for each: the live number, or 2 if there is none.
  # silos: 2
  # gateways: 2

  # Never runs two silos on one Kubernetes node. By default, that is only avoided if possible.
  separateNodes: false

  # Runs more gateways beside those, at least one, depending on their CPU usage. Requires the metrics API.
  autoscaler:
    enabled: false
    # In total. With three silos, PostgreSQL's default max_connections allows no more.
    maxGateways: 4
    targetCpuPercent: 70

  # A random string of at least 32 characters. It authenticates the members, encrypts stored secrets, and determines the silos' peer
  # IDs. Back it up, and keep it out of the Secrets of the tokens, which more people read.
  secretName: ""
  key: cluster-secret
  # The secret that was replaced, until "opsync doctor" reports that it can be removed. Set key to use it.
  previousSecret:
    # Default: cluster.secretName.
    secretName: ""
    key: ""
  # A Secret with the files opsync-silo-N.key, which determine those silos' peer IDs instead of the cluster's secret.
  identities:
    secretName: ""
  postgres:
    # The connection string. Default: cluster.secretName.
    secretName: ""
    key: postgres
    # An optional key of that Secret with only the password. It overrides the connection string's, and changes without a restart.
    passwordKey: database-password
    # The CA of the server's certificate, unless that is a public one. Only this key of the Secret is mounted.
    ca:
      secretName: ""
      key: ca.crt
    # Starts one PostgreSQL pod instead. Not for production: it has no TLS, no standby and no backups.
    trial:
      enabled: false
      # Another major version cannot open the volume of this one.
      image: postgres:17.12-bookworm
      # The key of its password in cluster.secretName.
      passwordKey: postgres-password
  # Your own certificate for mTLS between members: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it.
  # The gateways then do not get the cluster's secret.
  tls:
    secretName: ""
  # "resources" applies to the silos. Give those no CPU limit, because a throttled silo is declared dead.
  gatewayResources:
    requests: { cpu: 250m, memory: 768Mi, ephemeral-storage: 64Mi }
    limits: { memory: 768Mi, ephemeral-storage: 256Mi }

# The Service for the dashboard, the API and the metrics.
service:
  # Default: the same as the prefix of the other objects' names.
  name: ""
  type: ClusterIP
  annotations: {}

ingress:
  enabled: false
  className: ""
  annotations: {}
  hosts: []
  # As in an Ingress: [{ secretName: ..., hosts: [...] }]. Without TLS, callers send their tokens in clear text.
  tls: []

# One LoadBalancer for each silo or instance, so that peers outside Kubernetes can dial it. A cluster must set cluster.silos.
peering:
  enabled: false
  annotations: {}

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

# Denies access to cloud metadata services. In a cluster of silos, only members can reach the Orleans ports and the trial database.
networkPolicy:
  # Default: true for a cluster, otherwise false.
  # enabled: true

  # Who can reach the HTTP port, as the "from" of a NetworkPolicy. Default: any address, because a cloud's load balancer is not a pod.
  httpFrom: []

# The instances, the silos and the gateways each get a ServiceAccount without a token or rights.
serviceAccount:
  # An existing one to use instead.
  name: ""
  annotations: {}

# Default: the release's name, with the prefix "opsync-" unless it starts with "opsync".
fullnameOverride: ""
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which keeps the instances of a pair on different Kubernetes nodes, and silos too if possible.
affinity: {}
# Replaces the default, which spreads each kind of pod over the zones if possible.
topologySpreadConstraints: []

# Variables for ${NAME} in config, such as an API key from a Secret. OPSYNC_ variables are rejected, because they override config.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# More objects for the release. An entry is an object, or a string that is rendered as a template.
extraObjects: []
