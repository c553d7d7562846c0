{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
{{- $isCluster := include "opsync.isCluster" $ }}
{{- $job := list (dict "action" "replace" "targetLabel" "job" "replacement" (include "opsync.fullname" $)) }}
# All targets get the label "job" that the alert rules select, whatever their Service's name.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "opsync.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  selector:
    {{- if $isCluster }}
    matchLabels: {{ omit (include "opsync.selectorLabels" $ | fromYaml) "app.kubernetes.io/component" | toJson }}
    matchExpressions: [{ key: app.kubernetes.io/component, operator: In, values: [silo, gateway] }]
    {{- else }}
    matchLabels:
      {{- include "opsync.selectorLabels" $ | nindent 6 }}
    {{- end }}
  endpoints:
    {{- if $isCluster }}
    - port: health
      path: /metrics
      interval: {{ .interval }}
      relabelings: {{ toJson $job }}
    {{- end }}
    - port: http
      path: /metrics
      interval: {{ .interval }}
      relabelings: {{ toJson $job }}
      {{- with and ($.Values.tokens.reader).secretName (include "opsync.tokens" $ | fromJson).reader }}
      authorization:
        credentials: { name: {{ quote .secretName }}, key: {{ quote .key }} }
      {{- end }}
{{- end }}
{{- end }}
