# Region us-east, in a Kubernetes cluster of its own: helm install us-east deploy/kubernetes/federation -f deploy/kubernetes/us-east/values.yaml
region: us-east

# The same list in all regions.
controlNodes:
  - {region: eu-west, domain: peers.eu-west.example}
  - {region: us-east, domain: peers.us-east.example}
  - {region: ap-south, domain: peers.ap-south.example}

# Other regions reach each pod through a load balancer: us-east-1.peers.us-east.example and so on.
peers:
  domain: peers.us-east.example

# Clients outside the cluster begin at bootstrap.kafka.us-east.example:9094.
external:
  type: LoadBalancer
  domain: kafka.us-east.example
