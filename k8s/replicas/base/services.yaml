# For users: only the replicas that are ready. The alert OpSyncUsersServiceEmpty has this name.
apiVersion: v1
kind: Service
metadata:
  name: op-reth-rpc
spec:
  selector: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
  ports:
    - { name: rpc, port: 8545, targetPort: rpc }
---
# For OpSync and the op-nodes, which must also reach a replica that is behind, and therefore not ready.
apiVersion: v1
kind: Service
metadata:
  name: op-reth-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
  ports:
    - { name: engine, port: 8551, targetPort: engine }
    - { name: rpc, port: 8545, targetPort: rpc }
