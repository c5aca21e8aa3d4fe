# Tiered storage for eu-west. Add it to the region's values with a second -f, after you have created the bucket and the Secret:
#   kubectl create secret generic eu-west-s3 --from-file=access-key --from-file=secret-key
config:
  broker:
    tiering:
      bucket: records-eu-west
      region: eu-west-1
      # Changed files are used without a restart.
      access-key-file: /etc/federation/secrets/eu-west-s3/access-key
      secret-key-file: /etc/federation/secrets/eu-west-s3/secret-key

secretFiles: [eu-west-s3]

# With a role from Amazon (IRSA), leave out the two files and the Secret, and give the pods a service account:
#   kubectl create serviceaccount eu-west
#   kubectl annotate serviceaccount eu-west eks.amazonaws.com/role-arn=ARN
# pod: {spec: {serviceAccountName: eu-west}}
