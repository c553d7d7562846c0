# A merge patch, because the pod may have no list of volumes to append to. The target selects the workloads.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
spec:
  template:
    spec:
      volumes:
        - { name: opsync-token, secret: { secretName: opsync-sidecar } }
        - { name: opsync-state, emptyDir: {} }
