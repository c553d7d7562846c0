# Alert rules for Prometheus. After a change, regenerate the last group and the copy for the Prometheus operator:
# OPSYNC_WRITE_DOCS=1 dotnet test -c Release tests/Conventions --filter ConditionTests
# Replace the prefix of each runbook_url with the URL at which you host the runbooks.
groups:
  # Problems that OpSync cannot report as incidents, and capacity warnings.
  - name: opsync-service
    rules:
      - alert: OpSyncDown
        expr: up{job=~"opsync.*"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} cannot be scraped."
          description: "Check the process and its log. On Kubernetes, check the pod's events."
          runbook_url: docs/runbooks/opsync-down.md
      # A pod that is pending or deleted is not a target, so OpSyncDown cannot fire for it. If this Prometheus scrapes several
      # installations, copy the rule for each job and namespace.
      - alert: OpSyncAbsent
        expr: absent(up{job=~"opsync.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has no OpSync target, so no incident alert can fire."
          description: "Check that OpSync is deployed, that its pods are not pending, and that the scrape job's name starts with opsync."
          runbook_url: docs/runbooks/opsync-down.md
      - alert: OpSyncHealthUnknown
        expr: max by (job, namespace) (opsync_gateway_uptime_seconds) unless max by (job, namespace) (opsync_verdict)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The health status is unavailable, so no incident alert can fire."
          description: "Check the logs of the gateways and silos, and the database."
          runbook_url: docs/runbooks/opsync-down.md
      - alert: OpSyncSlowStore
        expr: |
          histogram_quantile(
            0.99, sum by (job, namespace, le) (rate(opsync_storage_commit_duration_seconds_bucket[10m]))
          ) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The 99th percentile of store commit latency is above 1 s."
          description: "Use a faster disk, or move other workloads off it."
          runbook_url: docs/runbooks/overloaded.md
      - alert: OpSyncBudgetFull
        expr: opsync_silo_budget_used_bytes / opsync_silo_budget_capacity_bytes > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} uses more than 90% of its memory budget."
          description: "If the store is also slow, fix that first. Otherwise raise memoryBudgetMib together with the memory limit, or open fewer ranges at a time."
          runbook_url: docs/runbooks/overloaded.md
      # A caller at its own limit gets 429. A 503 for ranges, states and downloads may only tell a caller to wait for its own work.
      - alert: OpSyncCallersRefused
        expr: |
          sum by (job, namespace) (
            rate(http_server_request_duration_seconds_count{
              job=~"opsync.*", http_response_status_code="503",
              http_route!~".*/(health|healthz|readyz|readyz/reads|ranges|states|blocks)/?"
            }[5m])
          ) > 1
          or sum by (job, namespace) (rate(opsync_gateway_limit_refusals_total{limit=~"StreamsMax|BlockLoadsMax"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Gateways are rejecting requests."
          description: "opsync_gateway_limit_refusals_total shows the limit. Raise it in http.limits, or run more gateways."
          runbook_url: docs/runbooks/overloaded.md
      - alert: OpSyncCrowded
        expr: |
          sum by (job, namespace, pod, instance, limit) (
            rate(opsync_libp2p_limit_refusals_total{limit=~"InboundConnectionsMax|HandshakesMax|HandshakeRate"}[10m])
          ) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} is rejecting inbound peers at the limit {{ $labels.limit }}."
          description: "Raise the limit. If one network uses all slots, block it with `opsync peers block`."
          runbook_url: docs/runbooks/overloaded.md
  # Generated from src/Contracts/Monitoring/Conditions.cs. OpSync has already applied each incident's grace period, and supplies
  # the severity label.
  - name: opsync-incidents
    rules:
      - alert: OpSyncNodeDown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeUnreachable"}[1m]))
        labels: { code: nodeUnreachable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node is not responding."
          description: "Check that the node is running and that its URL is correct."
          runbook_url: docs/runbooks/replica-down.md
      - alert: OpSyncNodeDown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeRefusing"}[1m]))
        labels: { code: nodeRefusing }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node rejects OpSync's requests or blocks."
          description: "Run 'opsync nodes list' for the reason. Check the JWT secret, the chain and the client version."
          runbook_url: docs/runbooks/replica-down.md
      - alert: OpSyncNodeDown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeStopped"}[1m]))
        labels: { code: nodeStopped }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}OpSync stopped sending blocks to a node because continuing is unsafe."
          description: "Run 'opsync nodes list' for the reason and the fix."
          runbook_url: docs/runbooks/wrong-branch.md
      - alert: OpSyncNodeUnknown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeUnknown"}[1m]))
        labels: { code: nodeUnknown }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The status of a node is unavailable."
          description: "Check OpSync's log, and the database or data directory."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncNodeRpcClosed
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeRpcClosed"}[1m]))
        labels: { code: nodeRpcClosed }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A client's RPC port is closed or failing, although its Engine API responds."
          description: "Check the client's HTTP flags. If the port has moved, correct nodes[].rpc."
          runbook_url: docs/runbooks/replica-down.md
      - alert: OpSyncNodeDiverged
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeDiverged"}[1m]))
        labels: { code: nodeDiverged }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node follows a non-canonical branch."
          description: "After a reorg by the sequencer, the client's op-node follows once the batch is on L1. Otherwise restart the op-node, or stop it so that OpSync reorgs the client."
          runbook_url: docs/runbooks/wrong-branch.md
      - alert: OpSyncNodeFinalityConflict
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeFinalityConflict"}[1m]))
        labels: { code: nodeFinalityConflict }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A client and OpSync have finalized different blocks at the same height."
          description: "Look up that height on an independent node. If the client is wrong, restore it from a snapshot. If OpSync is wrong, run 'opsync nodes pause --all --for 24h' and check the trusted source."
          runbook_url: docs/runbooks/wrong-branch.md
      - alert: OpSyncNodeStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeStalled"}[1m]))
        labels: { code: nodeStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}An observed client stalled. As a fallback, OpSync would have taken over."
          description: "Check the client's op-node. OpSync only observes this client, so it sends no blocks."
          runbook_url: docs/runbooks/op-node-stopped.md
      - alert: OpSyncNodePausedUnreachable
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodePausedUnreachable"}[1m]))
        labels: { code: nodePausedUnreachable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A paused node is not responding."
          description: "Start the node, unless it is down for maintenance."
          runbook_url: docs/runbooks/replica-down.md
      - alert: OpSyncNodeRpcMismatch
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeRpcMismatch"}[1m]))
        labels: { code: nodeRpcMismatch }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node's rpc URL and its Engine API reported different heads."
          description: "Set nodes[].rpc to this client's own port. The incident resolves once the port has agreed for 5 minutes."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncNodeRpcUnknown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeRpcUnknown"}[1m]))
        labels: { code: nodeRpcUnknown }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node's rpc URL has given no result for 5 minutes, so health checks cannot test it."
          description: "Check the client's HTTP flags, nodes[].rpc and any firewall. If OpSync must not reach that port, remove nodes[].rpc."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncSidecarRejected
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sidecarRejected"}[1m]))
        labels: { code: sidecarRejected }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}For 2 minutes, a node's sidecar or load balancer has used a token that is no longer valid."
          description: "Give it the current read token. A sidecar rereads --token-file, but needs a restart for OPSYNC_TOKEN."
          runbook_url: docs/runbooks/health-check-lost.md
      - alert: OpSyncNodeNotInDns
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeNotInDns"}[1m]))
        labels: { code: nodeNotInDns }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}DNS discovery removed a node, but its health checks have continued for 2 minutes."
          description: "Set publishNotReadyAddresses: true on the headless Service. If the replica is gone, remove it from the load balancer."
          runbook_url: docs/runbooks/health-check-lost.md
      - alert: OpSyncNodeLags
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeBehind"}[1m]))
        labels: { code: nodeBehind }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node is behind the tip and is not catching up."
          description: "Run 'opsync nodes list' to see what the node is waiting for, and check the node's log."
          runbook_url: docs/runbooks/replica-behind.md
      - alert: OpSyncNodeFailover
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeFailover"}[1m]))
        labels: { code: nodeFailover }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A client's op-node stopped driving it, and OpSync took over."
          description: "Check the op-node. OpSync returns to standby when it is back. If it was removed on purpose, set nodes[].driver to 'opsync'."
          runbook_url: docs/runbooks/op-node-stopped.md
      - alert: OpSyncNodeNotDeriving
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeNotDeriving"}[1m]))
        labels: { code: nodeNotDeriving }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node's own op-node leaves its safe or finalized head far behind OpSync's."
          description: "Check the op-node's L1 and beacon endpoints, and its log. For a light op-node, check the node that it follows."
          runbook_url: docs/runbooks/op-node-stopped.md
      - alert: OpSyncNodeCrashLoop
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeCrashLoop"}[1m]))
        labels: { code: nodeCrashLoop }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node went down and came back at least 3 times in 10 minutes."
          description: "Check the node's log, memory limit and disk."
          runbook_url: docs/runbooks/replica-down.md
      - alert: OpSyncNodeSecondDriver
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeSecondDriver"}[1m]))
        labels: { code: nodeSecondDriver }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Another program also drives a client whose driver is set to 'opsync'."
          description: "Stop the client's op-node, or set nodes[].driver to 'any' so that OpSync stays on standby."
          runbook_url: docs/runbooks/op-node-stopped.md
      - alert: OpSyncNodeTooSlow
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeTooSlow"}[1m]))
        labels: { code: nodeTooSlow }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}An execution client takes longer than the block time to execute a block."
          description: "Check the client's disk and CPU."
          runbook_url: docs/runbooks/replica-behind.md
      - alert: OpSyncNodeTwice
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeTwice",severity!="notice"}[1m]))
        labels: { code: nodeTwice }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Two configured nodes are the same execution client."
          description: "Correct the URL of one node, or remove it."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncForkUnknown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="forkUnknown"}[1m]))
        labels: { code: forkUnknown }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Nodes are not configured for the next hardfork."
          description: "Upgrade the nodes before the hardfork activates."
          runbook_url: docs/runbooks/hardfork.md
      - alert: OpSyncForkTimeMismatch
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="forkTimeMismatch"}[1m]))
        labels: { code: forkTimeMismatch }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Nodes plan a hardfork at a time that is not in the chain's schedule."
          description: "If the hardfork was postponed or canceled, upgrade the nodes or remove their override. Otherwise update OpSync or its rollup config."
          runbook_url: docs/runbooks/hardfork.md
      - alert: OpSyncChainStandsStill
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="chainSilent"}[1m]))
        labels: { code: chainSilent }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}No new blocks are arriving."
          description: "If a block explorer shows newer blocks, check the peers, the trusted source and the network. Otherwise the sequencer has stopped."
          runbook_url: docs/runbooks/no-new-blocks.md
      - alert: OpSyncNoReplicaServing
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="noReplicaServing"}[1m]))
        labels: { code: noReplicaServing }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}All replicas of a chain fail their health checks, or pass only by failing open."
          description: "Users get old blocks or errors. Run 'opsync nodes list', and resume, undrain or repair a replica."
          runbook_url: docs/runbooks/no-replica.md
      - alert: OpSyncChainBehind
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="chainBehind"}[1m]))
        labels: { code: chainBehind }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Blocks below the tip are missing, and the backfill is not progressing."
          description: "Run 'opsync status' to see what the backfill is waiting for, usually peers or disk space."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncUnreadable
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="unreadable"}[1m]))
        labels: { code: unreadable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The status of a chain is unavailable."
          description: "Check OpSync's log, and the database or data directory."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncTipUnknown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="tipUnknown"}[1m]))
        labels: { code: tipUnknown }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The tip of a chain is unknown."
          description: "Configure a trusted source, or the sequencer's signer address and gossip peers."
          runbook_url: docs/runbooks/no-new-blocks.md
      - alert: OpSyncSafeHeadStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="safeHeadStalled"}[1m]))
        labels: { code: safeHeadStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A block has waited for its batch for 55% of the sequencing window, or longer on a chain with longer batches."
          description: "Check the chain's batcher and the trusted source's L1 endpoint. Unsafe blocks are reorged out when the window ends."
          runbook_url: docs/runbooks/finality-stalled.md
      - alert: OpSyncFinalityStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="finalityStalled"}[1m]))
        labels: { code: finalityStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A safe block has waited for finality for 40% of the sequencing window, plus any Alt-DA windows."
          description: "Check that L1 is finalizing, and that the trusted source's L1 endpoint reports finalized blocks."
          runbook_url: docs/runbooks/finality-stalled.md
      - alert: OpSyncSourceSilent
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceSilent"}[1m]))
        labels: { code: sourceSilent }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source is not responding."
          description: "Start the source, or correct chains[].source."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourceStopped
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceStopped"}[1m]))
        labels: { code: sourceStopped }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source responds, but has stopped deriving blocks from L1."
          description: "Check the source's L1 and beacon endpoints, and its log."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourceLate
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceLate"}[1m]))
        labels: { code: sourceLate }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source is minutes behind the others, or derives more slowly than the chain."
          description: "Check the source's L1 and beacon endpoints, and its load."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourceElsewhere
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceElsewhere"}[1m]))
        labels: { code: sourceElsewhere }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source is on a different branch than the majority."
          description: "Check whether the source missed a hardfork, and upgrade it."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourcesDiffer
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourcesDiffer"}[1m]))
        labels: { code: sourcesDiffer }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The trusted sources diverge from each other or from the sequencer."
          description: "Run 'opsync status' for the block at which they diverge. Check whether a source missed a hardfork."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourceWrongChain
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceWrongChain"}[1m]))
        labels: { code: sourceWrongChain }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source belongs to another chain and is ignored."
          description: "Correct chains[].source."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSourceForkMismatch
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceForkMismatch"}[1m]))
        labels: { code: sourceForkMismatch }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A trusted source and OpSync have different hardfork times."
          description: "Upgrade the source if its time is missing or wrong; from that time on, its safe and finalized heads need the sequencer's signature. If the time has passed, resync the source's execution client first, because an upgrade keeps the dead branch. If the source's time is right, upgrade OpSync or update chains[].rollup."
          runbook_url: docs/runbooks/hardfork.md
      - alert: OpSyncFinalityHeld
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="finalityHeld"}[1m]))
        labels: { code: finalityHeld }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A client rejects an unsigned block that the trusted sources report as safe."
          description: "Check whether the source or the client missed a hardfork. Finality resumes when the client executes the block or is removed, or when the source leaves that branch."
          runbook_url: docs/runbooks/hardfork.md
      - alert: OpSyncSourceMissing
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="sourceMissing"}[1m]))
        labels: { code: sourceMissing }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A chain with nodes no longer has a trusted source."
          description: "Set chains[].source. Without it, the safe and finalized heads do not advance."
          runbook_url: docs/runbooks/source-failing.md
      - alert: OpSyncSignerUnknown
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="signerUnknown"}[1m]))
        labels: { code: signerUnknown }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Gossiped blocks are signed by an unknown key and are rejected."
          description: "The sequencer has probably changed its key. Set chains[].l1 to read the signer from L1, or set chains[].signer to the address that the chain's operator publishes."
          runbook_url: docs/runbooks/no-new-blocks.md
      - alert: OpSyncGossipSilent
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="gossipSilent",severity!="notice"}[1m]))
        labels: { code: gossipSilent }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A chain with gossip receives no blocks by gossip, so it depends on its trusted sources."
          description: "Run 'opsync doctor'. Add an op-node of the chain to chains[].peers, or allow outbound TCP and UDP for discovery."
          runbook_url: docs/runbooks/no-new-blocks.md
      - alert: OpSyncNoPeers
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="noPeers"}[1m]))
        labels: { code: noPeers }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Blocks are needed, but no peer or RPC endpoint is usable."
          description: "Run 'opsync peers list' to see why each peer is unusable."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncPeerUnreachable
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="peerUnreachable"}[1m]))
        labels: { code: peerUnreachable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A configured peer or RPC endpoint is unusable, or keeps failing for some blocks."
          description: "Run 'opsync peers show ID' for details."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="rangeStalled"}[1m]))
        labels: { code: rangeStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A requested range is receiving no blocks."
          description: "Run 'opsync ranges' to see what each range is waiting for."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncRangeFailed
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="rangeFailed",severity!="notice"}[1m]))
        labels: { code: rangeFailed }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A requested range failed."
          description: "Run 'opsync ranges' for the reason, then request the range again."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncStreamStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="streamStalled"}[1m]))
        labels: { code: streamStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Streams are waiting for a block that cannot be fetched."
          description: "Add an RPC endpoint that has the block, or a trusted source that supplies its anchor."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncStateStalled
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="stateStalled"}[1m]))
        labels: { code: stateStalled }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A state sync is not progressing."
          description: "Add a peer or execution client that serves the state of that block."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncStateFailed
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="stateFailed"}[1m]))
        labels: { code: stateFailed }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A state sync failed."
          description: "Start the state sync again at a more recent block."
          runbook_url: docs/runbooks/backfill-stalled.md
      - alert: OpSyncChainNotLoaded
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="chainNotLoaded"}[1m]))
        labels: { code: chainNotLoaded }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A chain's settings or rollup file failed to load. The other chains are not affected."
          description: "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncNodeNotLoaded
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="nodeNotLoaded"}[1m]))
        labels: { code: nodeNotLoaded }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A node's entry is invalid, so OpSync does not drive that node."
          description: "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncConfigurationMistake
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="configurationMistake"}[1m]))
        labels: { code: configurationMistake }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A configuration reload failed. The previous configuration stays in use."
          description: "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncConfigurationFileMissing
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="configurationFileMissing"}[1m]))
        labels: { code: configurationFileMissing }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A file that the configuration refers to is missing."
          description: "Restore the file, or mount its volume."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncConfigurationNotApplied
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="configurationNotApplied"}[1m]))
        labels: { code: configurationNotApplied }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A configuration change was not applied, or cannot be detected."
          description: "If the change is unintended, revert it. Otherwise restart OpSync."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncSecretInMemory
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="secretInMemory"}[1m]))
        labels: { code: secretInMemory }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}OpSync uses a secret that is no longer in its file, and will lose it at its next restart."
          description: "Do not restart OpSync yet. Restart the clients with their new JWT secret, or restore the file."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncDnsFailing
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="dnsFailing"}[1m]))
        labels: { code: dnsFailing }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}DNS lookups fail, so new and replaced pods get no blocks."
          description: "Check the DNS servers, and that OpSync can reach them."
          runbook_url: docs/runbooks/health-check-lost.md
      - alert: OpSyncStoreFull
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="storeFull"}[1m]))
        labels: { code: storeFull }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The block store cannot accept blocks."
          description: "Free space with 'opsync blocks prune --gateway URL --below N', or enlarge the disk. OpSync resumes automatically."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncDatabaseUnavailable
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="databaseUnavailable"}[1m]))
        labels: { code: databaseUnavailable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}OpSync or one of its silos cannot reach PostgreSQL."
          description: "Check PostgreSQL and the network path to it. Do not restart OpSync, which cannot start without the database."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncPoolerExhausted
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="poolerExhausted"}[1m]))
        labels: { code: poolerExhausted }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The connection pooler in front of PostgreSQL has no free connection."
          description: "Enlarge the pool: in PgBouncer, raise default_pool_size and max_client_conn. max_connections must allow as many."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncStoreUnstable
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="storeUnstable"}[1m]))
        labels: { code: storeUnstable }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}Writes failed on 3 separate occasions in 10 minutes."
          description: "OpSync's log has the errors. Check the disk, or PostgreSQL and the network path to it."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncSiloLost
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="siloLost"}[1m]))
        labels: { code: siloLost }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A silo is not responding, or was declared dead and has not been replaced."
          description: "Check the silo's machine, network and log, and start the silo again."
          runbook_url: docs/runbooks/opsync-down.md
      - alert: OpSyncSiloCrashLoop
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="siloCrashLoop"}[1m]))
        labels: { code: siloCrashLoop }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A silo was lost at least 3 times in 30 minutes."
          description: "Check the silo's log, memory limit and CPU limit."
          runbook_url: docs/runbooks/opsync-down.md
      - alert: OpSyncClockOff
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="clockOff"}[1m]))
        labels: { code: clockOff }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The system clock is skewed."
          description: "Run a time service such as chrony. Block validation and Engine API tokens depend on the clock."
          runbook_url: docs/runbooks/no-new-blocks.md
      - alert: OpSyncDiskFills
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="diskFills"}[1m]))
        labels: { code: diskFills }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The disk will be full within 7 days."
          description: "Set a retention limit with --keep, free space with 'opsync blocks prune --gateway URL --below N', or enlarge the disk."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncPruningPending
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="pruningPending"}[1m]))
        labels: { code: pruningPending }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A changed retention policy will delete many blocks or receipts within 10 minutes."
          description: "If that is unintended, correct the setting now. To delete blocks immediately, run 'opsync blocks prune --gateway URL --below N'."
          runbook_url: docs/runbooks/store-failing.md
      - alert: OpSyncCertificateEnds
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="certificateEnds"}[1m]))
        labels: { code: certificateEnds }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}A TLS certificate has expired or expires soon."
          description: "Renew the certificate. Connections fail once it has expired."
          runbook_url: docs/runbooks/config-error.md
      - alert: OpSyncPairSilent
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="pairSilent"}[1m]))
        labels: { code: pairSilent }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The other instance of the HA pair is unreachable."
          description: "Check the other instance and the network. The instances resynchronize when they reconnect."
          runbook_url: docs/runbooks/opsync-down.md
      - alert: OpSyncPairMismatch
        expr: max by (job, namespace, code, severity, chain, node) (max_over_time(opsync_incidents{code="pairMismatch",severity!="notice"}[1m]))
        labels: { code: pairMismatch }
        annotations:
          summary: "{{ with $labels.chain }}{{ . }}: {{ end }}{{ with $labels.node }}{{ . }}: {{ end }}The instances of the HA pair have different nodes or chain settings."
          description: "Make the same change on both instances. Configuration files are not replicated."
          runbook_url: docs/runbooks/config-error.md
