{{- if and (include "opsync.isCluster" .) .Values.cluster.postgres.trial.enabled }}
{{- $trial := .Values.cluster.postgres.trial }}
{{- $selector := include "opsync.componentLabels" (list . "postgres") | fromYaml }}
{{- $user := dict "securityContext" (dict "runAsUser" 999 "runAsGroup" 999 "fsGroup" 999) }}
# For a trial, not for production: one server, without a standby or backups.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "opsync.metadata" (list . "-postgres" $selector) | nindent 2 }}
spec:
  serviceName: {{ include "opsync.fullname" . }}-postgres
  replicas: 1
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ toJson $selector }}
    spec:
      {{- merge $user (include "opsync.pod" . | fromYaml) | toYaml | nindent 6 }}
      containers:
        - name: postgres
          {{- merge (dict "image" $trial.image) (omit (include "opsync.container" . | fromYaml) "imagePullPolicy") | toYaml | nindent 10 }}
          env:
            - { name: POSTGRES_USER, value: opsync }
            - name: POSTGRES_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote .Values.cluster.secretName }}, key: {{ quote $trial.passwordKey }} } }
            - { name: PGDATA, value: /var/lib/postgresql/data/opsync }
          ports:
            - { name: postgres, containerPort: 5432 }
          # Over TCP, because the image first runs a temporary server that has only a Unix socket.
          readinessProbe:
            exec: { command: [pg_isready, --host, 127.0.0.1, --username, opsync] }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: { cpu: 250m, memory: 512Mi, ephemeral-storage: 64Mi }
            limits: { memory: 1Gi, ephemeral-storage: 256Mi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/postgresql/data }
            - { name: run, mountPath: /var/run/postgresql }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: run
          emptyDir: { sizeLimit: 16Mi }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.persistence.size }} }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "opsync.metadata" (list . "-postgres" $selector) | nindent 2 }}
spec:
  selector: {{ toJson $selector }}
  ports:
    - { name: postgres, port: 5432, targetPort: postgres }
{{- end }}
