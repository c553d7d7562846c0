# Replicas that lack one of the sidecar component's labels.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [op-reth.yaml]
components: [../../../../k8s/components/sidecar]
