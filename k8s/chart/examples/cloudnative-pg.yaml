# A cluster on a database of the CloudNativePG operator, which creates the Secrets opsync-db-app and opsync-db-ca. The Secret opsync
# then needs only the key cluster-secret. This example has not run with the operator. Create the database in the release's namespace:
#
#   apiVersion: postgresql.cnpg.io/v1
#   kind: Cluster
#   metadata: { name: opsync-db }
#   spec:
#     instances: 3
#     storage: { size: 100Gi }
#     # A failover to an asynchronous standby could lose acknowledged writes.
#     postgresql: { synchronous: { method: any, number: 1 } }
cluster:
  enabled: true
  secretName: opsync
  postgres:
    secretName: opsync-db-app
    key: uri
    passwordKey: password
    ca: { secretName: opsync-db-ca }
tokens:
  operator: { secretName: opsync-operator }
