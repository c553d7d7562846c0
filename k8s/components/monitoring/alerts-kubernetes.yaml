# Generated from deploy/monitoring/alerts-kubernetes.yaml.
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
          expr: kube_pod_status_ready{pod=~"opsync-([0-9]+|silo-.*|gateway-.*)", condition="true"} == 0
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "{{ $labels.pod }} is not ready."
            description: "GET /readyz/reads shows the failing check: the silos, a store or cluster membership. If all pods of a cluster are unready, check PostgreSQL. A restart does not help while /healthz succeeds."
            runbook_url: docs/runbooks/opsync-down.md
        # A pod that is unscheduled or cannot be created has no Ready condition.
        - alert: OpSyncPodMissing
          expr: kube_statefulset_status_replicas_ready{statefulset=~"opsync(-silo)?"} == 0
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "The StatefulSet {{ $labels.statefulset }} has no ready pod."
            description: "Check the events of the StatefulSet, its pods and their volume claims."
            runbook_url: docs/runbooks/opsync-down.md
