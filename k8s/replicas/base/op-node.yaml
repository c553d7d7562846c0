# One op-node for each replica. These are removed during the migration, so none of them may be OpSync's trusted source.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: replica-op-node
spec:
  serviceName: replica-op-node
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: replica-op-node }
  template:
    metadata:
      labels: { app.kubernetes.io/name: replica-op-node }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: op-node
          image: op-node
          command: [op-node]
          args:
            - --network=op-mainnet
            - --l2=http://op-reth-$(POD_INDEX).op-reth-headless:8551
            - --l2.enginekind=reth
            - --l2.jwt-secret=/etc/jwt/jwt.hex
            # From Lagoon on, only an op-supernode derives OP Mainnet. Use OpSync's trusted source.
            - --l2.follow.source=http://op-supernode:8545/10
          env:
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            - name: OP_NODE_L1_ETH_RPC
              valueFrom: { secretKeyRef: { name: l1, key: rpc } }
            - name: OP_NODE_L1_BEACON
              valueFrom: { secretKeyRef: { name: l1, key: beacon } }
          # op-node writes its P2P key and its peer databases here.
          workingDir: /data
          resources:
            requests: { cpu: 500m, memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: jwt, mountPath: /etc/jwt, readOnly: true }
      volumes:
        - { name: data, emptyDir: {} }
        - { name: jwt, secret: { secretName: op-reth-jwt } }
