# Two silos and two gateways on your PostgreSQL: see docs/guide/kubernetes.md. Add an image and a chain, as in observe.yaml.
# The Secret opsync has the keys cluster-secret and postgres (a connection string).
cluster: { enabled: true, secretName: opsync }
tokens:
  operator: { secretName: opsync-operator }
