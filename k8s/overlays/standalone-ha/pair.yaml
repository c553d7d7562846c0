# Both pods share one template, so each reaches the other through a Service derived from its own name: POD-pair.
apiVersion: v1
kind: Service
metadata:
  name: opsync-0-pair
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: opsync-1
  ports:
    - { name: http, port: 8645, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: opsync-1-pair
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: opsync-0
  ports:
    - { name: http, port: 8645, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: opsync
spec:
  maxUnavailable: 1
  # An unready instance may still drive its clients.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: standalone
