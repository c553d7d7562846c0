{{- if and (include "opsync.isCluster" .) (dig "enabled" true .Values.networkPolicy) }}
{{- $silos := dict "matchLabels" (include "opsync.componentLabels" (list . "silo") | fromYaml) | toJson }}
{{- $gateways := dict "matchLabels" (include "opsync.componentLabels" (list . "gateway") | fromYaml) | toJson }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "opsync.metadata" (list . "-silo" dict) | nindent 2 }}
spec:
  podSelector: {{ $silos }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Peers may connect from anywhere.
    - ports:
        - { protocol: TCP, port: libp2p }
        - { protocol: UDP, port: discovery }
        - { protocol: UDP, port: discovery-base }
    - from: [{ podSelector: {{ $silos }} }]
      ports:
        - { protocol: TCP, port: orleans-silo }
        - { protocol: TCP, port: orleans-gateway }
    - from: [{ podSelector: {{ $gateways }} }]
      ports: [{ protocol: TCP, port: orleans-gateway }]
    # Metrics.
    - from: [{ namespaceSelector: {} }]
      ports: [{ protocol: TCP, port: health }]
  egress:
    {{- include "opsync.egress" . | nindent 4 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "opsync.metadata" (list . "-gateway" dict) | nindent 2 }}
spec:
  podSelector: {{ $gateways }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- include "opsync.httpIngress" . | nindent 4 }}
  # The database and the trusted sources can also have any address and port.
  egress:
    {{- include "opsync.egress" . | nindent 4 }}
{{- if .Values.cluster.postgres.trial.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "opsync.metadata" (list . "-postgres" dict) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "opsync.componentLabels" (list . "postgres") | fromYaml | toJson }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{ podSelector: {{ $silos }} }, { podSelector: {{ $gateways }} }]
      ports: [{ protocol: TCP, port: postgres }]
{{- end }}
{{- end }}
