# The cluster's common resources. Overlays add the namespace, configuration and sizes. Create the Secrets manually: see
# docs/reference/cluster.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs:
      app.kubernetes.io/part-of: opsync
    includeTemplates: true
resources:
  - accounts.yaml
  - services.yaml
  - migrate.yaml
  - silo.yaml
  - gateway.yaml
  - disruption.yaml
  - network.yaml
