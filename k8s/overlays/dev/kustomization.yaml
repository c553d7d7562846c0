# For a local Kubernetes cluster: one small silo, one gateway and PostgreSQL, with a locally built image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync-dev
resources:
  - namespace.yaml
  - postgres.yaml
  - ../../base
components:
  - ../../components/replicas
# One image serves both roles.
images:
  - { name: opsync-silo, newName: opsync, newTag: 0.8.0 }
  - { name: opsync-gateway, newName: opsync, newTag: 0.8.0 }
configMapGenerator:
  # A fixed name lets running pods reload a changed configuration instead of being replaced.
  - name: opsync-config
    files: [opsync.json]
    options: { disableNameSuffixHash: true }
patches:
  - path: silo.yaml
