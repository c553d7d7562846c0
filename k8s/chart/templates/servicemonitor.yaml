{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
# The label "job" is the Service's name.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "opsync.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "opsync.selectorLabels" $ | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .interval }}
      {{- with (include "opsync.tokens" $ | fromJson).reader }}
      authorization:
        credentials: { name: {{ quote .secretName }}, key: {{ quote .key }} }
      {{- end }}
{{- end }}
{{- end }}
