# A witness for the two regions eu-west and us-east, in a third place: helm install witness deploy/kubernetes/federation -f deploy/kubernetes/witness/values.yaml
region: witness
witness: true

# Write the same list into the values of both regions.
controlNodes:
  - {region: eu-west, domain: peers.eu-west.example}
  - {region: us-east, domain: peers.us-east.example}
  - {region: witness, domain: peers.witness.example, votes: 1}

peers:
  domain: peers.witness.example

storage:
  size: 1Gi

resources:
  requests: {cpu: 100m, memory: 256Mi}
