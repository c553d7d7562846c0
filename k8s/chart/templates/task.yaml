{{- if .Values.task }}
{{- if not (include "opsync.isCluster" .) }}
  {{- fail "task is for a cluster. Remove it, or pass the cluster's values with -f." }}
{{- end }}
{{- if lookup "v1" "ServiceAccount" .Release.Namespace "default" }}
  {{- fail "task is only for 'helm template'. Remove it from the values of an install or an upgrade." }}
{{- end }}
{{- $name := print (include "opsync.fullname" .) "-task" }}
{{- $labels := dict "app.kubernetes.io/component" "task" }}
{{- $commands := include "opsync.checkCommands" (list . "upgrade-check") | fromYaml }}
# Runs beside the release, and changes none of its objects.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "opsync.metadata" (list . "-task" $labels) | nindent 2 }}
spec:
  {{- include "opsync.jobSpec" (dict "root" . "name" $name "component" "task" "commands" $commands) | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "opsync.metadata" (list . "-task" $labels) | nindent 2 }}
data:
  {{- include "opsync.files" . | nindent 2 }}
{{- if and .Values.cluster.postgres.trial.enabled (dig "enabled" true .Values.networkPolicy) }}
---
# Also lists the members, because this policy would lock them out if the running release has none.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "opsync.metadata" (list . "-task" $labels) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "opsync.componentLabels" (list . "postgres") | fromYaml | toJson }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: postgres }]
      from:
        {{- range $component := list "task" "silo" "gateway" }}
        - podSelector:
            matchLabels: {{ include "opsync.componentLabels" (list $ $component) | fromYaml | toJson }}
        {{- end }}
{{- end }}
{{- end }}
