# A trial: OpSync monitors the replicas, and cannot change them. Add the other examples to these values.
image: { repository: registry.example/opsync }
config:
  chains:
    - network: op-mainnet
      # From Lagoon on, OP Mainnet needs an op-supernode as its source: see docs/guide/maintain.md.
      source: http://op-supernode:8545/10
      # The source's execution client. Without an endpoint, a block that gossip misses can stall every replica that OpSync drives.
      endpoints: ["http://source-op-reth:8545"]
      # An Ethereum RPC, from which OpSync reads the chain's current signer. Without it, gossip stops when the signer changes.
      l1: http://l1-rpc:8545
      keep: 50GB
fleet:
  service: op-reth-headless
  statefulSet: op-reth
tokens:
  operator: { secretName: opsync-operator }
