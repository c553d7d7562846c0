{{/*
The spec of a Job that runs a command once for each role, with that role's variables and files. Takes a dictionary: root, name (of the
Job and of its ConfigMap), component (also the prefix of the containers' names), and commands (the arguments by role).
*/}}
{{- define "opsync.jobSpec" -}}
{{- $root := .root -}}
backoffLimit: 0
activeDeadlineSeconds: 600
# Helm keeps a failed hook, even after an uninstall.
ttlSecondsAfterFinished: 86400
template:
  metadata:
    labels: {{ merge (include "opsync.labels" $root | fromYaml) (dict "app.kubernetes.io/component" .component) | toJson }}
    # A service mesh's proxy would keep the Job from completing.
    annotations:
      linkerd.io/inject: disabled
      sidecar.istio.io/inject: "false"
  spec:
    {{- include "opsync.pod" $root | nindent 4 }}
    {{- /* The chart's own accounts may not exist yet. */}}
    {{- with ($root.Values.serviceAccount).name }}
    serviceAccountName: {{ quote . }}
    {{- end }}
    restartPolicy: Never
    # A ReadWriteOnce volume in extraVolumes can be mounted only on the Kubernetes node that uses it.
    affinity:
      podAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "opsync.selectorLabels" $root | fromYaml | toJson }}
    containers:
      {{- range $role, $arguments := .commands }}
      {{- $suffix := ternary "" (print "-" $role) (eq $role "up") }}
      {{- $podName := dict "value" (print (include "opsync.fullname" $root) $suffix "-0") }}
      - name: {{ $.component }}{{ $suffix }}
        args: {{ toJson $arguments }}
        {{- include "opsync.serviceContainer" (list $root $role $podName) | nindent 8 }}
        resources:
          requests: { cpu: 50m, memory: 100Mi }
          limits: { memory: 256Mi }
      {{- end }}
    volumes:
      - name: data
        emptyDir: { sizeLimit: 64Mi }
      {{- /* The last role is up or silo, whose volumes include a gateway's. */}}
      {{- include "opsync.volumes" (list $root (keys .commands | sortAlpha | last) .name) | nindent 6 }}
{{- end -}}

{{/* The commands of a check, by role. Takes a list: the root context and the words of the command. */}}
{{- define "opsync.checkCommands" -}}
{{- $arguments := concat (rest .) (list "--config" "/etc/opsync/opsync.json") -}}
{{- if include "opsync.isCluster" (first .) -}}
silo: {{ concat $arguments (list "--role" "silo") | toJson }}
gateway: {{ concat $arguments (list "--role" "gateway") | toJson }}
{{- else -}}
up: {{ toJson $arguments }}
{{- end -}}
{{- end -}}
