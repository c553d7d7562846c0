# A silo has no local data: blocks and state are in PostgreSQL, and its key is in a Secret. It is a StatefulSet because the stable
# pod name selects the key, which determines its peer ID.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opsync-silo
  labels:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: silo
spec:
  serviceName: opsync-silo
  replicas: 1
  # Silos start independently. An update still replaces one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  revisionHistoryLimit: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: silo
  template:
    metadata:
      labels:
        app.kubernetes.io/name: opsync
        app.kubernetes.io/component: silo
    spec:
      serviceAccountName: opsync-silo
      automountServiceAccountToken: false
      enableServiceLinks: false
      # 5 s of preStop, 10 s to finish in-flight work, and a margin for a slow database.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: opsync
                    app.kubernetes.io/component: silo
      containers:
        - name: silo
          image: opsync-silo
          args: [silo, --config, /etc/opsync/opsync.json]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: OPSYNC_CLUSTER_SILO_NAME, value: $(POD_NAME) }
            - { name: OPSYNC_CLUSTER_ADDRESS, value: $(POD_IP) }
            - name: OPSYNC_POSTGRES
              valueFrom: { secretKeyRef: { name: opsync-postgres, key: connection-string } }
          ports:
            - { name: health, containerPort: 8646 }
            - { name: libp2p, containerPort: 9223 }
            - { name: discovery, containerPort: 9223, protocol: UDP }
            - { name: discovery-base, containerPort: 9224, protocol: UDP }   # execution clients of Base only
            - { name: orleans-silo, containerPort: 11111 }
            - { name: orleans-gateway, containerPort: 30000 }
          # Allows 2 minutes to join the cluster. A silo that waits for its database passes, and stays unready.
          startupProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 5
            timeoutSeconds: 12
            failureThreshold: 24
          # Liveness requires that this silo's own grains respond within 10 s, regardless of the database and of other silos.
          # The pod is restarted after a minute of failures.
          livenessProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # Readiness requires that the silo is a cluster member, listens for peers, and can read its stores. An unreachable
          # database makes a silo unready but never restarts it.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: health }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Lets new peer connections stop arriving before SIGTERM starts the drain.
            preStop: { sleep: { seconds: 5 } }
          resources:
            # No CPU limit: other silos would declare a throttled silo dead. Memory: docs/reference/cluster.md, "Sizing".
            requests: { cpu: 500m, memory: 1Gi, ephemeral-storage: 64Mi }
            limits: { memory: 1Gi, ephemeral-storage: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/opsync, readOnly: true }
            - { name: identity, mountPath: /etc/opsync-identity, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: opsync-config }
        - name: identity
          secret: { secretName: opsync-identity, defaultMode: 0440 }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
