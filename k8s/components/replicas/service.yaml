# Each selected pod becomes a node ("eachAddress" in opsync.json). A Service selects pods only in its own namespace: if the
# replicas run in another one, create the Service there and use replicas.NAMESPACE.svc as the host in opsync.json.
apiVersion: v1
kind: Service
metadata:
  name: replicas
spec:
  clusterIP: None
  # A replica that is behind is not ready, and must be found in order to catch up.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: op-reth
    app.kubernetes.io/component: replica
  ports:
    - { name: engine, port: 8551 }
    - { name: rpc, port: 8545 }
