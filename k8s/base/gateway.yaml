apiVersion: apps/v1
kind: Deployment
metadata:
  name: opsync-gateway
  labels:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: gateway
spec:
  # The autoscaler sets the number of replicas.
  minReadySeconds: 5
  revisionHistoryLimit: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/name: opsync
        app.kubernetes.io/component: gateway
    spec:
      serviceAccountName: opsync-client
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: opsync
              app.kubernetes.io/component: gateway
      containers:
        - name: gateway
          image: opsync-gateway
          args: [gateway, --config, /etc/opsync/opsync.json]
          env:
            - name: OPSYNC_POSTGRES
              valueFrom: { secretKeyRef: { name: opsync-postgres, key: connection-string } }
            # Files, because the environment of a running pod cannot change.
            - { name: OPSYNC_HTTP_TOKENS_0_HASH_FILE, value: /etc/opsync-tokens/operator-hash }
            - { name: OPSYNC_HTTP_TOKENS_1_HASH_FILE, value: /etc/opsync-tokens/metrics-hash }
          ports:
            - { name: http, containerPort: 8645 }
          # Liveness requires only that the process responds. A gateway opens its port once it has reached its cluster, and may
          # wait a day for that: after restarts, the kubelet's backoff would outlast the outage.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 12
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # Readiness requires that silos respond. A gateway stays ready while the database is full or unreachable, because the
          # status, node health and "opsync blocks prune" are needed then. /readyz checks all functions.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: http }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Requests keep arriving until the pod is removed from all endpoints.
            preStop: { sleep: { seconds: 10 } }
          resources:
            # Memory: docs/reference/cluster.md, "Sizing".
            requests: { cpu: 250m, memory: 768Mi, ephemeral-storage: 64Mi }
            limits: { memory: 768Mi, ephemeral-storage: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/opsync, readOnly: true }
            - { name: tokens, mountPath: /etc/opsync-tokens, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: opsync-config }
        - name: tokens
          secret:
            secretName: opsync-tokens
            defaultMode: 0440
            # An overlay may set the hashes in environment variables instead.
            optional: true
            items:
              - { key: operator-hash, path: operator-hash }
              - { key: metrics-hash, path: metrics-hash }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: opsync-gateway
  labels:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: gateway
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: opsync-gateway
  minReplicas: 1
  maxReplicas: 2
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 70 }
  behavior:
    # Removing a gateway closes its event streams, so scale down slowly.
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{ type: Pods, value: 1, periodSeconds: 120 }]
