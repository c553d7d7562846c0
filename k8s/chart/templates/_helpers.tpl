{{/* At most 52 characters, because a StatefulSet appends a hash to its name in a label. */}}
{{- define "opsync.fullname" -}}
{{- $name := ternary .Release.Name (print "opsync-" .Release.Name) (hasPrefix "opsync" .Release.Name) -}}
{{- default $name .Values.fullnameOverride | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "opsync.selectorLabels" -}}
app.kubernetes.io/name: opsync
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: standalone
{{- end -}}

{{- define "opsync.labels" -}}
app.kubernetes.io/name: opsync
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/part-of: opsync
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* An object's metadata. Takes a list: the root context, the suffix of the name, and more labels. */}}
{{- define "opsync.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "opsync.fullname" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- merge (include "opsync.labels" $root | fromYaml) (index . 2) | toYaml | nindent 2 }}
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "opsync.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "opsync.container" -}}
image: {{ print .Values.image.repository ":" (default .Chart.AppVersion .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/* The service and its configuration check get the same variables and files. */}}
{{- define "opsync.serviceContainer" -}}
{{ include "opsync.container" . }}
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
resources: {{ toJson .Values.resources }}
volumeMounts:
  - { name: data, mountPath: /var/lib/opsync }
  - { name: config, mountPath: /etc/opsync, readOnly: true }
  - { name: secrets, mountPath: /etc/opsync-secrets, readOnly: true }
  - { name: tmp, mountPath: /tmp }
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}
