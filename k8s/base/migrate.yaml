# Migrates the database to this version's schema. It takes a lock and is safe while silos are running. Silos of a newer version
# reject an older schema and restart until the Job completes. Jobs are immutable: delete the previous one before an upgrade.
apiVersion: batch/v1
kind: Job
metadata:
  name: opsync-migrate
  labels:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: migrate
spec:
  # The database may start later, so retry for 15 minutes.
  backoffLimit: 20
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: opsync
        app.kubernetes.io/component: migrate
    spec:
      restartPolicy: OnFailure
      serviceAccountName: opsync-client
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: migrate
          image: opsync-silo
          args: [migrate]
          env:
            - name: OPSYNC_POSTGRES
              valueFrom: { secretKeyRef: { name: opsync-postgres, key: connection-string } }
          resources:
            requests: { cpu: 100m, memory: 128Mi, ephemeral-storage: 64Mi }
            limits: { memory: 256Mi, ephemeral-storage: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
