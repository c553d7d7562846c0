# Appended, so that the client remains the default container of kubectl.
- op: add
  path: /spec/template/spec/containers/-
  value:
    name: opsync-sidecar
    image: opsync
    args:
      - sidecar
      - --node=$(POD_NAME)
      - --node=$(GROUP)-$(POD_IP)
      - --listen=:8647
      - --token-file=/etc/opsync-token/token
      # Remove these two, and their ports below, while the pod still runs op-node.
      - --op-node-listen=:9545
      - --metrics-listen=:7300
    env:
      - name: POD_NAME
        valueFrom: { fieldRef: { fieldPath: metadata.name } }
      - name: POD_IP
        valueFrom: { fieldRef: { fieldPath: status.podIP } }
      - name: GROUP
        valueFrom: { configMapKeyRef: { name: opsync-sidecar, key: group } }
      - name: OPSYNC_GATEWAY
        valueFrom: { configMapKeyRef: { name: opsync-sidecar, key: gateways } }
      - name: STATE_DIRECTORY
        value: /var/lib/opsync
    volumeMounts:
      # A file, because a running pod sees a rotated Secret only in a volume.
      - { name: opsync-token, mountPath: /etc/opsync-token, readOnly: true }
      # Keeps a drain if the container restarts while OpSync is down.
      - { name: opsync-state, mountPath: /var/lib/opsync }
    ports:
      - { name: sidecar, containerPort: 8647 }
      - { name: op-node-rpc, containerPort: 9545 }
      - { name: op-node-metrics, containerPort: 7300 }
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
