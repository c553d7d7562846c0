# Gives each silo a DNS name. A silo joins the cluster before it is ready, so its address is published immediately.
apiVersion: v1
kind: Service
metadata:
  name: opsync-silo
  labels:
    app.kubernetes.io/component: silo
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: silo
  ports:
    - { name: health, port: 8646, targetPort: health }
    - { name: libp2p, port: 9223, targetPort: libp2p }
    - { name: orleans-silo, port: 11111, targetPort: orleans-silo }
    - { name: orleans-gateway, port: 30000, targetPort: orleans-gateway }
---
apiVersion: v1
kind: Service
metadata:
  name: opsync-gateway
  labels:
    app.kubernetes.io/component: gateway
spec:
  selector:
    app.kubernetes.io/name: opsync
    app.kubernetes.io/component: gateway
  ports:
    - { name: http, port: 8645, targetPort: http }
