apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opsync
spec:
  replicas: 2
  template:
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: opsync
                  app.kubernetes.io/component: standalone
      containers:
        - name: opsync
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: OPSYNC_PAIR_URL, value: "http://$(POD_NAME)-pair:8645" }
            - { name: OPSYNC_PAIR_TOKEN, value: /etc/opsync-pair/token }
            # Follows the two tokens in opsync.json. Raise the index if you add tokens there.
            - { name: OPSYNC_HTTP_TOKENS_2_NAME, value: pair }
            - { name: OPSYNC_HTTP_TOKENS_2_SCOPES, value: "read,admin" }
            - { name: OPSYNC_HTTP_TOKENS_2_HASH_FILE, value: /etc/opsync-pair/hash }
            # The other instance also drives the replicas, so each instance must detect it and switch to standby.
            - { name: OPSYNC_NODES_0_DRIVER, $patch: delete }
          volumeMounts:
            - { name: pair, mountPath: /etc/opsync-pair, readOnly: true }
      volumes:
        - name: pair
          secret:
            secretName: opsync-pair
            defaultMode: 0440
            items:
              - { key: token, path: token }
              - { key: hash, path: hash }
