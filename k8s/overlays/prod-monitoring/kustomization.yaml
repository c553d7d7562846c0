# Production with metrics and alerts. Requires the custom resource definitions of the Prometheus Operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: opsync
resources:
  - ../prod
components:
  - ../../components/monitoring
