{{- if (.Values.peering).enabled }}
{{- $isCluster := not (empty (include "opsync.isCluster" .)) }}
{{- $count := ternary 2 1 .Values.pair.enabled }}
{{- if $isCluster }}
  {{- $count = required "peering creates one Service for each silo. Set cluster.silos." .Values.cluster.silos | int }}
{{- end }}
{{- range $ordinal := until $count }}
{{- $suffix := printf (ternary "-silo-%d" "-%d" $isCluster) $ordinal }}
---
# A libp2p dial specifies a peer ID, so each pod needs its own address: behind a shared one, dials would reach the wrong pod.
apiVersion: v1
kind: Service
metadata:
  {{- include "opsync.metadata" (list $ $suffix dict) | nindent 2 }}
  {{- with $.Values.peering.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: LoadBalancer
  # Preserves the peer's address, on which rate limits depend.
  externalTrafficPolicy: Local
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "opsync.fullname" $ }}{{ $suffix }}
  ports:
    - { name: libp2p, port: 9223, targetPort: libp2p }
    - { name: discovery, port: 9223, targetPort: discovery, protocol: UDP }
    {{- if $isCluster }}
    - { name: discovery-base, port: 9224, targetPort: discovery-base, protocol: UDP }
    {{- end }}
{{- end }}
{{- end }}
