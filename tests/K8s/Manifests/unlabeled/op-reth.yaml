apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: without-component
  labels: { app.kubernetes.io/name: op-reth }
spec:
  template:
    spec:
      containers: [{ name: op-reth, image: op-reth }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: without-name
  labels: { app.kubernetes.io/component: replica }
spec:
  template:
    spec:
      containers: [{ name: op-reth, image: op-reth }]
