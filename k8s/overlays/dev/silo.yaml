apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opsync-silo
spec:
  template:
    spec:
      containers:
        - name: silo
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: jwt, mountPath: /etc/opsync-jwt, readOnly: true }
      volumes:
        - name: jwt
          secret:
            secretName: opsync-jwt
            defaultMode: 0440
            # A cluster that drives no nodes does not need this Secret.
            optional: true
            items: [{ key: jwt.hex, path: jwt.hex }]
