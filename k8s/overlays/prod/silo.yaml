apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opsync-silo
spec:
  replicas: 3
  template:
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: null
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: opsync
                  app.kubernetes.io/component: silo
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: opsync
              app.kubernetes.io/component: silo
      containers:
        - name: silo
          resources:
            requests: { cpu: "2", memory: 2Gi }
            limits: { memory: 2Gi }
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
