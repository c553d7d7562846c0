# One small silo, one gateway and a PostgreSQL on a cluster of a laptop, with the image built there.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync-dev
resources:
  - namespace.yaml
  - postgres.yaml
  - ../../base
# One image has both roles.
images:
  - { name: opsync-silo, newName: opsync, newTag: 0.1.0 }
  - { name: opsync-gateway, newName: opsync, newTag: 0.1.0 }
configMapGenerator:
  # The name stays, so pods that run get a change of the settings and are not replaced.
  - name: opsync-config
    files: [opsync.json]
    options: { disableNameSuffixHash: true }
patches:
  - path: silo.yaml
