# Replicas of OP Mainnet that keep serving when an op-node crashes: see docs/guide/kubernetes-fleet.md.
# They require Kubernetes 1.34 or later: see base/kustomization.yaml.
# The sidecars need the Secret opsync-reader (key token).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [base]
components: [../components/sidecar]
images:
  - { name: opsync, newName: registry.example/opsync, newTag: 0.9.0 }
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
