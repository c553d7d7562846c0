{{- include "opsync.validate" . -}}
# A fixed name lets running pods reload a changed configuration.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "opsync.metadata" (list . "-config" dict) | nindent 2 }}
data:
  {{- include "opsync.files" . | nindent 2 }}
