apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: opsync
  labels:
    app.kubernetes.io/part-of: opsync
spec:
  jobLabel: app.kubernetes.io/part-of
  selector:
    matchLabels:
      app.kubernetes.io/part-of: opsync
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [silo, gateway, standalone] }
  endpoints:
    - port: health
      path: /metrics
      interval: 30s
      scrapeTimeout: 10s
    - port: http
      path: /metrics
      interval: 30s
      scrapeTimeout: 10s
      authorization:
        credentials: { name: opsync-tokens, key: metrics }
