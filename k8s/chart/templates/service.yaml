# The dashboard, the API and the metrics.
apiVersion: v1
kind: Service
metadata:
  {{- include "opsync.metadata" (list . "" (include "opsync.selectorLabels" . | fromYaml)) | nindent 2 }}
spec:
  selector:
    {{- include "opsync.selectorLabels" . | nindent 4 }}
  ports:
    - { name: http, port: 8645, targetPort: http }
