# The replicas keep their op-nodes, and OpSync takes over while one of them fails.
fleet:
  driver: any
  jwt: { secretName: op-reth-jwt }
