# The headless Service through which OpSync finds the execution clients that it keeps at the tip.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
