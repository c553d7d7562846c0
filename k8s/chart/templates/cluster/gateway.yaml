{{- if include "opsync.isCluster" . }}
{{- $name := print (include "opsync.fullname" .) "-gateway" }}
{{- $selector := include "opsync.selectorLabels" . | fromYaml }}
{{- $podName := dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "opsync.metadata" (list . "-gateway" $selector) | nindent 2 }}
spec:
  replicas: {{ include "opsync.replicas" (list . .Values.cluster.gateways "Deployment" $name) }}
  minReadySeconds: 5
  revisionHistoryLimit: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    {{- include "opsync.memberPod" (list . "gateway") | nindent 4 }}
      terminationGracePeriodSeconds: 30
      containers:
        - name: gateway
          args: [gateway, --config, /etc/opsync/opsync.json]
          {{- include "opsync.serviceContainer" (list . "gateway" $podName) | nindent 10 }}
          resources: {{ toJson .Values.cluster.gatewayResources }}
          ports:
            - { name: http, containerPort: 8645 }
          # A gateway opens its port once it has reached its cluster, and may wait a day for that: after restarts, the kubelet's
          # backoff would outlast the outage.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 12
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 20
            timeoutSeconds: 12
            failureThreshold: 3
          # Stays ready while the database is full or unreachable, when the status and "opsync blocks prune" are needed most.
          readinessProbe:
            httpGet: { path: /readyz/reads, port: http }
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 2
          lifecycle:
            # Requests keep arriving until the pod is removed from all endpoints.
            preStop: { sleep: { seconds: 10 } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "opsync.metadata" (list . "-gateway" dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ toJson $selector }}
{{- end }}
