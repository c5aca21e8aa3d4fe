# Three regions as containers, each on a network of its own, joined by a network named wan:
#
#   docker compose -f compose.regions.yml up -d --build
#   FED_URL=http://127.0.0.1:8080 FED_TOKEN=development ./fed status
#
# FED_TOKEN is the operator's token. Set it to a secret of your own before the regions start, if others use this machine.
# Region i is published on this machine at Kafka 9092 + 100*i, Kafka with TLS and credentials 9093 + 100*i, and HTTP 8080 + 100*i, as with `fed up`.
# Set the variables to use other ports.
x-region: &region
  # Only the service certs builds the image, because Compose can fail with "already exists" if several services build the same one. The regions use what it has
  # built, and do not look for it in a registry.
  image: ${FEDERATION_IMAGE:-federation}
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]
  stop_grace_period: 30s
  # extra_hosts resolves each region's own name to loopback, so that a region still reaches itself when it is disconnected from the wan.

services:
  # Creates the certificates for mutual TLS between the regions, and exits. Regions that start before these files exist fail, and Docker restarts them.
  # Tenants' clients get the same certificates, so they are also valid for the names of this machine.
  # On separate machines, copy to each one only its own folder.
  certs:
    image: ${FEDERATION_IMAGE:-federation}
    build: .
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-certs
    command: ["cert", "--out", "/certs", "--also", "localhost", "--also", "127.0.0.1", "eu-west", "us-east", "ap-south"]
    read_only: true
    cap_drop: [ALL]
    tmpfs: [/tmp]
    networks: [wan]
    volumes:
      - certs:/certs

  eu-west:
    <<: *region
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-eu-west
    extra_hosts: ["eu-west:127.0.0.1"]
    environment:
      FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${EU_WEST_KAFKA:-9092}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${EU_WEST_TENANTS:-9093}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${EU_WEST_HTTP:-8080}"
    ports:
      - "127.0.0.1:${EU_WEST_KAFKA:-9092}:9092"
      - "127.0.0.1:${EU_WEST_TENANTS:-9093}:9093"
      - "127.0.0.1:${EU_WEST_HTTP:-8080}:8080"
    volumes:
      - ./deploy/regions/eu-west:/etc/federation:ro
      - eu-west:/data
      - certs:/certs:ro
    networks: [eu-west, wan]

  us-east:
    <<: *region
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-us-east
    extra_hosts: ["us-east:127.0.0.1"]
    environment:
      FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${US_EAST_KAFKA:-9192}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${US_EAST_TENANTS:-9193}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${US_EAST_HTTP:-8180}"
    ports:
      - "127.0.0.1:${US_EAST_KAFKA:-9192}:9092"
      - "127.0.0.1:${US_EAST_TENANTS:-9193}:9093"
      - "127.0.0.1:${US_EAST_HTTP:-8180}:8080"
    volumes:
      - ./deploy/regions/us-east:/etc/federation:ro
      - us-east:/data
      - certs:/certs:ro
    networks: [us-east, wan]

  ap-south:
    <<: *region
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-ap-south
    extra_hosts: ["ap-south:127.0.0.1"]
    environment:
      FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_KAFKA:-9292}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_TENANTS:-9293}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${AP_SOUTH_HTTP:-8280}"
    ports:
      - "127.0.0.1:${AP_SOUTH_KAFKA:-9292}:9092"
      - "127.0.0.1:${AP_SOUTH_TENANTS:-9293}:9093"
      - "127.0.0.1:${AP_SOUTH_HTTP:-8280}:8080"
    volumes:
      - ./deploy/regions/ap-south:/etc/federation:ro
      - ap-south:/data
      - certs:/certs:ro
    networks: [ap-south, wan]

networks:
  eu-west:
  us-east:
  ap-south:
  # Internal, so that the ports are published through the region's own network: clients of a region keep their connections when the region leaves the wan.
  wan:
    internal: true

volumes:
  certs:
  eu-west:
  us-east:
  ap-south:
