# Three regions as containers. Each has three machines and a Redis on a network of its own, and a network named wan joins the machines:
#
#   docker compose -f compose.regions.yml up -d --build
#   FED_URL=http://127.0.0.1:8080 FED_TOKEN=development ./fed status
#
# FED_TOKEN is the operator's token, and REDIS_PASSWORD that of the Redis servers. Set them to secrets of your own before the regions start, if others use this machine.
# The first machine of region i is published on this machine at Kafka 9092 + 100*i, Kafka with TLS and credentials 9093 + 100*i, HTTP 8080 + 100*i, and gRPC 8084 + 100*i, as with `fed up`.
# The second machine has these ports + 10, and the third + 20. Set the variables to use other ports.
# `--profile observe` adds Prometheus and Grafana. docs/reference/containers.md has more.
x-container: &container
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]

# The machines of a region share one file in deploy/regions, and variables set what differs.
# extra_hosts resolves each machine's own name to loopback, so that it still reaches itself when it is disconnected from a network.
x-machine: &machine
  <<: *container
  # Only the service certs builds the image, because Compose can fail with "already exists" if several services build the same one. The machines use what it has
  # built, and do not look for it in a registry.
  image: ${FEDERATION_IMAGE:-federation}
  pull_policy: never
  stop_grace_period: 30s

# Redis counts what tenants use of their quotas. The limits are in the control ledger, so it needs no disk.
x-redis: &redis
  <<: *container
  image: docker.io/library/redis:7
  user: "65534:65534"
  command: ["redis-server", "--save", "", "--requirepass", "${REDIS_PASSWORD:-development}"]

x-eu-west: &eu-west
  FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
  FED_QUOTA_STORE: "eu-west-redis:6379,password=${REDIS_PASSWORD:-development}"

x-us-east: &us-east
  FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
  FED_QUOTA_STORE: "us-east-redis:6379,password=${REDIS_PASSWORD:-development}"

x-ap-south: &ap-south
  FED_CONTROL_ADMIN_TOKEN: "${FED_TOKEN:-development}"
  FED_QUOTA_STORE: "ap-south-redis:6379,password=${REDIS_PASSWORD:-development}"

