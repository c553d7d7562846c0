{{- if not .Values.skipConfigCheck }}
{{- $name := print (include "opsync.fullname" .) "-check" }}
{{- $commands := include "opsync.checkCommands" (list . "config" "check") | fromYaml }}
{{- $labels := dict "app.kubernetes.io/component" "config-check" }}
# Checks the new configuration with the new image before an upgrade changes anything. The pods do not run this check, because it
# fails for one invalid chain, while OpSync starts with the others.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "opsync.metadata" (list . "-check" $labels) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- include "opsync.jobSpec" (dict "root" . "name" $name "component" "config-check" "commands" $commands) | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "opsync.metadata" (list . "-check" $labels) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  {{- include "opsync.files" . | nindent 2 }}
{{- end }}
