# Three silos on separate Kubernetes nodes, each with its own libp2p address, and 2 to 5 gateways.
# ../prod-monitoring adds metrics and alerts.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync
resources:
  - namespace.yaml
  - ../../base
  - peering.yaml
components:
  - ../../components/replicas
# One image serves both roles.
images:
  - { name: opsync-silo, newName: registry.example/opsync, newTag: 0.8.0 }
  - { name: opsync-gateway, newName: registry.example/opsync, newTag: 0.8.0 }
configMapGenerator:
  # A fixed name lets running pods reload a changed configuration instead of being replaced.
  - name: opsync-config
    files: [opsync.json]
    options: { disableNameSuffixHash: true }
patches:
  - path: silo.yaml
  - path: gateway.yaml
