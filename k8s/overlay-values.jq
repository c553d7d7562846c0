# Converts the live objects of a 0.7.0 Kustomize overlay to values for the chart: see docs/guide/upgrade.md.
#   kubectl get configmap,statefulset,deployment,hpa,service -o json | jq -f k8s/overlay-values.jq >values.yaml
.items as $objects
| def find($kind; $name): first($objects[] | select(.kind == $kind and .metadata.name == $name)) // null;
  def without($names): map(select(.name | IN($names[]) | not));

  (find("StatefulSet"; "opsync-silo") // find("StatefulSet"; "opsync") // error("Found no StatefulSet of OpSync in this namespace."))
  as $workload
| $workload.spec.template.spec as $pod
| $pod.containers[0] as $container
| find("ConfigMap"; "opsync-config").data as $files
| def variable($name): first($container.env[] | select(.name == $name)) // null;

# Callers keep their tokens. The chart needs its own token "operator", because the overlay stored only hashes.
  def tokens:
    .config.http.tokens[0] += {hashFile: "/etc/opsync-tokens/operator-hash"}
    | .config.http.tokens[1] += {hashFile: "/etc/opsync-tokens/metrics-hash"}
    | (.config.http.tokens[].name | select(. == "operator")) = "overlay-operator"
    | .tokens.operator.secretName = "opsync-operator";

# Variables and volumes that the chart does not replace. It rejects other OPSYNC_ variables, which belong in config.
  def extras($variables; $volumes):
    .extraEnv = ($container.env | without(["POD_NAME", "OPSYNC_HTTP_TOKENS_\(0, 1)_HASH_FILE"] + $variables))
    | .extraVolumes = ($pod.volumes | without($volumes))
    | .extraVolumeMounts = ($container.volumeMounts | without($volumes));

  def standalone:
    extras(
      ["DEFAULT_DRIVER", "OPSYNC_PAIR_\("URL", "TOKEN")", "OPSYNC_HTTP_TOKENS_256_\("NAME", "SCOPES", "TOKEN_FILE")"];
      ["config", "data", "tmp", "pair"])
    | (.config.nodes[]?.driver | select(. == "${DEFAULT_DRIVER}")) = variable("DEFAULT_DRIVER").value
    | .pair = {enabled: (variable("OPSYNC_PAIR_URL") != null), secretName: "opsync-pair"}
    | .affinity = ($pod.affinity // {podAntiAffinity: {}})
    | .persistence = ($workload.spec.volumeClaimTemplates[0].spec | {size: .resources.requests.storage, storageClass: (.storageClassName // "")});

# The chart mounts the Engine API secret only in the silos.
  def jwt:
    if any(.config.nodes[]?; .jwtSecret == "/etc/opsync-jwt/jwt.hex") then
      (.config.nodes[].jwtSecret | select(. == "/etc/opsync-jwt/jwt.hex")) = "/etc/opsync-secrets/jwt.hex"
      | .fleet.jwt.secretName = "opsync-jwt"
    else . end;

# The maximum leaves database connections for the surplus gateway of a rolling update.
  def gateways:
    find("HorizontalPodAutoscaler"; "opsync-gateway").spec as $range
    | find("Deployment"; "opsync-gateway").spec as $deployment
    | .cluster.gateways = ($range.minReplicas // $deployment.replicas)
    | .cluster.gatewayResources = $deployment.template.spec.containers[0].resources
    | if ($range.maxReplicas // 0) - 1 > .cluster.gateways then
        .cluster.autoscaler = {enabled: true, maxGateways: ($range.maxReplicas - 1)}
      else . end;

# The database of the overlay "dev" has no TLS.
  def devDatabase:
    if any(find("StatefulSet"; "postgres").spec.template.spec.containers[0].env[]?; .valueFrom.secretKeyRef.name == "opsync-postgres") then
      .extraEnv += [{name: "PGSSLMODE", value: "disable"}]
    else . end;

  def cluster:
    extras(["POD_IP", "OPSYNC_POSTGRES", "OPSYNC_CLUSTER_\("SILO_NAME", "ADDRESS", "SECRET")"]; ["config", "identity", "jwt", "tmp"])
    | .extraVolumes += (find("Deployment"; "opsync-gateway").spec.template.spec.volumes | map(select(.name == "tokens")))
    | .extraVolumeMounts += [{name: "tokens", mountPath: "/etc/opsync-tokens", readOnly: true}]
    | del(.config.postgresMigrate, .config.health, .config.p2p.keyDir)
    | (variable("OPSYNC_CLUSTER_SECRET").valueFrom.secretKeyRef // {name: "opsync", key: "cluster-secret"}) as $secret
    | .cluster = {
        enabled: true,
        silos: $workload.spec.replicas,
        separateNodes: ($pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution != null),
        secretName: $secret.name,
        key: $secret.key,
        identities: {secretName: "opsync-identity"},
        postgres: (variable("OPSYNC_POSTGRES").valueFrom.secretKeyRef | {secretName: .name, key})
      }
    | .service.name = "opsync-gateway"
    | .peering.enabled = (find("Service"; "opsync-silo-0").spec.type == "LoadBalancer")
    | jwt | gateways | devDatabase;

  {
    image: {repository: ($container.image | sub("(:[^:/@]+)?(@.*)?$"; ""))},
    config: ($files["opsync.json"] | fromjson),
    configFiles: ($files | del(.["opsync.json"])),
    resources: $container.resources,
    networkPolicy: {enabled: true}
  }
  + ($pod | {imagePullSecrets, nodeSelector, tolerations, priorityClassName} | del(.[] | nulls))
| tokens
| if $workload.metadata.name == "opsync" then standalone else cluster end
