# Replicas of OP Mainnet that keep serving when an op-node crashes: see docs/guide/kubernetes.md.
# They need the Secrets op-reth-jwt (key jwt.hex), opsync-reader (key token) and l1 (keys rpc and beacon, both URLs).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [op-reth.yaml, op-node.yaml, services.yaml]
components: [../components/sidecar]
# replica-op-node-N drives op-reth-N, so a lower count leaves the highest replicas to OpSync.
replicas:
  - { name: op-reth, count: 3 }
  - { name: replica-op-node, count: 3 }
images:
  - { name: op-reth, newName: registry.example/op-reth, newTag: VERSION }
  - { name: op-node, newName: registry.example/op-node, newTag: VERSION }
  - { name: opsync, newName: registry.example/opsync, newTag: 0.5.0 }
configMapGenerator:
  - name: opsync-sidecar
    literals: ["gateways=http://opsync:8645", group=op-reth]
patches:
  # The sidecars share the chart's read token.
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: op-reth }
      spec:
        template:
          spec:
            volumes: [{ name: opsync-token, secret: { secretName: opsync-reader } }]
