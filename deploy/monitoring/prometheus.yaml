# Scrape configuration and rules for a plain Prometheus. Copy it next to alerts.yaml, or merge it into your configuration.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  # One job per OpSync instance or cluster. The alert rules select jobs whose names start with "opsync".
  - job_name: opsync
    # If the gateway has tokens, use one with the read scope:
    # authorization: { credentials_file: opsync.token }
    static_configs:
      - targets: ["127.0.0.1:8645"]   # for a cluster: each gateway, and each silo's health.listen
