# Adds tiered storage to the regions of compose.regions.yml. The machines of a region share a volume as their object store:
#
#   docker compose -f compose.regions.yml -f compose.tiering.yml up -d --build
#
# For S3 or a compatible server, replace the folder by these variables, with a bucket or a prefix for each region. docs/reference/settings.md has all of them.
#   FED_BROKER_TIERING_BUCKET: records-eu-west
#   FED_BROKER_TIERING_ENDPOINT: https://s3.example:9000
#   FED_BROKER_TIERING_ACCESS_KEY: ${S3_ACCESS_KEY}
#   FED_BROKER_TIERING_SECRET_KEY: ${S3_SECRET_KEY}
x-eu-west: &eu-west
  environment: {FED_BROKER_TIERING_FOLDER: /bucket}
  volumes: ["eu-west-bucket:/bucket"]

x-us-east: &us-east
  environment: {FED_BROKER_TIERING_FOLDER: /bucket}
  volumes: ["us-east-bucket:/bucket"]

x-ap-south: &ap-south
  environment: {FED_BROKER_TIERING_FOLDER: /bucket}
  volumes: ["ap-south-bucket:/bucket"]

services:
  eu-west: *eu-west
  eu-west-2: *eu-west
  eu-west-3: *eu-west
  us-east: *us-east
  us-east-2: *us-east
  us-east-3: *us-east
  ap-south: *ap-south
  ap-south-2: *ap-south
  ap-south-3: *ap-south

volumes:
  eu-west-bucket:
  us-east-bucket:
  ap-south-bucket:
