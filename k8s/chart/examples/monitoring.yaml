# For kube-prometheus-stack, which selects monitors and rules by the name of its release.
tokens:
  reader: { secretName: opsync-reader }
monitoring:
  serviceMonitor:
    enabled: true
    labels: { release: kube-prometheus-stack }
  rules:
    enabled: true
    labels: { release: kube-prometheus-stack }
    runbookBaseUrl: https://git.example/opsync/blob/main/docs/runbooks
  dashboard: { enabled: true }
