# Deny all traffic that the policies below do not allow.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: opsync-deny
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: opsync
  policyTypes: [Ingress, Egress]
---
# DNS, and PostgreSQL at any address. If the server or pooler uses another port, add it below.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: opsync-database
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: opsync
  policyTypes: [Egress]
  egress:
    # The IP address is that of NodeLocal DNSCache, if installed.
    - to:
        - namespaceSelector: {}
        - ipBlock: { cidr: 169.254.20.10/32 }
      ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
    - ports: [{ protocol: TCP, port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: opsync-silo
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: silo
  policyTypes: [Ingress, Egress]
  ingress:
    # libp2p, devp2p and discovery: peers may connect from anywhere.
    - ports:
        - { protocol: TCP, port: libp2p }
        - { protocol: UDP, port: discovery }
        - { protocol: UDP, port: discovery-base }
    # Only OpSync's own pods need the Orleans ports. They also authenticate each other: docs/reference/cluster.md#mutual-tls.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: opsync
              app.kubernetes.io/component: silo
      ports:
        - { protocol: TCP, port: orleans-silo }
        - { protocol: TCP, port: orleans-gateway }
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: opsync
              app.kubernetes.io/component: gateway
      ports: [{ protocol: TCP, port: orleans-gateway }]
    # Metrics. Probes come from the kubelet, to which network policies do not apply.
    - from: [{ namespaceSelector: {} }]
      ports: [{ protocol: TCP, port: health }]
  egress:
    # Peers can listen on any address and port. This also covers other silos, and excludes only cloud metadata services.
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [169.254.0.0/16]
        - ipBlock:
            cidr: "::/0"
            except: ["fe80::/10", "fd00:ec2::254/128"]
    # Some network plugins do not apply address rules to pods.
    - to: [{ namespaceSelector: {} }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: opsync-gateway
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: opsync
      app.kubernetes.io/component: gateway
  policyTypes: [Ingress, Egress]
  ingress:
    # Callers inside the Kubernetes cluster, including ingress controllers. Add external callers here.
    - from: [{ namespaceSelector: {} }]
      ports: [{ protocol: TCP, port: http }]
  egress:
    # Silos and a metrics collector inside the Kubernetes cluster. Add external destinations in an overlay.
    - to: [{ namespaceSelector: {} }]
