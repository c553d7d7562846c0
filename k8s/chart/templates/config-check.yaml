{{- if not .Values.skipConfigCheck }}
{{- $name := include "opsync.fullname" . }}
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
  backoffLimit: 0
  activeDeadlineSeconds: 600
  # Helm keeps a failed hook, even after an uninstall.
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ merge (include "opsync.labels" . | fromYaml) $labels | toJson }}
      # The check needs no network, and a service mesh's proxy would keep the Job from completing.
      annotations:
        linkerd.io/inject: disabled
        sidecar.istio.io/inject: "false"
    spec:
      {{- include "opsync.pod" . | nindent 6 }}
      restartPolicy: Never
      # A ReadWriteOnce volume in extraVolumes can be mounted only on the Kubernetes node that uses it.
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "opsync.selectorLabels" . | fromYaml | toJson }}
      containers:
        {{- range $role := ternary (list "up") (list "silo" "gateway") (empty (include "opsync.isCluster" .)) }}
        {{- $suffix := ternary "" (print "-" $role) (eq $role "up") }}
        - name: config-check{{ $suffix }}
          args: [config, check, --config, /etc/opsync/opsync.json{{ if $suffix }}, --role, {{ $role }}{{ end }}]
          {{- include "opsync.serviceContainer" (list $ $role (dict "value" (print $name $suffix "-0"))) | nindent 10 }}
          resources:
            requests: { cpu: 50m, memory: 100Mi }
            limits: { memory: 256Mi }
        {{- end }}
      volumes:
        - name: data
          emptyDir: { sizeLimit: 64Mi }
        {{- include "opsync.volumes" (list . "up" (print $name "-check")) | nindent 8 }}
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
