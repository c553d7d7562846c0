{{/* Rejects values that contradict each other. values.schema.json checks single values, but cannot explain a fix. */}}
{{- define "opsync.validate" -}}
{{- include "opsync.validateFleet" . -}}
{{- include "opsync.validateTokens" . -}}
{{- include "opsync.validateMode" . -}}
{{- if include "opsync.isCluster" . -}}
  {{- include "opsync.validateCluster" . -}}
  {{- include "opsync.validateRunningRelease" . -}}
  {{- include "opsync.validateMemberSettings" . -}}
  {{- include "opsync.validateRunningSecret" . -}}
{{- else if or (.Values.cluster).secretName ((.Values.cluster).postgres).secretName ((.Values.cluster).tls).secretName -}}
  {{- fail "The values in cluster have no effect without cluster.enabled. Set it, or remove them." -}}
{{- end -}}
{{- with .Values.monitoring -}}
  {{- if and .serviceMonitor.enabled (not ($.Values.tokens.reader).secretName) (not $.Values.config.http.openRead) -}}
    {{- fail "Prometheus needs a token for monitoring.serviceMonitor. Set tokens.reader.secretName, or config.http.openRead." -}}
  {{- end -}}
  {{- if and .rules.enabled (not .serviceMonitor.enabled) -}}
    {{- fail "monitoring.rules selects the targets of this release's ServiceMonitor. Set monitoring.serviceMonitor.enabled." -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "opsync.validateFleet" -}}
{{- with .Values.fleet -}}
  {{- if and (not .service) (or .statefulSet (and .jwt.secretName (not $.Values.config.nodes)) .settings (ne .driver "observe")) -}}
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
{{- $names := dict -}}
{{- range $name, $token := include "opsync.tokens" . | fromJson -}}
  {{- if and $token.hash $token.secretName -}}
    {{- fail (printf "tokens.%s has both hash and secretName. Remove one of them." $name) -}}
  {{- end -}}
  {{- $source := default (print $token.secretName "/" $token.key) $token.hash -}}
  {{- if hasKey $names $source -}}
    {{- fail (printf "The tokens '%s' and '%s' both use %s. Give each its own token." (get $names $source) $name $source) -}}
  {{- end -}}
  {{- $_ := set $names $source $name -}}
{{- end -}}
{{- end -}}

{{/* Helm would delete the running pods, and start the others without their data. */}}
{{- define "opsync.validateMode" -}}
{{- if .Release.IsUpgrade -}}
  {{- $other := ternary "silo" "standalone" (empty (include "opsync.isCluster" .)) -}}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
    {{- if deepEqual .spec.selector.matchLabels (include "opsync.componentLabels" (list $ $other) | fromYaml) -}}
      {{- $fix := "Pass its values with -f or --reuse-values, or install a second release" -}}
      {{- fail (printf "cluster.enabled cannot change, because the release has the StatefulSet %s. %s." .metadata.name $fix) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "opsync.validateCluster" -}}
{{- if .Values.pair.enabled -}}
  {{- fail "A release is either a pair or a cluster. Remove pair.enabled, because silos replace each other." -}}
{{- end -}}
{{- if not .Values.cluster.secretName -}}
  {{- fail "The members need a shared secret for authentication and encryption. Set cluster.secretName." -}}
{{- end -}}
{{- $cluster := default dict .Values.config.cluster -}}
{{- range $name := list "secret" "previousSecret" "siloName" "address" "siloPort" "gatewayPort" -}}
  {{- if hasKey $cluster $name -}}
    {{- fail (printf "cluster.enabled sets config.cluster.%s. Remove it." $name) -}}
  {{- end -}}
{{- end -}}
{{- if .Values.config.postgres -}}
  {{- fail "config.postgres is for one instance. Remove it, and put the connection string in the Secret of cluster.postgres." -}}
{{- end -}}
{{- if .Values.config.health -}}
  {{- fail "cluster.enabled sets config.health. Remove it." -}}
{{- end -}}
{{- if (.Values.config.p2p).key -}}
  {{- fail "config.p2p.key would give all silos one identity. Remove it, or use cluster.identities." -}}
{{- end -}}
{{- if and .Values.cluster.separateNodes .Values.affinity -}}
  {{- fail "affinity replaces the rule of cluster.separateNodes. Remove one of them." -}}
{{- end -}}
{{- if and (.Values.config.p2p).keyDir (.Values.cluster.identities).secretName -}}
  {{- fail "cluster.identities sets config.p2p.keyDir. Remove one of them." -}}
{{- end -}}
{{- if and (.Values.cluster.previousSecret).secretName (not .Values.cluster.previousSecret.key) -}}
  {{- fail "cluster.previousSecret has no key. Set cluster.previousSecret.key." -}}
{{- end -}}
{{- if and $cluster.tls .Values.cluster.tls.secretName -}}
  {{- fail "cluster.tls.secretName sets config.cluster.tls. Remove one of them." -}}
{{- end -}}
{{- if and .Values.cluster.postgres.trial.enabled .Values.cluster.postgres.secretName -}}
  {{- fail "cluster.postgres has both a trial database and secretName. Remove one of them." -}}
{{- end -}}
{{- end -}}

