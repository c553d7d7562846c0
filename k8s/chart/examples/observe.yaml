# A trial: OpSync monitors the replicas, and cannot change them. Add the other examples to these values.
image: { repository: registry.example/opsync }
config:
  chains:
    - { network: op-mainnet, source: "http://op-node:9545", keep: 50GB }
fleet:
  service: op-reth-headless
  statefulSet: op-reth
tokens:
  operator: { secretName: opsync-operator }
