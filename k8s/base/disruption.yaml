# Draining works with any number of replicas, but evicts at most one silo and one gateway at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: opsync-silo
spec:
  maxUnavailable: 1
  # During a database outage all silos are unready, but they still drive their clients, and a replacement could not start.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: silo
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: opsync-gateway
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: gateway
