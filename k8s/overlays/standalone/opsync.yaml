# The dashboard, the API and the metrics.
apiVersion: v1
kind: Service
metadata:
  name: opsync
  labels:
    app.kubernetes.io/component: standalone
spec:
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: standalone
  ports:
    - { name: http, port: 8645, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opsync
  labels:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: standalone
spec:
  serviceName: opsync
  replicas: 1
  # The instances of an HA pair start independently. An update still replaces one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 30
  revisionHistoryLimit: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: standalone
  template:
    metadata:
      labels:
        app.kubernetes.io/name: opsync
        app.kubernetes.io/component: standalone
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: opsync
          image: opsync
          args: [up, --config, /etc/opsync/opsync.json]
          env:
            # Files, because the environment of a running pod cannot change.
            - { name: OPSYNC_HTTP_TOKENS_0_HASH_FILE, value: /etc/opsync-tokens/operator-hash }
            - { name: OPSYNC_HTTP_TOKENS_1_HASH_FILE, value: /etc/opsync-tokens/metrics-hash }
            # The driver that opsync.json refers to until you set one there. The HA overlay shares that file.
            - { name: DEFAULT_DRIVER, value: opsync }
          ports:
            - { name: http, containerPort: 8645 }
            - { name: libp2p, containerPort: 9223 }
            - { name: discovery, containerPort: 9223, protocol: UDP }
          # The first start after an upgrade may migrate the stored data, so allow 10 minutes.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            timeoutSeconds: 12
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # Stays ready with a full disk, when the status and "opsync blocks prune" are needed most.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: http }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Requests keep arriving until the pod is removed from all endpoints.
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: 500m, memory: 1Gi, ephemeral-storage: 64Mi }
            limits: { memory: 1Gi, ephemeral-storage: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/opsync }
            - { name: config, mountPath: /etc/opsync, readOnly: true }
            - { name: jwt, mountPath: /etc/opsync-jwt, readOnly: true }
            - { name: tokens, mountPath: /etc/opsync-tokens, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: opsync-config }
        - name: jwt
          secret:
            secretName: opsync-jwt
            defaultMode: 0440
            items: [{ key: jwt.hex, path: jwt.hex }]
        - name: tokens
          secret:
            secretName: opsync-tokens
            defaultMode: 0440
            items:
              - { key: operator-hash, path: operator-hash }
              - { key: metrics-hash, path: metrics-hash }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    # Use block storage: SQLite is not safe on a network file system. "keep" in opsync.json limits the stored blocks.
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
