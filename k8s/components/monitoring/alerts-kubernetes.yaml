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
          # An unschedulable pod, such as an added silo for which no node has room, has no Ready condition.
          expr: >-
            kube_pod_status_ready{pod=~"opsync-([0-9]+|silo-.*|gateway-.*)", condition="true"} == 0
            or kube_pod_status_unschedulable{pod=~"opsync-([0-9]+|silo-.*|gateway-.*)"} == 1
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "{{ $labels.pod }} is not ready."
            description: "GET /readyz/reads shows the failing check: the silos, a store or cluster membership. If all pods of a cluster are unready, check PostgreSQL. A restart does not help while /healthz succeeds."
            runbook_url: docs/runbooks/opsync-down.md
        # A pod that cannot be created has no metrics at all.
        - alert: OpSyncPodMissing
          expr: kube_statefulset_status_replicas_ready{statefulset=~"opsync(-silo)?"} == 0
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "The StatefulSet {{ $labels.statefulset }} has no ready pod."
            description: "Check the events of the StatefulSet, its pods and their volume claims."
            runbook_url: docs/runbooks/opsync-down.md
        # Replace op-reth-rpc with the Service that your users call. kube-state-metrics exports Endpoints, EndpointSlices or both.
        - alert: OpSyncUsersServiceEmpty
          expr: >-
            kube_service_info{service="op-reth-rpc"}
            unless on (namespace) kube_endpoint_address{endpoint="op-reth-rpc", ready="true"}
            unless on (namespace) kube_endpointslice_endpoints{endpointslice=~"op-reth-rpc-[a-z0-9]{5}", ready="true"}
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: "The Service {{ $labels.service }} has no ready pod, so users' requests are refused."
            description: "Find the unready container of the replicas' pods, and check the Service's selector. OpSync may report the replicas as serving."
            runbook_url: docs/runbooks/no-replica.md
