# OpSync is the only driver of one pod, and observes the others.
fleet:
  canary: { pods: [op-reth-0], driver: opsync }
  jwt: { secretName: op-reth-jwt }
