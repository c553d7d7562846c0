# Values for the chart that deploys op-reth, not for this one. They require fleet.statefulSet, and tokens.reader's Secret in the
# replicas' namespace.
extraContainers:
  - name: opsync-sidecar
    image: registry.example/opsync:0.9.0
    # Once the pod has no op-node, add --op-node-listen=:9545 and --metrics-listen=:7300 to keep its probes and dashboards.
    args: [sidecar, --node=$(POD_NAME), "--listen=:8647", --token-file=/etc/opsync-token/token]
    env:
      - name: POD_NAME
        valueFrom: { fieldRef: { fieldPath: metadata.name } }
      - name: OPSYNC_GATEWAY
        value: http://opsync:8645   # from another namespace: http://opsync.NAMESPACE.svc:8645
      - name: STATE_DIRECTORY
        value: /var/lib/opsync
    volumeMounts:
      # A file, because a running pod sees a rotated Secret only in a volume.
      - { name: opsync-token, mountPath: /etc/opsync-token, readOnly: true }
      # Keeps a drain if the container restarts while OpSync is down.
      - { name: opsync-state, mountPath: /var/lib/opsync }
    ports:
      - { name: sidecar, containerPort: 8647 }
    # A pod is ready only while all of its containers are, so this probe also covers the client.
    readinessProbe:
      httpGet: { path: /readyz, port: sidecar }
      periodSeconds: 2
      timeoutSeconds: 2
      failureThreshold: 2
    resources:
      requests: { cpu: 50m, memory: 100Mi }
      limits: { memory: 192Mi }
    securityContext:
      runAsNonRoot: true
      runAsUser: 1654
      runAsGroup: 1654
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }
      seccompProfile: { type: RuntimeDefault }
extraVolumes:
  - { name: opsync-token, secret: { secretName: opsync-reader } }
  - { name: opsync-state, emptyDir: {} }
