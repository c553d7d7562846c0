{{- if .Values.pair.enabled }}
{{- range $ordinal := until 2 }}
# Both pods share one template, so each reaches the other through a Service derived from its own name: POD-pair.
apiVersion: v1
kind: Service
metadata:
  {{- include "opsync.metadata" (list $ (printf "-%d-pair" $ordinal) dict) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "opsync.fullname" $ }}-{{ sub 1 $ordinal }}
  ports:
    - { name: http, port: 8645, targetPort: http }
---
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "opsync.metadata" (list . "" dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  # An unready instance may still drive its clients.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- include "opsync.selectorLabels" . | nindent 6 }}
{{- end }}
