{{- $metadata := include "opsync.metadata" (list . "" (include "opsync.selectorLabels" . | fromYaml)) | fromYaml -}}
# The dashboard, the API and the metrics.
apiVersion: v1
kind: Service
metadata:
  {{- set $metadata "name" (include "opsync.serviceName" .) | toYaml | nindent 2 }}
  {{- with (.Values.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ default "ClusterIP" (.Values.service).type }}
  selector:
    {{- include "opsync.selectorLabels" . | nindent 4 }}
  ports:
    - { name: http, port: 8645, targetPort: http }
