# Region eu-west, in a Kubernetes cluster of its own: helm install eu-west deploy/kubernetes/federation -f deploy/kubernetes/eu-west/values.yaml
region: eu-west

# The same list in all regions.
controlNodes:
  - {region: eu-west, domain: peers.eu-west.example}
  - {region: us-east, domain: peers.us-east.example}
  - {region: ap-south, domain: peers.ap-south.example}

# Other regions reach each pod through a load balancer: eu-west-1.peers.eu-west.example and so on.
peers:
  domain: peers.eu-west.example

# Clients outside the cluster begin at bootstrap.kafka.eu-west.example:9094.
external:
  type: LoadBalancer
  domain: kafka.eu-west.example
