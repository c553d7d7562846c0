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
            # opsync.json can have at most 256 tokens, so this index replaces none of them.
            - { name: OPSYNC_HTTP_TOKENS_256_NAME, value: pair }
            - { name: OPSYNC_HTTP_TOKENS_256_SCOPES, value: "read,admin" }
            - { name: OPSYNC_HTTP_TOKENS_256_TOKEN_FILE, value: /etc/opsync-pair/token }
            # The other instance also drives the replicas, so each instance must detect it and switch to standby.
            - { name: DEFAULT_DRIVER, value: any }
          volumeMounts:
            - { name: pair, mountPath: /etc/opsync-pair, readOnly: true }
      volumes:
        - name: pair
          secret:
            secretName: opsync-pair
            defaultMode: 0440
            items:
              - { key: token, path: token }
