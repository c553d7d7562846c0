{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
{{- $missing := "No dashboard was found. The chart's files/monitoring must link to deploy/monitoring, so copy it with 'cp -rL'." }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "opsync.metadata" (list $ "-dashboard" .labels) | nindent 2 }}
data:
  opsync-dashboard.json: |
    {{- $.Files.Get "files/monitoring/grafana.json" | required $missing | trim | nindent 4 }}
{{- end }}
{{- end }}
