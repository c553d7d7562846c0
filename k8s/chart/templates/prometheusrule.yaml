{{- /*
Limits a rule to this release. Otherwise each release would repeat the alerts of all others, and another release's targets would
hide the absence of this one's. Takes a list: the root context and the expression.
*/ -}}
{{- define "opsync.scopedExpression" -}}
{{- $name := include "opsync.fullname" (first .) -}}
{{- $namespace := printf `namespace="%s"` (first .).Release.Namespace -}}
{{- $target := printf `job="%s", %s` $name $namespace -}}
{{- $expression := last . | replace `job=~"opsync.*"` $target -}}
{{- $expression = regexReplaceAll `\b(opsync_\w+)\{` $expression (printf `${1}{%s, ` $target) -}}
{{- $expression = regexReplaceAll `\b(opsync_\w+)([^{\w]|$)` $expression (printf `${1}{%s}${2}` $target) -}}
{{- $expression = include "opsync.withUsersService" (list (first .) $expression) -}}
{{- $suffix := ternary "(-[0-9]+)?" "-(silo(-[0-9]+)?|gateway-.+)" (empty (include "opsync.isCluster" (first .))) -}}
{{- regexReplaceAll `\b(pod|statefulset)=~"opsync[^"]*"` $expression (printf `%s, ${1}=~"%s%s"` $namespace $name $suffix) -}}
{{- end -}}

{{- /* Replaces the users' Service of k8s/replicas with that of this fleet. Takes the same list. */ -}}
{{- define "opsync.withUsersService" -}}
{{- $root := first . -}}
{{- $service := default "op-reth-rpc" $root.Values.monitoring.rules.usersService -}}
{{- $namespace := splitList "." $root.Values.fleet.service | rest | first | default $root.Release.Namespace -}}
{{- regexReplaceAll `(\w+=~?")op-reth-rpc` (last .) (printf `namespace="%s", ${1}%s` $namespace $service) -}}
{{- end -}}

{{- with .Values.monitoring.rules }}
{{- if .enabled }}
{{- $baseUrl := trimSuffix "/" .runbookBaseUrl }}
{{- $groups := list }}
{{- range $path, $_ := $.Files.Glob "files/monitoring/alerts*.yaml" }}
  {{- $groups = concat $groups ($.Files.Get $path | fromYaml).groups }}
{{- end }}
{{- if not $groups }}
  {{- fail "No alert rules were found. The chart's files/monitoring must link to deploy/monitoring, so copy it with 'cp -rL'." }}
{{- end }}
{{- range $groups }}
  {{- range .rules }}
    {{- $_ := set . "expr" (include "opsync.scopedExpression" (list $ .expr)) }}
    {{- if .annotations.runbook_url }}
      {{- $_ = set .annotations "runbook_url" (print $baseUrl (trimPrefix "docs/runbooks" .annotations.runbook_url)) }}
    {{- end }}
  {{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "opsync.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
{{- end }}
