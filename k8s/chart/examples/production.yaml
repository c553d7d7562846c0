# Three silos on separate Kubernetes nodes, each with its own public address, and 3 or 4 gateways behind an Ingress.
cluster:
  enabled: true
  secretName: opsync
  silos: 3
  separateNodes: true
  gateways: 2
  autoscaler: { enabled: true }
tokens:
  operator: { secretName: opsync-operator }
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
