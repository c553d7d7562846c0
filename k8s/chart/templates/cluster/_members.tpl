{{/* The name of the Secret for cluster.tls, or nothing. */}}
{{- define "opsync.tlsSecret" -}}
{{- if include "opsync.isCluster" . }}{{ default "" .Values.cluster.tls.secretName }}{{ end -}}
{{- end -}}

{{/*
The number of pods: the value if it is set, otherwise the live number, or 2 at first. Takes a list: the root context, the value, and
the workload's kind and name.
*/}}
{{- define "opsync.replicas" -}}
{{- if not (kindIs "invalid" (index . 1)) -}}
  {{- index . 1 | int -}}
{{- else -}}
  {{- lookup "apps/v1" (index . 2) (first .).Release.Namespace (index . 3) | dig "spec" "replicas" 2 | int -}}
{{- end -}}
{{- end -}}

{{/* The variables of a silo or gateway. Takes a list: the root context and the role. */}}
{{- define "opsync.memberEnv" -}}
{{- $name := include "opsync.fullname" (first .) -}}
{{- $cluster := (first .).Values.cluster -}}
- { name: OPSYNC_CONFIG, value: /etc/opsync/opsync.json }
{{- with $cluster.postgres }}
{{- if .trial.enabled }}
- { name: OPSYNC_POSTGRES, value: "Host={{ $name }}-postgres;Database=opsync;Username=opsync" }
- name: PGPASSWORD
  valueFrom: { secretKeyRef: { name: {{ quote $cluster.secretName }}, key: {{ quote .trial.passwordKey }} } }
{{- else }}
- name: OPSYNC_POSTGRES
  valueFrom: { secretKeyRef: { name: {{ default $cluster.secretName .secretName | quote }}, key: {{ quote .key }} } }
{{- end }}
{{- end }}
{{- if eq (last .) "silo" }}
- { name: OPSYNC_CLUSTER_SILO_NAME, value: $(POD_NAME) }
- name: OPSYNC_CLUSTER_ADDRESS
  valueFrom: { fieldRef: { fieldPath: status.podIP } }
- name: OPSYNC_CLUSTER_SECRET
  valueFrom: { secretKeyRef: { name: {{ quote $cluster.secretName }}, key: {{ quote $cluster.key }} } }
# For commands in the pod.
- { name: OPSYNC_GATEWAY, value: "http://{{ $name }}:8645" }
{{- end }}
{{- end -}}

{{/* The pod template of a silo or gateway, up to the fields that differ. Takes a list: the root context and the role. */}}
{{- define "opsync.memberPod" -}}
{{- $root := first . -}}
{{- $selector := include "opsync.componentLabels" . | fromYaml -}}
metadata:
  labels: {{ merge (dict "app.kubernetes.io/part-of" "opsync") $selector $root.Values.podLabels | toJson }}
  annotations: {{ merge (dict "checksum/config" (include "opsync.restartChecksum" $root)) $root.Values.podAnnotations | toJson }}
spec:
  {{- include "opsync.pod" $root | nindent 2 }}
  {{- with $root.Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- if $root.Values.affinity }}
  affinity: {{ toJson $root.Values.affinity }}
  {{- else }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{ toJson $selector }}
  {{- end }}
  volumes:
    - name: data
      emptyDir: { sizeLimit: 64Mi }
    {{- include "opsync.volumes" (append . (print (include "opsync.fullname" $root) "-config")) | nindent 4 }}
{{- end -}}
