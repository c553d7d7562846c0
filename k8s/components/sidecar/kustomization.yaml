# Adds "opsync sidecar" to the replicas' pods. Use it in the kustomization that deploys them: see docs/guide/kubernetes-fleet.md.
# It needs a ConfigMap and a Secret, both named opsync-sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: container.yaml
    target:
      kind: StatefulSet|Deployment
      labelSelector: app.kubernetes.io/name=op-reth,app.kubernetes.io/component=replica
  - path: volume.yaml
    target:
      kind: StatefulSet|Deployment
      labelSelector: app.kubernetes.io/name=op-reth,app.kubernetes.io/component=replica
  # Kustomize ignores a patch that selects nothing, so each skipped workload gets an annotation with the reason.
  - path: skipped.yaml
    target: { kind: StatefulSet|Deployment, labelSelector: app.kubernetes.io/name!=op-reth }
  - path: skipped.yaml
    target: { kind: StatefulSet|Deployment, labelSelector: app.kubernetes.io/component!=replica }
