# One release is one region, or a witness. docs/operate/kubernetes.md describes the installation.

# The region's name. Its pods are REGION-1, REGION-2 and so on. Default: the release's name.
region: ""

# A witness is one pod that only votes on the control ledger. Two regions need one.
witness: false

# Each pod runs all roles, and the first three are the controllers of the region's cluster. Before you lower this number, move the replicas of the last brokers away.
replicas: 3

# The regions and the witness whose pods vote on the control ledger: the same list in all releases, with an odd number of votes, at most 9.
#   - region: eu-west
#     domain: peers.eu-west.example    # that release's peers.domain; without it, the release is in this namespace
#     votes: 3                         # its first 1 to 3 pods vote; default 3
# With an empty list, this region is a federation of its own.
controlNodes: []

image:
  # Build the image from the project's Dockerfile, and push it to your registry.
  repository: federation
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# Settings of docs/reference/settings.md, which are merged into the pods' configuration. A change restarts the pods one after another.
# With `kafka: {bootstrap: ["kafka-1:9093"]}`, the region uses Apache Kafka, and its pods run no broker.
# With `gateway: {client-zones: {ZONE: [10.0.1.0/24]}}`, clients in these networks are served in their zone. Use the names in the nodes'
# label topology.kubernetes.io/zone.
# With `control: {sign-on: {console-url: URL, providers: {NAME: {issuer: URL, client-id: ID}}}}`, operators have single sign-on. Put
# FED_CONTROL_SIGN_ON_PROVIDERS_NAME_CLIENT_SECRET into secretVariables. See docs/reference/single-sign-on.md.
config: {}

# Secret settings, by the names of their variables: {FED_EVENTS_RABBITMQ: {name: SECRET, key: KEY}}
secretVariables: {}

# Secrets with files that `config` names. Each is mounted at /etc/federation/secrets/NAME.
secretFiles: []

# Further environment variables, as in a container's `env`.
env: []

tls:
  # The Secret with tls.crt, tls.key and ca.crt, with which the pods of all regions authenticate each other. Default: REGION-tls.
  secret: ""
  # The cert-manager issuer that fills this Secret, as {name: federation, kind: ClusterIssuer}. All regions need the same CA. Empty: you create the Secret.
  issuer: {}

operators:
  # The Secret whose key `operators` has the file that `fed operator` writes.
  secret: federation-operators

# Addresses for regions in other Kubernetes clusters: a Service for each pod.
peers:
  # Other regions reach the pod REGION-1 as REGION-1.DOMAIN. Empty: they use the pods' own addresses, and there are no such Services.
  domain: ""
  type: LoadBalancer
  annotations: {}
  sourceRanges: []

# Addresses for clients outside the cluster: a second listener of each gateway, with TLS and credentials.
external:
  # None, LoadBalancer, NodePort, or TLSRoute for the Gateway API.
  type: None
  # Clients begin at bootstrap.DOMAIN, and reach the pod REGION-1 as REGION-1.DOMAIN. With NodePort: the one name or IPv4 address at which they reach the nodes.
  domain: ""
  # The port of the load balancers or of the Gateway. With NodePort: a multiple of 10, at which clients begin; the pod REGION-1 has the next port, and so on.
  port: 9094
  annotations: {}
  sourceRanges: []
  # For TLSRoute: the Gateway that passes TLS through.
  parentRefs: []
  # A Secret with tls.crt and tls.key for these names, from a CA that clients trust already. Empty: the Secret under `tls`.
  tlsSecret: ""
  # Whether the listener accepts the PROXY protocol, and the load balancers' networks, which it then needs.
  proxyProtocol: false
  proxyNetworks: []

# A small Redis in which the gateways share the quotas. It needs no volume. For a Redis of your own, disable it, and set config.quota.store or
# secretVariables.FED_QUOTA_STORE.
redis:
  enabled: true
  # The Secret whose key `password` has letters and digits. Default: REGION-redis.
  secret: ""
  image:
    repository: redis
    tag: "7"
    pullPolicy: IfNotPresent
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}

# Each pod's volume. Kubernetes does not let an upgrade change these values.
storage:
  size: 100Gi
  # Empty: the cluster's default class.
  className: ""

# The heap and the tenants' budgets follow limits.memory, and the page cache counts against it. Default: twice the request, at least 2Gi.
resources:
  requests: {cpu: "1", memory: 2Gi}

# `required` or `preferred`: whether the pods are spread evenly over the zones, and whether each has a node of its own.
spread:
  zones: required
  nodes: required

probes:
  # A new pod is not ready before this time, so the next one is not restarted while DNS caches still have the old address.
  readyAfterSeconds: 30
  timeoutSeconds: 10
  # A pod that does not answer for this time is restarted.
  deadAfterSeconds: 120

# The pods have their volumes and settings, but run no server, and never become ready. `fed control recover` needs this: see docs/operate/kubernetes.md.
maintenance: false

pod:
  labels: {}
  annotations: {}
  # Is merged into the `spec` of the region's pods: nodeSelector, tolerations, priorityClassName and so on.
  spec: {}

imagePullSecrets: []

# The metrics on port 9464 name the topics and groups of all tenants. `operators`: they need the token of an operator of the whole
# federation, as from `fed operator prometheus --role viewer`. `open`: every pod of the cluster can read them.
metricsSecurity: operators

serviceMonitor:
  # Needs the Prometheus operator.
  enabled: false
  labels: {}
  interval: 30s
  # The Secret whose key `token` has that token.
  tokenSecret: ""

clusterDomain: cluster.local
