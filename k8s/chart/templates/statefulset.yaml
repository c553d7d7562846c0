{{- if not (include "opsync.isCluster" .) -}}
{{- $name := include "opsync.fullname" . -}}
{{- $selector := include "opsync.selectorLabels" . | fromYaml -}}
{{- $podName := dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "opsync.metadata" (list . "" $selector) | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ ternary 2 1 .Values.pair.enabled }}
  # The instances of an HA pair start independently. An update still replaces one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 30
  revisionHistoryLimit: 5
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/part-of" "opsync") $selector .Values.podLabels | toJson }}
      annotations: {{ merge (dict "checksum/config" (include "opsync.restartChecksum" .)) .Values.podAnnotations | toJson }}
    spec:
      {{- include "opsync.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      {{- include "opsync.placement" (list . "standalone") | nindent 6 }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else if .Values.pair.enabled }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ toJson $selector }}
      {{- end }}
      containers:
        - name: opsync
          args: [up, --config, /etc/opsync/opsync.json]
          {{- include "opsync.serviceContainer" (list . "up" $podName) | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          ports:
            - { name: http, containerPort: 8645 }
            - { name: libp2p, containerPort: 9223 }
            - { name: discovery, containerPort: 9223, protocol: UDP }
          # The first start after an upgrade may migrate the stored data, so allow 10 minutes.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            timeoutSeconds: 12
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # Stays ready with a full disk, when the status and "opsync blocks prune" are needed most.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: http }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Requests keep arriving until the pod is removed from all endpoints.
            preStop: { sleep: { seconds: 5 } }
      volumes:
        {{- include "opsync.volumes" (list . "up" (print $name "-config")) | nindent 8 }}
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
{{- end }}
