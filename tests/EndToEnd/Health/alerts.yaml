# Unit tests of the alert rules, for 'promtool test rules'.
rule_files: [../../../deploy/monitoring/alerts.yaml, ../../../deploy/monitoring/alerts-kubernetes.yaml]
evaluation_interval: 1m
tests:
  - name: Nodes that are down alert as critical, once for two gateways, until the incident is resolved.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync"}', values: '1x60' }
      - { series: 'opsync_incidents{job="opsync", instance="a", code="nodeUnreachable", severity="critical", chain="op", node="n1"}', values: '1x9 stale' }
      - { series: 'opsync_incidents{job="opsync", instance="b", code="nodeUnreachable", severity="critical", chain="op", node="n1"}', values: '1x9 stale' }
      - { series: 'opsync_incidents{job="opsync", instance="a", code="nodeCatchingUp", severity="notice", chain="op", node="n2"}', values: '1x20' }
    promql_expr_test:
      - { expr: 'count(ALERTS)', eval_time: 5m, exp_samples: [{ labels: '{}', value: 1 }] }
      - { expr: 'count(ALERTS)', eval_time: 15m, exp_samples: [] }
    alert_rule_test:
      - eval_time: 5m
        alertname: OpSyncNodeDown
        exp_alerts:
          - exp_labels: { severity: critical, job: opsync, code: nodeUnreachable, chain: op, node: n1 }
            exp_annotations:
              summary: "op: n1: A node is not responding."
              description: "Check that the node is running and that its URL is correct."
              runbook_url: docs/runbooks/replica-down.md

  - name: Hardfork readiness escalates, and a failed reload alerts.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync"}', values: '1x60' }
      - { series: 'opsync_incidents{job="opsync", code="forkUnknown", severity="warning", chain="op"}', values: '1x9 stale' }
      - { series: 'opsync_incidents{job="opsync", code="forkUnknown", severity="critical", chain="op"}', values: '_x10 1x10' }
      - { series: 'opsync_incidents{job="opsync", code="configurationMistake", severity="warning"}', values: '1x9 stale' }
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="OpSyncForkUnknown", severity="warning"}', value: 1 }
          - { labels: '{alertname="OpSyncConfigurationMistake", severity="warning"}', value: 1 }
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="OpSyncForkUnknown", severity="critical"}', value: 1 }

  - name: A missing health status alerts, unless another gateway has one.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync"}', values: '1x60' }
      - { series: 'opsync_gateway_uptime_seconds{job="opsync", instance="a"}', values: '60+60x20' }
      - { series: 'opsync_verdict{job="opsync", instance="b"}', values: '0x9 stale' }
    promql_expr_test:
      - { expr: 'count(ALERTS)', eval_time: 8m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertname="OpSyncHealthUnknown", alertstate="firing"})', eval_time: 18m, exp_samples: [{ labels: '{}', value: 1 }] }

  - name: Health checks and a caller's own limits do not count as rejected requests.
    interval: 1m
    input_series:
      - series: 'http_server_request_duration_seconds_count{job="opsync", http_response_status_code="503", http_route="/v1/nodes/{node}/health"}'
        values: '0+600x60'
      - series: 'http_server_request_duration_seconds_count{job="opsync", http_response_status_code="429", http_route="/v1/status"}'
        values: '0+600x60'
      - series: 'http_server_request_duration_seconds_count{job="opsync", http_response_status_code="503", http_route="/v1/ranges/"}'
        values: '0+600x60'
      - series: 'opsync_gateway_limit_refusals_total{job="opsync", limit="CallerStreamsMax"}'
        values: '0+600x60'
      - series: 'http_server_request_duration_seconds_count{job="opsync-2", http_response_status_code="503", http_route="/v1/status"}'
        values: '0+600x60'
    alert_rule_test:
      - eval_time: 30m
        alertname: OpSyncCallersRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: opsync-2 }
            exp_annotations:
              summary: "Gateways are rejecting requests."
              description: "opsync_gateway_limit_refusals_total shows the limit. Raise it in http.limits, or run more gateways."
              runbook_url: docs/runbooks/overloaded.md

  - name: A caller's mistake does not alert.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync"}', values: '1x60' }
      - { series: 'opsync_incidents{job="opsync", code="rangeFailed", severity="notice", chain="op"}', values: '1x60' }
      - { series: 'opsync_incidents{job="opsync", code="rangeUnverified", severity="notice", chain="op"}', values: '1x60' }
    promql_expr_test:
      - { expr: 'count(ALERTS)', eval_time: 30m, exp_samples: [] }

  - name: The summary identifies a process by pod or, failing that, by address.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync", instance="10.0.0.5:8645"}', values: '0x20' }
      - { series: 'up{job="opsync", instance="10.0.0.6:8645", pod="opsync-silo-0"}', values: '0x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: OpSyncDown
        exp_alerts:
          - exp_labels: { severity: critical, job: opsync, instance: "10.0.0.5:8645" }
            exp_annotations:
              summary: "10.0.0.5:8645 cannot be scraped."
              description: "Check the process and its log. On Kubernetes, check the pod's events."
              runbook_url: docs/runbooks/opsync-down.md
          - exp_labels: { severity: critical, job: opsync, instance: "10.0.0.6:8645", pod: opsync-silo-0 }
            exp_annotations:
              summary: "opsync-silo-0 cannot be scraped."
              description: "Check the process and its log. On Kubernetes, check the pod's events."
              runbook_url: docs/runbooks/opsync-down.md

  - name: An installation without any pod alerts, from 5 minutes after its last target is gone.
    interval: 1m
    input_series:
      - { series: 'up{job="opsync", pod="opsync-0"}', values: '1x9 stale' }
      - { series: 'up{job="op-reth"}', values: '1x30' }
      - { series: 'kube_statefulset_status_replicas_ready{statefulset="opsync"}', values: '1x9 0x20' }
      - { series: 'kube_statefulset_status_replicas_ready{statefulset="op-reth"}', values: '0x30' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 14m, exp_samples: [] }
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="OpSyncAbsent", severity="critical"}', value: 1 }
          - { labels: '{alertname="OpSyncPodMissing", severity="critical"}', value: 1 }

  - name: The users' Service alerts without a ready pod, whether kube-state-metrics exports Endpoints or EndpointSlices.
    interval: 1m
    input_series:
      - { series: 'kube_service_info{namespace="endpoints", service="op-reth-rpc"}', values: '1x10' }
      - { series: 'kube_endpoint_address{namespace="endpoints", endpoint="op-reth-rpc", ready="true"}', values: '1x4 stale' }
      - { series: 'kube_endpoint_address{namespace="endpoints", endpoint="op-reth-rpc", ready="false"}', values: '1x10' }
      - { series: 'kube_endpoint_address{namespace="endpoints", endpoint="op-reth-headless", ready="true"}', values: '1x10' }
      - { series: 'kube_service_info{namespace="slices", service="op-reth-rpc"}', values: '1x10' }
      - { series: 'kube_endpointslice_endpoints{namespace="slices", endpointslice="op-reth-rpc-x7k2p", ready="true"}', values: '1x6 stale' }
      - { series: 'kube_endpointslice_endpoints{namespace="slices", endpointslice="op-reth-rpc-x7k2p", ready="false"}', values: '1x10' }
      - { series: 'kube_endpointslice_endpoints{namespace="slices", endpointslice="op-reth-rpc-all-b4d9q", ready="true"}', values: '1x10' }
      - { series: 'kube_service_info{namespace="other", service="web"}', values: '1x10' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="OpSyncUsersServiceEmpty", alertstate="firing"})', eval_time: 5m, exp_samples: [] }
      - expr: count by (namespace) (ALERTS{alertname="OpSyncUsersServiceEmpty", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{namespace="endpoints"}', value: 1 }]
      - expr: count by (namespace) (ALERTS{alertname="OpSyncUsersServiceEmpty", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{namespace="endpoints"}', value: 1 }, { labels: '{namespace="slices"}', value: 1 }]

  - name: An installation that never had a pod alerts.
    interval: 1m
    input_series: []
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="OpSyncAbsent", alertstate="firing"})', eval_time: 6m, exp_samples: [{ labels: '{}', value: 1 }] }

  - name: Unready pods of an instance and of a cluster alert, but not a finished migration.
    interval: 1m
    input_series:
      - { series: 'kube_pod_status_ready{pod="opsync-0", condition="true"}', values: '0x10' }
      - { series: 'kube_pod_status_ready{pod="opsync-1", condition="true"}', values: '1x10' }
      - { series: 'kube_pod_status_ready{pod="opsync-silo-2", condition="true"}', values: '0x10' }
      - { series: 'kube_pod_status_ready{pod="opsync-gateway-6d4b-x7k2p", condition="true"}', values: '0x10' }
      - { series: 'kube_pod_status_ready{pod="opsync-migrate-x7k2p", condition="true"}', values: '0x10' }
      - { series: 'kube_pod_status_unschedulable{pod="opsync-silo-3"}', values: '1x10' }
    promql_expr_test:
      - expr: count by (pod) (ALERTS{alertname="OpSyncNotReady", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{pod="opsync-0"}', value: 1 }
          - { labels: '{pod="opsync-silo-2"}', value: 1 }
          - { labels: '{pod="opsync-silo-3"}', value: 1 }
          - { labels: '{pod="opsync-gateway-6d4b-x7k2p"}', value: 1 }
