# OpSync does not call the Kubernetes API, so no pod gets a service account token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: opsync-silo
automountServiceAccountToken: false
---
# Used by the gateways and the migration Job.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: opsync-client
automountServiceAccountToken: false
