{{- if and .Values.networkPolicy.enabled (not (include "opsync.isCluster" .)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "opsync.metadata" (list . "" dict) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "opsync.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Peers may connect from anywhere.
    - ports:
        - { protocol: TCP, port: libp2p }
        - { protocol: UDP, port: discovery }
    {{- include "opsync.httpIngress" . | nindent 4 }}
  egress:
    {{- include "opsync.egress" . | nindent 4 }}
{{- end }}
