apiVersion: v1
kind: Namespace
metadata:
  name: opsync
  labels:
    pod-security.kubernetes.io/enforce: restricted
