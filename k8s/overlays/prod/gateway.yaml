apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: opsync-gateway
spec:
  minReplicas: 2
  # With three silos, PostgreSQL's default max_connections of 100 allows no more.
  maxReplicas: 5
