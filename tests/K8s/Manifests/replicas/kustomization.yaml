# An operator's replicas, with the sidecar component as docs/guide/kubernetes-fleet.md describes it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [op-reth.yaml]
components: [../../../../k8s/components/sidecar]
configMapGenerator:
  - name: opsync-sidecar
    literals:
      - gateways=http://opsync.opsync:8645
      - group=replicas
