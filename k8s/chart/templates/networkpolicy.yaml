{{- if .Values.networkPolicy.enabled }}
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
    # HTTP only from inside the Kubernetes cluster.
    - from: [{ namespaceSelector: {} }]
      ports: [{ protocol: TCP, port: http }]
  egress:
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
    # NodeLocal DNSCache, if installed.
    - to: [{ ipBlock: { cidr: 169.254.20.10/32 } }]
      ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
{{- end }}
