# The names of the objects are fixed, because node.toml and the certificate have them. Use one namespace per cluster.

image:
  repository: confman
  # By default, the version of the chart.
  tag: ""
imagePullSecrets: []

# The Secret with node.toml, the cluster secret, the master key and the certificates. You create it.
secretName: confman

# They must match [[members]] in node.toml. A change here does not change the members of a running cluster.
replicas: 3
firstId: 1

# Turn it off for a trial on a single machine.
oneNodePerMachine: true
nodeSelector: {}
tolerations: []

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}
storage:
  size: 10Gi
  className: ""

# Gives the nodes a service account and its token. They need it to verify the tokens of pods.
serviceAccountToken: false

backup:
  enabled: false
  schedule: "30 2 * * *"
  keepDays: 30
  # The Secret with `key`, from `confman key create backup --backups`, and `authority.pem`. You create it.
  secretName: confman-backup
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  storage:
    size: 20Gi
    className: ""

# A pod with the volumes of the first node and of the backups. Set it only for `helm template`, while no node runs.
restore:
  enabled: false
