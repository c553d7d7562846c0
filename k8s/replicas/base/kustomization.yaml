# Replicas of OP Mainnet, each with its op-node in a separate pod. The parent directory adds the sidecar.
# They require Kubernetes 1.34 or later. On older releases, a bad update can take all replicas, because it ignores minReadySeconds.
# They need the Secrets op-reth-jwt (key jwt.hex) and l1 (keys rpc and beacon, both URLs).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [op-reth.yaml, op-node.yaml, services.yaml]
# replica-op-node-N drives op-reth-N, so a lower count leaves the highest replicas to OpSync.
replicas:
  - { name: op-reth, count: 3 }
  - { name: replica-op-node, count: 3 }
# Lagoon needs op-node v1.21.0 or later: see docs/guide/maintain.md.
images:
  - { name: op-reth, newName: registry.example/op-reth, newTag: VERSION }
  - { name: op-node, newName: registry.example/op-node, newTag: VERSION }
