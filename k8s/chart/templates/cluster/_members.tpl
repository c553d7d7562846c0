{{/* The name of the Secret for cluster.tls, or nothing. */}}
{{- define "opsync.tlsSecret" -}}
{{- if include "opsync.isCluster" . }}{{ default "" .Values.cluster.tls.secretName }}{{ end -}}
{{- end -}}

{{/*
The number of pods: the value if it is set, otherwise the live number, or 2 at first. Takes a list: the root context, the value, and
the workload's kind and name. The manifest always has a number, because Kubernetes would reset a missing one to 1.
*/}}
{{- define "opsync.replicas" -}}
{{- if not (kindIs "invalid" (index . 1)) -}}
  {{- index . 1 | int -}}
{{- else -}}
  {{- lookup "apps/v1" (index . 2) (first .).Release.Namespace (index . 3) | dig "spec" "replicas" 2 | int -}}
{{- end -}}
{{- end -}}

{{/* The Secrets that only some members mount, by the name of their volume. Takes a list: the root context and the role. */}}
{{- define "opsync.memberSecrets" -}}
{{- $cluster := (first .).Values.cluster -}}
{{- with $cluster.tls.secretName }}
cluster-tls:
  mountPath: /etc/opsync-tls
  secret: { secretName: {{ quote . }}, defaultMode: 0440 }
{{- end }}
{{- with $cluster.postgres }}
{{- $key := ternary (default "database-password" .passwordKey) .trial.passwordKey (empty .trial.enabled) }}
cluster-postgres-password:
  mountPath: /etc/opsync-postgres-password
  secret:
    secretName: {{ default $cluster.secretName .secretName | quote }}
    items: [{ key: {{ quote $key }}, path: password }]
    defaultMode: 0440
    optional: true
{{- end }}
{{- with ($cluster.postgres.ca).secretName }}
cluster-postgres-ca:
  mountPath: /etc/opsync-postgres-ca
  secret:
    secretName: {{ quote . }}
    items: [{ key: {{ default "ca.crt" $cluster.postgres.ca.key | quote }}, path: ca.crt }]
{{- end }}
{{- with and (eq (last .) "silo") ($cluster.identities).secretName }}
cluster-identities:
  mountPath: /etc/opsync-identity
  secret: { secretName: {{ quote . }}, defaultMode: 0440 }
{{- end }}
{{- end -}}

{{/* The variables of a silo or gateway. Takes a list: the root context and the role. */}}
{{- define "opsync.memberEnv" -}}
{{- $name := include "opsync.fullname" (first .) -}}
{{- $cluster := (first .).Values.cluster -}}
- { name: OPSYNC_CONFIG, value: /etc/opsync/opsync.json }
{{- with $cluster.postgres }}
{{- if .trial.enabled }}
- { name: OPSYNC_POSTGRES, value: "Host={{ $name }}-postgres;Database=opsync;Username=opsync;SSL Mode=Disable" }
{{- else }}
- name: OPSYNC_POSTGRES
  valueFrom: { secretKeyRef: { name: {{ default $cluster.secretName .secretName | quote }}, key: {{ quote .key }} } }
{{- end }}
{{- if (.ca).secretName }}
- { name: PGSSLROOTCERT, value: /etc/opsync-postgres-ca/ca.crt }
{{- end }}
{{- end }}
{{- $hasOwnPassfile := false }}
{{- range (first .).Values.extraEnv }}
{{- $hasOwnPassfile = or $hasOwnPassfile (eq .name "PGPASSFILE") }}
{{- end }}
{{- if not $hasOwnPassfile }}
- { name: PGPASSFILE, value: /etc/opsync-postgres-password/password }
{{- end }}
{{- $hasCertificate := or $cluster.tls.secretName (((first .).Values.config.cluster).tls).certificate }}
{{- if or (eq (last .) "silo") (not $hasCertificate) }}
- name: OPSYNC_CLUSTER_SECRET
  valueFrom: { secretKeyRef: { name: {{ quote $cluster.secretName }}, key: {{ quote $cluster.key }} } }
{{- end }}
{{- if eq (last .) "silo" }}
{{- with ($cluster.previousSecret).key }}
- name: OPSYNC_CLUSTER_PREVIOUS_SECRET
  valueFrom:
    secretKeyRef:
      name: {{ default $cluster.secretName $cluster.previousSecret.secretName | quote }}
      key: {{ quote . }}
      # A rollback to this revision must work after the key has been removed.
      optional: true
{{- end }}
{{- if ($cluster.identities).secretName }}
- { name: OPSYNC_P2P_KEY_DIR, value: /etc/opsync-identity }
{{- end }}
- { name: OPSYNC_CLUSTER_SILO_NAME, value: $(POD_NAME) }
- name: OPSYNC_CLUSTER_ADDRESS
  valueFrom: { fieldRef: { fieldPath: status.podIP } }
# For commands in the pod.
- { name: OPSYNC_GATEWAY, value: "http://{{ include "opsync.serviceName" (first .) }}:8645" }
{{- end }}
{{- end -}}

{{/* The pod template of a silo or gateway, up to the fields that differ. Takes a list: the root context, the role and the selector. */}}
{{- define "opsync.memberPod" -}}
{{- $root := first . -}}
metadata:
  labels: {{ merge (dict "app.kubernetes.io/part-of" "opsync") (last .) $root.Values.podLabels | toJson }}
  annotations: {{ merge (dict "checksum/config" (include "opsync.restartChecksum" $root)) $root.Values.podAnnotations | toJson }}
spec:
  {{- include "opsync.pod" $root | nindent 2 }}
  {{- include "opsync.placement" (initial .) | nindent 2 }}
  {{- $peers := dict "matchLabels" (include "opsync.componentLabels" (initial .) | fromYaml) }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $peers | toJson }}
  {{- if $root.Values.affinity }}
  affinity: {{ toJson $root.Values.affinity }}
  {{- else if and $root.Values.cluster.separateNodes (eq (index . 1) "silo") }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
  {{- else }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ $term }} }]
  {{- end }}
  volumes:
    - name: data
      emptyDir: { sizeLimit: 64Mi }
    {{- include "opsync.volumes" (append (initial .) (print (include "opsync.fullname" $root) "-config")) | nindent 4 }}
{{- end -}}
