# The target selects the workloads, so the kind and name here have no effect.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
  annotations:
    opsync/sidecar: "Not added. It requires the labels app.kubernetes.io/name=op-reth and app.kubernetes.io/component=replica."
