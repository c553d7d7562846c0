# A libp2p dial specifies a peer ID, so each silo needs its own address: behind a shared one, dials would reach the wrong silo and
# fail. externalTrafficPolicy: Local preserves the peer's source address, which rate limits depend on.
# Discovery advertises the egress address that other peers observe. If it differs from the Service's address, silos still find
# peers, but only peers that are configured with a silo's address can connect to it.
apiVersion: v1
kind: Service
metadata:
  name: opsync-silo-0
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: silo
    statefulset.kubernetes.io/pod-name: opsync-silo-0
  ports:
    - { name: libp2p, port: 9223, targetPort: libp2p }
    - { name: discovery, port: 9223, targetPort: discovery, protocol: UDP }
    - { name: discovery-base, port: 9224, targetPort: discovery-base, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: opsync-silo-1
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: silo
    statefulset.kubernetes.io/pod-name: opsync-silo-1
  ports:
    - { name: libp2p, port: 9223, targetPort: libp2p }
    - { name: discovery, port: 9223, targetPort: discovery, protocol: UDP }
    - { name: discovery-base, port: 9224, targetPort: discovery-base, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: opsync-silo-2
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: silo
    statefulset.kubernetes.io/pod-name: opsync-silo-2
  ports:
    - { name: libp2p, port: 9223, targetPort: libp2p }
    - { name: discovery, port: 9223, targetPort: discovery, protocol: UDP }
    - { name: discovery-base, port: 9224, targetPort: discovery-base, protocol: UDP }
