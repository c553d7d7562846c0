{{- if not (.Values.serviceAccount).name }}
{{- range $suffix := ternary (list "") (list "-silo" "-gateway") (empty (include "opsync.isCluster" .)) }}
---
# OpSync does not call the Kubernetes API. The account identifies the pods to a cloud provider or a service mesh.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "opsync.metadata" (list $ $suffix dict) | nindent 2 }}
  {{- with ($.Values.serviceAccount).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}
