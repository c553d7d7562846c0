# Two instances on different Kubernetes nodes. Either can drive the fleet alone.
pair: { enabled: true, secretName: opsync-pair }
networkPolicy: { enabled: true }
