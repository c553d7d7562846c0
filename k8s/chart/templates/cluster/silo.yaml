{{- if include "opsync.isCluster" . }}
{{- $name := print (include "opsync.fullname" .) "-silo" }}
{{- $selector := include "opsync.componentLabels" (list . "silo") | fromYaml }}
{{- $podName := dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")) }}
# A silo has no local data. It needs a stable name, because it derives its peer ID from that.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "opsync.metadata" (list . "-silo" $selector) | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ include "opsync.replicas" (list . .Values.cluster.silos "StatefulSet" $name) }}
  # Silos start independently. An update still replaces one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  revisionHistoryLimit: 5
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    {{- include "opsync.memberPod" (list . "silo" $selector) | nindent 4 }}
      # 5 s of preStop, 10 s to finish in-flight work, and a margin for a slow database.
      terminationGracePeriodSeconds: 45
      containers:
        - name: silo
          args: [silo, --config, /etc/opsync/opsync.json]
          {{- include "opsync.serviceContainer" (list . "silo" $podName) | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          ports:
            - { name: health, containerPort: 8646 }
            - { name: libp2p, containerPort: 9223 }
            - { name: discovery, containerPort: 9223, protocol: UDP }
            - { name: discovery-base, containerPort: 9224, protocol: UDP }
            - { name: orleans-silo, containerPort: 11111 }
            - { name: orleans-gateway, containerPort: 30000 }
          # The first silo to start after an upgrade migrates the database, so allow 10 minutes.
          startupProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 5
            timeoutSeconds: 12
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # An unreachable database makes a silo unready, but never restarts it.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: health }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Lets new peer connections stop arriving before SIGTERM starts the drain.
            preStop: { sleep: { seconds: 5 } }
---
# Gives each silo a DNS name. Prometheus also finds a silo that cannot start through it.
apiVersion: v1
kind: Service
metadata:
  {{- include "opsync.metadata" (list . "-silo" $selector) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson $selector }}
  ports:
    - { name: health, port: 8646, targetPort: health }
    - { name: libp2p, port: 9223, targetPort: libp2p }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "opsync.metadata" (list . "-silo" dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  # During a database outage all silos are unready, but they still drive their clients, and a replacement could not start.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{ toJson $selector }}
{{- end }}