services:
  # Creates the certificates for mutual TLS between the machines, and exits. Machines that start before these files exist fail, and Docker restarts them.
  # Tenants' clients get the same certificates, so they are also valid for the names of this machine.
  # On separate machines, copy to each one only its own folder.
  certs:
    image: ${FEDERATION_IMAGE:-federation}
    build: .
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-certs
    command: cert --out /certs --also localhost --also 127.0.0.1 eu-west eu-west-2 eu-west-3 us-east us-east-2 us-east-3 ap-south ap-south-2 ap-south-3
    read_only: true
    cap_drop: [ALL]
    tmpfs: [/tmp]
    networks: [wan]
    volumes:
      - certs:/certs

  eu-west:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-eu-west
    extra_hosts: ["eu-west:127.0.0.1"]
    environment:
      <<: *eu-west
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${EU_WEST_KAFKA:-9092}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${EU_WEST_TENANTS:-9093}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${EU_WEST_HTTP:-8080}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${EU_WEST_GRPC:-8084}"
    ports:
      - "127.0.0.1:${EU_WEST_KAFKA:-9092}:9092"
      - "127.0.0.1:${EU_WEST_TENANTS:-9093}:9093"
      - "127.0.0.1:${EU_WEST_HTTP:-8080}:8080"
      - "127.0.0.1:${EU_WEST_GRPC:-8084}:8084"
    volumes: ["./deploy/regions/eu-west:/etc/federation:ro", "eu-west:/data", "certs:/certs:ro"]
    networks: [eu-west, wan]

  eu-west-2:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-eu-west-2
    extra_hosts: ["eu-west-2:127.0.0.1"]
    environment:
      <<: *eu-west
      FED_HOST: eu-west-2
      FED_BROKER_ID: "2"
      FED_GATEWAY_NUMBER: "1"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/eu-west-2/certificate.pem
      FED_TLS_KEY: /certs/eu-west-2/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${EU_WEST_2_KAFKA:-9102}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${EU_WEST_2_TENANTS:-9103}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${EU_WEST_2_HTTP:-8090}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${EU_WEST_2_GRPC:-8094}"
    ports:
      - "127.0.0.1:${EU_WEST_2_KAFKA:-9102}:9092"
      - "127.0.0.1:${EU_WEST_2_TENANTS:-9103}:9093"
      - "127.0.0.1:${EU_WEST_2_HTTP:-8090}:8080"
      - "127.0.0.1:${EU_WEST_2_GRPC:-8094}:8084"
    volumes: ["./deploy/regions/eu-west:/etc/federation:ro", "eu-west-2:/data", "certs:/certs:ro"]
    networks: [eu-west, wan]

  eu-west-3:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-eu-west-3
    extra_hosts: ["eu-west-3:127.0.0.1"]
    environment:
      <<: *eu-west
      FED_HOST: eu-west-3
      FED_BROKER_ID: "3"
      FED_GATEWAY_NUMBER: "2"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/eu-west-3/certificate.pem
      FED_TLS_KEY: /certs/eu-west-3/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${EU_WEST_3_KAFKA:-9112}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${EU_WEST_3_TENANTS:-9113}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${EU_WEST_3_HTTP:-8100}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${EU_WEST_3_GRPC:-8104}"
    ports:
      - "127.0.0.1:${EU_WEST_3_KAFKA:-9112}:9092"
      - "127.0.0.1:${EU_WEST_3_TENANTS:-9113}:9093"
      - "127.0.0.1:${EU_WEST_3_HTTP:-8100}:8080"
      - "127.0.0.1:${EU_WEST_3_GRPC:-8104}:8084"
    volumes: ["./deploy/regions/eu-west:/etc/federation:ro", "eu-west-3:/data", "certs:/certs:ro"]
    networks: [eu-west, wan]

  eu-west-redis:
    <<: *redis
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-eu-west-redis
    networks: [eu-west]

  us-east:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-us-east
    extra_hosts: ["us-east:127.0.0.1"]
    environment:
      <<: *us-east
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${US_EAST_KAFKA:-9192}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${US_EAST_TENANTS:-9193}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${US_EAST_HTTP:-8180}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${US_EAST_GRPC:-8184}"
    ports:
      - "127.0.0.1:${US_EAST_KAFKA:-9192}:9092"
      - "127.0.0.1:${US_EAST_TENANTS:-9193}:9093"
      - "127.0.0.1:${US_EAST_HTTP:-8180}:8080"
      - "127.0.0.1:${US_EAST_GRPC:-8184}:8084"
    volumes: ["./deploy/regions/us-east:/etc/federation:ro", "us-east:/data", "certs:/certs:ro"]
    networks: [us-east, wan]

  us-east-2:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-us-east-2
    extra_hosts: ["us-east-2:127.0.0.1"]
    environment:
      <<: *us-east
      FED_HOST: us-east-2
      FED_BROKER_ID: "2"
      FED_GATEWAY_NUMBER: "1"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/us-east-2/certificate.pem
      FED_TLS_KEY: /certs/us-east-2/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${US_EAST_2_KAFKA:-9202}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${US_EAST_2_TENANTS:-9203}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${US_EAST_2_HTTP:-8190}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${US_EAST_2_GRPC:-8194}"
    ports:
      - "127.0.0.1:${US_EAST_2_KAFKA:-9202}:9092"
      - "127.0.0.1:${US_EAST_2_TENANTS:-9203}:9093"
      - "127.0.0.1:${US_EAST_2_HTTP:-8190}:8080"
      - "127.0.0.1:${US_EAST_2_GRPC:-8194}:8084"
    volumes: ["./deploy/regions/us-east:/etc/federation:ro", "us-east-2:/data", "certs:/certs:ro"]
    networks: [us-east, wan]

  us-east-3:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-us-east-3
    extra_hosts: ["us-east-3:127.0.0.1"]
    environment:
      <<: *us-east
      FED_HOST: us-east-3
      FED_BROKER_ID: "3"
      FED_GATEWAY_NUMBER: "2"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/us-east-3/certificate.pem
      FED_TLS_KEY: /certs/us-east-3/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${US_EAST_3_KAFKA:-9212}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${US_EAST_3_TENANTS:-9213}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${US_EAST_3_HTTP:-8200}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${US_EAST_3_GRPC:-8204}"
    ports:
      - "127.0.0.1:${US_EAST_3_KAFKA:-9212}:9092"
      - "127.0.0.1:${US_EAST_3_TENANTS:-9213}:9093"
      - "127.0.0.1:${US_EAST_3_HTTP:-8200}:8080"
      - "127.0.0.1:${US_EAST_3_GRPC:-8204}:8084"
    volumes: ["./deploy/regions/us-east:/etc/federation:ro", "us-east-3:/data", "certs:/certs:ro"]
    networks: [us-east, wan]

  us-east-redis:
    <<: *redis
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-us-east-redis
    networks: [us-east]

  ap-south:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-ap-south
    extra_hosts: ["ap-south:127.0.0.1"]
    environment:
      <<: *ap-south
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_KAFKA:-9292}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_TENANTS:-9293}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${AP_SOUTH_HTTP:-8280}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${AP_SOUTH_GRPC:-8284}"
    ports:
      - "127.0.0.1:${AP_SOUTH_KAFKA:-9292}:9092"
      - "127.0.0.1:${AP_SOUTH_TENANTS:-9293}:9093"
      - "127.0.0.1:${AP_SOUTH_HTTP:-8280}:8080"
      - "127.0.0.1:${AP_SOUTH_GRPC:-8284}:8084"
    volumes: ["./deploy/regions/ap-south:/etc/federation:ro", "ap-south:/data", "certs:/certs:ro"]
    networks: [ap-south, wan]

  ap-south-2:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-ap-south-2
    extra_hosts: ["ap-south-2:127.0.0.1"]
    environment:
      <<: *ap-south
      FED_HOST: ap-south-2
      FED_BROKER_ID: "2"
      FED_GATEWAY_NUMBER: "1"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/ap-south-2/certificate.pem
      FED_TLS_KEY: /certs/ap-south-2/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_2_KAFKA:-9302}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_2_TENANTS:-9303}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${AP_SOUTH_2_HTTP:-8290}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${AP_SOUTH_2_GRPC:-8294}"
    ports:
      - "127.0.0.1:${AP_SOUTH_2_KAFKA:-9302}:9092"
      - "127.0.0.1:${AP_SOUTH_2_TENANTS:-9303}:9093"
      - "127.0.0.1:${AP_SOUTH_2_HTTP:-8290}:8080"
      - "127.0.0.1:${AP_SOUTH_2_GRPC:-8294}:8084"
    volumes: ["./deploy/regions/ap-south:/etc/federation:ro", "ap-south-2:/data", "certs:/certs:ro"]
    networks: [ap-south, wan]

  ap-south-3:
    <<: *machine
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-ap-south-3
    extra_hosts: ["ap-south-3:127.0.0.1"]
    environment:
      <<: *ap-south
      FED_HOST: ap-south-3
      FED_BROKER_ID: "3"
      FED_GATEWAY_NUMBER: "2"
      FED_CONTROL_STANDBY: "true"
      FED_TLS_CERTIFICATE: /certs/ap-south-3/certificate.pem
      FED_TLS_KEY: /certs/ap-south-3/key.pem
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_3_KAFKA:-9312}"
      FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_3_TENANTS:-9313}"
      FED_HTTP_LISTENERS_HTTP_ADVERTISE: "127.0.0.1:${AP_SOUTH_3_HTTP:-8300}"
      FED_HTTP_LISTENERS_GRPC_ADVERTISE: "127.0.0.1:${AP_SOUTH_3_GRPC:-8304}"
    ports:
      - "127.0.0.1:${AP_SOUTH_3_KAFKA:-9312}:9092"
      - "127.0.0.1:${AP_SOUTH_3_TENANTS:-9313}:9093"
      - "127.0.0.1:${AP_SOUTH_3_HTTP:-8300}:8080"
      - "127.0.0.1:${AP_SOUTH_3_GRPC:-8304}:8084"
    volumes: ["./deploy/regions/ap-south:/etc/federation:ro", "ap-south-3:/data", "certs:/certs:ro"]
    networks: [ap-south, wan]

  ap-south-redis:
    <<: *redis
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-ap-south-redis
    networks: [ap-south]

  prometheus:
    <<: *container
    profiles: [observe]
    image: docker.io/prom/prometheus:v3.5.0
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-prometheus
    ports: ["127.0.0.1:${PROMETHEUS_HTTP:-9090}:9090"]
    volumes: ["./deploy/observe:/etc/prometheus:ro", "prometheus:/prometheus"]
    networks: [observe, wan]

  grafana:
    <<: *container
    profiles: [observe]
    image: docker.io/grafana/grafana:12.1.0
    container_name: ${COMPOSE_PROJECT_NAME:-federation}-grafana
    environment:
      # Users of this machine can view the dashboards. To change them, sign in as admin with the operator's token.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_SECURITY_ADMIN_PASSWORD: "${FED_TOKEN:-development}"
    ports: ["127.0.0.1:${GRAFANA_HTTP:-3000}:3000"]
    volumes:
      - ./deploy/observe/grafana/datasources:/etc/grafana/provisioning/datasources:ro
      - ./deploy/observe/grafana/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./deploy/observe:/etc/federation/observe:ro
      - grafana:/var/lib/grafana
    networks: [observe]

networks:
  eu-west:
  us-east:
  ap-south:
  observe:
  # Internal, so that the ports are published through the region's own network: clients of a region keep their connections when the region leaves the wan.
  wan:
    internal: true

volumes:
  certs:
  eu-west:
  eu-west-2:
  eu-west-3:
  us-east:
  us-east-2:
  us-east-3:
  ap-south:
  ap-south-2:
  ap-south-3:
  prometheus:
  grafana:
