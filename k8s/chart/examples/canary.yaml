# OpSync is the only driver of one pod. Use the highest, because scaling the op-nodes down removes its op-node first.
fleet:
  canary: { pods: [op-reth-2], driver: opsync }
  jwt: { secretName: op-reth-jwt }
