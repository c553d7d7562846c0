# Alerts based on kube-state-metrics.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: opsync-kubernetes
  labels:
    app.kubernetes.io/part-of: opsync
spec:
  groups:
    - name: opsync-kubernetes
      rules:
        - alert: OpSyncNotReady
          expr: kube_pod_status_ready{pod=~"opsync-(silo|gateway)-.*", condition="true"} == 0
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "{{ $labels.pod }} is not ready."
            description: "GET /readyz/reads shows the failing check: the silos, a store or cluster membership. If all pods are unready, check PostgreSQL. A restart does not help while /healthz succeeds."
