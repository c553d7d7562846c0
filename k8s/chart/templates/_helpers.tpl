{{/* At most 52 characters, because a StatefulSet appends a hash to its name in a label. A cluster also appends "-postgres". */}}
{{- define "opsync.fullname" -}}
{{- $name := ternary .Release.Name (print "opsync-" .Release.Name) (hasPrefix "opsync" .Release.Name) -}}
{{- default $name .Values.fullnameOverride | trunc (ternary 52 43 (empty (include "opsync.isCluster" .))) | trimSuffix "-" -}}
{{- end -}}

{{/* The Service that serves the API. With --reuse-values, a section that an earlier chart lacked is missing, here and elsewhere. */}}
{{- define "opsync.serviceName" -}}
{{- default (include "opsync.fullname" .) (.Values.service).name -}}
{{- end -}}

{{/* Empty unless the release is a cluster. */}}
{{- define "opsync.isCluster" -}}
{{- if (.Values.cluster).enabled }}true{{ end -}}
{{- end -}}

{{/* Selects the pods of one kind. Takes a list: the root context and the component. */}}
{{- define "opsync.componentLabels" -}}
app.kubernetes.io/name: opsync
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{/* Selects the pods that serve the API. */}}
{{- define "opsync.selectorLabels" -}}
{{- include "opsync.componentLabels" (list . (ternary "standalone" "gateway" (empty (include "opsync.isCluster" .)))) -}}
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

{{/* The account and the placement of a long-running pod. Takes a list: the root context and the component. */}}
{{- define "opsync.placement" -}}
{{- $root := first . -}}
{{- $suffix := ternary "" (print "-" (last .)) (eq (last .) "standalone") -}}
serviceAccountName: {{ default (print (include "opsync.fullname" $root) $suffix) ($root.Values.serviceAccount).name | quote }}
{{- with $root.Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- if $root.Values.topologySpreadConstraints }}
topologySpreadConstraints: {{ toJson $root.Values.topologySpreadConstraints }}
{{- else }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{ include "opsync.componentLabels" . | fromYaml | toJson }}
{{- end }}
{{- end -}}

{{/* A colon before the last slash belongs to the registry's port. One after it begins a tag, or is part of a digest. */}}
{{- define "opsync.image" -}}
{{- with .Values.image -}}
  {{- if not (contains ":" (base .repository)) -}}
    {{- print .repository ":" (default $.Chart.AppVersion .tag) -}}
  {{- else if .tag -}}
    {{- fail (printf "image.repository '%s' already has a tag or a digest. Remove that, or image.tag." .repository) -}}
  {{- else -}}
    {{- .repository -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "opsync.container" -}}
image: {{ include "opsync.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/*
The service and its configuration check get the same variables and files. Takes a list: the root context, the role (up, silo or
gateway), and the value or valueFrom of POD_NAME.
*/}}
{{- define "opsync.serviceContainer" -}}
{{- $root := first . -}}
{{- $role := index . 1 -}}
{{ include "opsync.container" $root }}
env:
  - {{ merge (dict "name" "POD_NAME") (last .) | toJson }}
  {{- if ne $role "up" }}
  {{- include "opsync.memberEnv" (list $root $role) | nindent 2 }}
  {{- end }}
  {{- range $root.Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
volumeMounts:
  - { name: data, mountPath: /var/lib/opsync }
  - { name: config, mountPath: /etc/opsync, readOnly: true }
  - { name: secrets, mountPath: /etc/opsync-secrets, readOnly: true }
  - { name: shared-tokens, mountPath: /etc/opsync-shared-tokens, readOnly: true }
  - { name: tmp, mountPath: /tmp }
  {{- if ne $role "up" }}
  {{- range $name, $volume := include "opsync.memberSecrets" (list $root $role) | fromYaml }}
  - { name: {{ $name }}, mountPath: {{ $volume.mountPath }}, readOnly: true }
  {{- end }}
  {{- end }}
  {{- range $root.Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}

{{/* The volumes for those mounts, except "data". Takes a list: the root context, the role and the ConfigMap's name. */}}
{{- define "opsync.volumes" -}}
{{- $root := first . -}}
- name: config
  configMap: { name: {{ last . }} }
# Files, because a running pod sees a rotated Secret only in a volume. Tokens are optional: while a required source is missing,
# the kubelet starts no pod, and keeps all files of the volume as they were. OpSync cannot start without the pair's token.
- name: secrets
  projected:
    defaultMode: 0440
    sources:
      {{- range $tokenName, $token := include "opsync.tokens" $root | fromJson }}
      {{- if hasPrefix "/etc/opsync-secrets/" (default "" $token.file) }}
      - secret:
          name: {{ quote $token.secretName }}
          items: [{ key: {{ quote $token.key }}, path: {{ base $token.file }} }]
          optional: {{ not (and $root.Values.pair.enabled (eq $tokenName "pair")) }}
      {{- end }}
      {{- end }}
      {{- with and (ne (index . 1) "gateway") $root.Values.fleet.jwt.secretName }}
      - secret:
          name: {{ quote . }}
          items: [{ key: {{ quote $root.Values.fleet.jwt.key }}, path: jwt.hex }]
      {{- end }}
- name: shared-tokens
  secret: { secretName: {{ include "opsync.sharedTokenSecret" $root | quote }}, defaultMode: 0440, optional: true }
- name: tmp
  emptyDir: { sizeLimit: 64Mi }
{{- if ne (index . 1) "up" }}
{{- range $name, $volume := include "opsync.memberSecrets" (initial .) | fromYaml }}
- name: {{ $name }}
  secret: {{ toJson $volume.secret }}
{{- end }}
{{- end }}
{{- range $root.Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end -}}

{{/* The egress rules of a NetworkPolicy. */}}
{{- define "opsync.egress" -}}
# Peers can listen on any address and port. Only cloud metadata services are excluded.
- to:
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [169.254.0.0/16]
    - ipBlock:
        cidr: "::/0"
        except: ["fe80::/10", "fd00:ec2::254/128"]
# Some network plugins do not apply address rules to pods.
- to: [{ namespaceSelector: {} }]
# A name server can have any address, and many have a link-local one.
- ports:
    - { protocol: UDP, port: 53 }
    - { protocol: TCP, port: 53 }
{{- end -}}

{{/* The ingress rule of a NetworkPolicy for the HTTP port. */}}
{{- define "opsync.httpIngress" -}}
- ports: [{ protocol: TCP, port: http }]
  {{- if .Values.networkPolicy.httpFrom }}
  {{- $own := dict "matchLabels" (omit (include "opsync.selectorLabels" . | fromYaml) "app.kubernetes.io/component") }}
  # The release's own pods are always admitted: the other instance of a pair, commands in a silo's pod, and "helm test".
  from: {{ append .Values.networkPolicy.httpFrom (dict "podSelector" $own) | toJson }}
  {{- end }}
{{- end -}}
