# A trial: OpSync monitors the replicas, and cannot change them. Add the other examples to these values.
image: { repository: registry.example/opsync }
config:
  chains:
    - network: op-mainnet
      source: http://source-op-node:9545
      # The source's execution client. Without an endpoint, a block that gossip misses can stall every replica that OpSync drives.
      endpoints: ["http://source-op-reth:8545"]
      keep: 50GB
fleet:
  service: op-reth-headless
  statefulSet: op-reth
tokens:
  operator: { secretName: opsync-operator }
