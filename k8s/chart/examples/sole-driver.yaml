# The replicas need no op-node. They stall while OpSync is down, so add pair.yaml.
fleet:
  driver: opsync
  canary: { pods: [] }
  jwt: { secretName: op-reth-jwt }
