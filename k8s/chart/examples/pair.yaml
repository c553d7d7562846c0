# Two instances on different Kubernetes nodes. Either can drive the fleet alone.
# To add them to a running release without a warning, see docs/guide/kubernetes-fleet.md.
pair: { enabled: true, secretName: opsync-pair }
networkPolicy: { enabled: true }
