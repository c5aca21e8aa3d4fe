# Region ap-south, in a Kubernetes cluster of its own: helm install ap-south deploy/kubernetes/federation -f deploy/kubernetes/ap-south/values.yaml
region: ap-south

# The same list in all regions.
controlNodes:
  - {region: eu-west, domain: peers.eu-west.example}
  - {region: us-east, domain: peers.us-east.example}
  - {region: ap-south, domain: peers.ap-south.example}

# Other regions reach each pod through a load balancer: ap-south-1.peers.ap-south.example and so on.
peers:
  domain: peers.ap-south.example

# Clients outside the cluster begin at bootstrap.kafka.ap-south.example:9094.
external:
  type: LoadBalancer
  domain: kafka.ap-south.example
