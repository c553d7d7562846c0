{{/* The Secret that is mounted whole, so that a new key changes no pod. */}}
{{- define "opsync.sharedTokenSecret" -}}
{{- include "opsync.fullname" . }}-tokens
{{- end -}}

{{/*
The tokens in use, as a JSON object by their keys in the values. One from a Secret gets its path as "file". The runbooks and the
pair need the tokens "operator" and "pair" in /etc/opsync-secrets, whichever Secret has them.
*/}}
{{- define "opsync.tokens" -}}
{{- $tokens := dict -}}
{{- range $name, $token := .Values.tokens -}}
  {{- if or ($token).secretName ($token).hash -}}
    {{- $_ := set $tokens $name (merge (deepCopy $token) (dict "key" "token")) -}}
  {{- end -}}
{{- end -}}
{{- with .Values.pair -}}
  {{- if .enabled -}}
    {{- $_ := set $tokens "pair" (dict "secretName" .secretName "key" .key "scopes" (list "read" "admin")) -}}
  {{- end -}}
{{- end -}}
{{- range $name, $token := $tokens -}}
  {{- $isShared := eq (default "" $token.secretName) (include "opsync.sharedTokenSecret" $) -}}
  {{- if and $isShared (not (has $name (list "operator" "pair"))) -}}
    {{- $_ := set $token "file" (print "/etc/opsync-shared-tokens/" $token.key) -}}
  {{- else if $token.secretName -}}
    {{- $_ := set $token "file" (printf "/etc/opsync-secrets/%s.token" $name) -}}
  {{- end -}}
{{- end -}}
{{- toJson $tokens -}}
{{- end -}}

{{/* The fleet's entry in nodes, as JSON. Takes .Values.fleet. */}}
{{- define "opsync.fleetNode" -}}
{{- $node := deepCopy .settings -}}
{{- $_ := set $node "name" (default "replicas" .statefulSet) -}}
{{- $_ = set $node "rpc" (printf "http://%s:%d" .service (int .rpcPort)) -}}
{{- $_ = set $node "eachAddress" true -}}
{{- $_ = set $node "podNames" (ne .statefulSet "") -}}
{{- $_ = set $node "driver" .driver -}}
{{- if .jwt.secretName -}}
  {{- $_ = set $node "engine" (printf "http://%s:%d" .service (int .enginePort)) -}}
  {{- $_ = set $node "jwtSecret" "/etc/opsync-secrets/jwt.hex" -}}
{{- end -}}
{{- if .canary.pods -}}
  {{- $_ = set $node "canary" .canary -}}
{{- end -}}
{{- toJson $node -}}
{{- end -}}

{{/* The host names by which the chart's own pods, the sidecars and the Ingress call the API, as a JSON array. */}}
{{- define "opsync.hosts" -}}
{{- $service := include "opsync.serviceName" . -}}
{{- $qualified := print $service "." .Release.Namespace -}}
{{- $hosts := list $service $qualified (print $qualified ".svc") (print $qualified ".svc.cluster.local") -}}
{{- range $ordinal := until (ternary 2 0 .Values.pair.enabled) -}}
  {{- $hosts = append $hosts (printf "%s-%d-pair" (include "opsync.fullname" $) $ordinal) -}}
{{- end -}}
{{- if (.Values.ingress).enabled -}}
  {{- $hosts = concat $hosts .Values.ingress.hosts -}}
{{- end -}}
{{- toJson $hosts -}}
{{- end -}}

{{/* opsync.json: config, followed by the entries for the fleet, the tokens, the pair and the cluster. */}}
{{- define "opsync.config" -}}
{{- $config := deepCopy .Values.config -}}
{{- if .Values.fleet.service -}}
  {{- $node := include "opsync.fleetNode" .Values.fleet | fromJson -}}
  {{- $_ := set $config "nodes" (append (default list $config.nodes) $node) -}}
{{- end -}}
{{- range $name, $token := include "opsync.tokens" . | fromJson -}}
  {{- $entry := dict "name" (default $name $token.name) "scopes" $token.scopes -}}
  {{- $_ := set $entry (ternary "hash" "tokenFile" (empty $token.file)) (default $token.hash $token.file) -}}
  {{- $_ := set $config.http "tokens" (append (default list $config.http.tokens) $entry) -}}
{{- end -}}
{{- with $hosts := $config.http.hosts -}}
  {{- if kindIs "string" $hosts -}}
    {{- $hosts = nospace $hosts | splitList "," | compact -}}
  {{- end -}}
  {{- $_ := set $config.http "hosts" (include "opsync.hosts" $ | fromJsonArray | concat $hosts | uniq) -}}
{{- end -}}
{{- if .Values.pair.enabled -}}
  {{- $_ := set $config "pair" (dict "url" "http://${POD_NAME}-pair:8645" "token" "/etc/opsync-secrets/pair.token") -}}
{{- end -}}
{{- if include "opsync.isCluster" . -}}
  {{- $_ := set $config "health" (dict "listen" "0.0.0.0:8646") -}}
{{- end -}}
{{- if include "opsync.tlsSecret" . -}}
  {{- $tls := dict "certificate" "/etc/opsync-tls/tls.crt" "key" "/etc/opsync-tls/tls.key" "ca" "/etc/opsync-tls/ca.crt" -}}
  {{- $_ := set $config "cluster" (set (default dict $config.cluster) "tls" $tls) -}}
{{- end -}}
{{- toPrettyJson $config -}}
{{- end -}}

{{/* The files in /etc/opsync, as the data of a ConfigMap. */}}
{{- define "opsync.files" -}}
opsync.json: |
  {{- include "opsync.config" . | nindent 2 }}
{{- with .Values.configFiles }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/*
A checksum of the settings that need a restart. OpSync reloads all others, so changing them must not replace the pods, which would
stall the replicas of a single instance.
*/}}
{{- define "opsync.restartChecksum" -}}
{{- $config := include "opsync.config" . | fromJson -}}
{{- $values := list (hasKey $config "pair") -}}
{{- range $path := .Files.Get "files/restart-settings.txt" | trim | splitList "\n" -}}
  {{- range $value := ternary $config.chains (list $config) (hasPrefix "chains[]." $path) -}}
    {{- range $name := trimPrefix "chains[]." $path | splitList "." -}}
      {{- $value = get (default dict $value) $name -}}
    {{- end -}}
    {{- $values = append $values $value -}}
  {{- end -}}
{{- end -}}
{{- toJson $values | sha256sum -}}
{{- end -}}