{{/* Members refuse others with different settings for TLS or failover, so a rolling update cannot change these. */}}
{{- define "opsync.validateMemberSettings" -}}
{{- $name := include "opsync.fullname" . -}}
{{- $live := (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-config")).data -}}
{{- if and $live ((lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-silo")).status).replicas -}}
  {{- $old := (get $live "opsync.json" | fromJson).cluster -}}
  {{- $new := (include "opsync.config" . | fromJson).cluster -}}
  {{- if or (ne (empty ($old).tls) (empty ($new).tls)) (ne (empty ($old).fastFailover) (empty ($new).fastFailover)) -}}
    {{- fail (print "A running cluster cannot switch TLS or fastFailover. " (include "opsync.stopAdvice" .)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Members with different secrets refuse each other too. Moving the same value to another Secret or key is safe. */}}
{{- define "opsync.validateRunningSecret" -}}
{{- $silos := lookup "apps/v1" "StatefulSet" .Release.Namespace (print (include "opsync.fullname" .) "-silo") -}}
{{- if ($silos.status).replicas -}}
  {{- $new := lookup "v1" "Secret" .Release.Namespace .Values.cluster.secretName | dig "data" .Values.cluster.key "" -}}
  {{- range (first $silos.spec.template.spec.containers).env -}}
    {{- with and (eq .name "OPSYNC_CLUSTER_SECRET") (.valueFrom).secretKeyRef -}}
      {{- $old := lookup "v1" "Secret" $.Release.Namespace .name | dig "data" .key "" -}}
      {{- if and $old $new (ne $old $new) -}}
        {{- fail (print "A running cluster cannot switch to another secret. " (include "opsync.stopAdvice" $)) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Members before 0.8.0 cannot work with later ones, so a rolling update could never complete. */}}
{{- define "opsync.validateRunningRelease" -}}
{{- range $suffix, $kind := dict "-silo" "StatefulSet" "-gateway" "Deployment" -}}
  {{- with lookup "apps/v1" $kind $.Release.Namespace (print (include "opsync.fullname" $) $suffix) -}}
    {{- $version := dig "metadata" "labels" "helm.sh/chart" "" . | regexFind `[0-9]+\.[0-9]+\.[0-9]+` -}}
    {{- if semverCompare "<0.8.0" (default "0.0.0" $version) -}}
      {{- $problem := printf "The %s %s is from a release before 0.8.0, whose members cannot work with new ones." $kind .metadata.name -}}
      {{- fail (print $problem " First upgrade to 0.8.0 with that release's chart, as CHANGELOG.md describes.") -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Names the live numbers, because deleting the workloads loses them. */}}
{{- define "opsync.stopAdvice" -}}
{{- $name := include "opsync.fullname" . -}}
{{- $silos := include "opsync.replicas" (list . .Values.cluster.silos "StatefulSet" (print $name "-silo")) | int | default 2 -}}
{{- $gateways := include "opsync.replicas" (list . .Values.cluster.gateways "Deployment" (print $name "-gateway")) | int | default 2 -}}
{{- $workloads := printf "statefulset/%s-silo deployment/%[1]s-gateway deployment/%[1]s-gateway-auto" $name -}}
Stop the cluster with 'kubectl -n {{ .Release.Namespace }} delete {{ $workloads }} --cascade=foreground --ignore-not-found', which keeps its data.
{{- printf " Then repeat this command with --set cluster.silos=%d,cluster.gateways=%d." $silos $gateways -}}
{{- end -}}
