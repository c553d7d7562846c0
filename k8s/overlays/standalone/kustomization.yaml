# One "opsync up" with a volume and no database. ../standalone-ha runs two. Create the Secrets first: see docs/reference/standalone.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync
labels:
  - pairs:
      app.kubernetes.io/part-of: opsync
    includeTemplates: true
resources:
  - namespace.yaml
  - opsync.yaml
  - network.yaml
components:
  - ../../components/replicas
images:
  - { name: opsync, newName: registry.example/opsync, newTag: 0.8.0 }
configMapGenerator:
  # A fixed name lets running pods reload a changed configuration instead of being replaced.
  - name: opsync-config
    files: [opsync.json]
    options: { disableNameSuffixHash: true }
