{{/* Rejects values that contradict each other. values.schema.json checks single values, but cannot explain a fix. */}}
{{- define "opsync.validate" -}}
{{- include "opsync.validateFleet" . -}}
{{- include "opsync.validateTokens" . -}}
{{- with .Values.monitoring -}}
  {{- if and .serviceMonitor.enabled (not (include "opsync.tokens" $ | fromJson).reader) (not $.Values.config.http.openRead) -}}
    {{- fail "Prometheus needs a token for monitoring.serviceMonitor. Set tokens.reader.secretName, or config.http.openRead." -}}
  {{- end -}}
  {{- if and .rules.enabled (not .serviceMonitor.enabled) -}}
    {{- fail "monitoring.rules selects the targets of this release's ServiceMonitor. Set monitoring.serviceMonitor.enabled." -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "opsync.validateFleet" -}}
{{- with .Values.fleet -}}
  {{- if and (not .service) (or .statefulSet .jwt.secretName .settings (ne .driver "observe")) -}}
    {{- fail "The values in fleet have no effect without fleet.service. Set it to the replicas' headless Service." -}}
  {{- end -}}
  {{- range $driver := list .driver (ternary "observe" .canary.driver (empty .canary.pods)) -}}
    {{- if and (has $driver (list "any" "opsync")) (not $.Values.fleet.jwt.secretName) -}}
      {{- fail (printf "The driver '%s' needs the replicas' Engine API secret. Set fleet.jwt.secretName." $driver) -}}
    {{- end -}}
  {{- end -}}
  {{- if and .canary.pods (not .statefulSet) -}}
    {{- fail "fleet.canary needs pod names. Set fleet.statefulSet." -}}
  {{- end -}}
  {{- range .canary.pods -}}
    {{- if not (regexMatch (printf "^%s-(0|[1-9][0-9]*)$" $.Values.fleet.statefulSet) .) -}}
      {{- fail (printf "fleet.canary.pods: '%s' is not a pod of the StatefulSet '%s'." . $.Values.fleet.statefulSet) -}}
    {{- end -}}
  {{- end -}}
  {{- if and .service (gt (len $.Values.config.chains) 1) (not .settings.chain) -}}
    {{- fail "config has several chains. Set fleet.settings.chain to the name of the replicas' chain." -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "opsync.validateTokens" -}}
{{- if .Values.pair.enabled -}}
  {{- if not .Values.pair.secretName -}}
    {{- fail "The instances of a pair need a token to call each other. Set pair.secretName." -}}
  {{- end -}}
  {{- if or .Values.config.pair .Values.tokens.pair -}}
    {{- fail "pair.enabled sets config.pair and the token 'pair'. Remove config.pair and tokens.pair." -}}
  {{- end -}}
{{- end -}}
{{- $tokens := include "opsync.tokens" . | fromJson -}}
{{- $names := dict -}}
{{- range $name, $token := $tokens -}}
  {{- $source := print $token.secretName "/" $token.key -}}
  {{- if hasKey $names $source -}}
    {{- fail (printf "The tokens '%s' and '%s' both use %s. Give each its own token." (get $names $source) $name $source) -}}
  {{- end -}}
  {{- $_ := set $names $source $name -}}
{{- end -}}
{{- range .Values.config.http.tokens -}}
  {{- if hasKey $tokens (toString .name) -}}
    {{- fail (printf "The token '%s' is in both tokens and config.http.tokens. Rename one." .name) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
