apiVersion: v1
kind: Namespace
metadata:
  name: opsync-dev
  labels:
    # Not "enforce": the namespace may have other pods, such as clients that run as root, which Kubernetes would then reject.
    pod-security.kubernetes.io/warn: restricted
    pod-security.kubernetes.io/audit: restricted
