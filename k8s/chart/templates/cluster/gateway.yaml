{{- if include "opsync.isCluster" . }}
{{- $name := print (include "opsync.fullname" .) "-gateway" }}
{{- $count := include "opsync.replicas" (list . .Values.cluster.gateways "Deployment" $name) | int }}
{{- $autoscaler := .Values.cluster.autoscaler }}
{{- $isAutoscaled := and ($autoscaler).enabled (gt $count 0) }}
{{- $podName := dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")) }}
{{- /*
The autoscaler has its own Deployment, so that no number of pods ever changes its owner. With server-side apply, Helm fails on a
number that the autoscaler has changed, and Kubernetes resets a number that Helm gives up to 1.
*/}}
{{- range $pool := ternary (list "fixed") (list "fixed" "auto") (not $isAutoscaled) }}
{{- $selector := merge (dict "opsync/pool" $pool) (include "opsync.selectorLabels" $ | fromYaml) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "opsync.metadata" (list $ (ternary "-gateway" "-gateway-auto" (eq $pool "fixed")) $selector) | nindent 2 }}
spec:
  {{- if eq $pool "fixed" }}
  replicas: {{ $count }}
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- else }}
  # The fixed gateways serve meanwhile, and a second surplus pod would need more database connections.
  strategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
  {{- end }}
  minReadySeconds: 5
  revisionHistoryLimit: 5
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    {{- include "opsync.memberPod" (list $ "gateway" $selector) | nindent 4 }}
      terminationGracePeriodSeconds: 30
      containers:
        - name: gateway
          args: [gateway, --config, /etc/opsync/opsync.json]
          {{- include "opsync.serviceContainer" (list $ "gateway" $podName) | nindent 10 }}
          resources: {{ toJson $.Values.cluster.gatewayResources }}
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
{{- end }}
{{- if $isAutoscaled }}
{{- if le (int $autoscaler.maxGateways) $count }}
  {{- fail (printf "cluster.autoscaler.maxGateways includes the %d fixed gateways. Raise it, or lower cluster.gateways." $count) }}
{{- end }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "opsync.metadata" (list . "-gateway-auto" dict) | nindent 2 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }}-auto }
  minReplicas: 1
  maxReplicas: {{ sub $autoscaler.maxGateways $count }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: {{ int $autoscaler.targetCpuPercent }} }
  behavior:
    # Removing a gateway closes its streams, so scale down slowly.
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{ type: Pods, value: 1, periodSeconds: 120 }]
---
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "opsync.metadata" (list . "-gateway" dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "opsync.selectorLabels" . | fromYaml | toJson }}
{{- end }}
