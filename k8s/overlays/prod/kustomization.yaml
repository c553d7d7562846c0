# Three silos on three nodes, each reachable for libp2p under an address of its own, two to ten gateways.
# ../prod-monitoring adds metrics and alerts.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync
resources:
  - namespace.yaml
  - ../../base
  - peering.yaml
# One image has both roles.
images:
  - { name: opsync-silo, newName: registry.example/opsync, newTag: 0.1.0 }
  - { name: opsync-gateway, newName: registry.example/opsync, newTag: 0.1.0 }
configMapGenerator:
  # The name stays, so pods that run get a change of the settings and are not replaced.
  - name: opsync-config
    files: [opsync.json]
    options: { disableNameSuffixHash: true }
patches:
  - path: silo.yaml
  - path: gateway.yaml
