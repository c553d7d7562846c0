apiVersion: v2
name: opsync
description: Keeps a fleet of OP Stack nodes at the chain tip, as one instance, an HA pair or a cluster of silos and gateways.
type: application
version: 0.9.0
appVersion: 0.9.0
# On older releases, a StatefulSet ignores minReadySeconds during an update, so a bad update can take all pods.
kubeVersion: ">=1.34.0-0"
keywords: [optimism, op-stack, op-reth, ethereum]
