# The component adds the sidecar, whose probe decides whether a pod is ready. Do not add op-node here: any container that exits
# makes the pod unready, even while OpSync keeps the client at the tip.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: op-reth
  labels: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
spec:
  serviceName: op-reth-headless
  # A replica that is catching up must not delay the start of the others.
  podManagementPolicy: Parallel
  # A restarted replica that gets no blocks stays ready until its head is 30 s old. An update must stop at such a pod.
  # Kubernetes ignores this before 1.34: see docs/guide/kubernetes.md#rolling-updates.
  minReadySeconds: 60
  selector:
    matchLabels: { app.kubernetes.io/name: op-reth }
  template:
    metadata:
      labels: { app.kubernetes.io/name: op-reth, app.kubernetes.io/component: replica }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: op-reth }
      containers:
        - name: op-reth
          image: op-reth
          command: [op-reth, node]
          args:
            - --chain=optimism
            - --rollup.sequencer=https://mainnet-sequencer.optimism.io
            - --datadir=/data
            - --log.file.directory=/data/logs
            - --http
            - --http.addr=0.0.0.0
            - --authrpc.addr=0.0.0.0
            - --authrpc.jwtsecret=/etc/jwt/jwt.hex
          ports:
            - { name: rpc, containerPort: 8545 }
            - { name: engine, containerPort: 8551 }
          lifecycle:
            # Requests keep arriving until the pod is removed from all endpoints.
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: "4", memory: 16Gi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: jwt, mountPath: /etc/jwt, readOnly: true }
      volumes:
        - { name: jwt, secret: { secretName: op-reth-jwt } }
  # op-reth exits on an empty volume. Size it for a snapshot, and restore that as in docs/guide/kubernetes-fleet.md.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Ti }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: op-reth
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: op-reth }
