# An HA pair: two instances on different Kubernetes nodes, each with its own volume. Either can drive the fleet alone.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync
resources:
  - ../standalone
  - pair.yaml
patches:
  - path: opsync.yaml
