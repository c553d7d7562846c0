apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: op-reth
  labels: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
spec:
  serviceName: replicas
  selector:
    matchLabels: { app.kubernetes.io/name: op-reth }
  template:
    metadata:
      labels: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
    spec:
      containers:
        - { name: op-reth, image: op-reth }
