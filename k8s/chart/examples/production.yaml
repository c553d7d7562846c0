# Three silos on separate Kubernetes nodes, each with its own public address, and 3 or 4 gateways behind an Ingress.
cluster:
  enabled: true
  secretName: opsync
  silos: 3
  gateways: 2
  autoscaler: { enabled: true }
config:
  memoryBudgetMib: 512
resources:
  requests: { cpu: "2", memory: 2Gi }
  limits: { memory: 2Gi }
peering: { enabled: true }
ingress:
  enabled: true
  hosts: [opsync.example]
  tls: [{ secretName: opsync-ingress-tls, hosts: [opsync.example] }]
# Only silos match both the label and their own component, so the gateways can run anywhere.
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: { app.kubernetes.io/name: opsync }
          matchExpressions: [{ key: app.kubernetes.io/component, operator: NotIn, values: [gateway] }]
        matchLabelKeys: [app.kubernetes.io/component]
