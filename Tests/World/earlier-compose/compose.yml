# The regions of compose.regions.yml in release 0.2.0, each with one machine, for a test that needs their volumes. EARLIER_RELEASE is the folder with the program.
services:
  eu-west:
    image: ${FEDERATION_IMAGE}
    container_name: ${COMPOSE_PROJECT_NAME}-eu-west
    extra_hosts: ["eu-west:127.0.0.1"]
    environment:
      FED_REGION: eu-west
      FED_HOST: eu-west
      FED_TLS_CERTIFICATE: /certs/eu-west/certificate.pem
      FED_TLS_KEY: /certs/eu-west/key.pem
      FED_CONTROL_ADMIN_TOKEN: ${FED_TOKEN}
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${EU_WEST_KAFKA}"
    ports: ["127.0.0.1:${EU_WEST_KAFKA}:9092", "127.0.0.1:${EU_WEST_HTTP}:8080"]
    volumes: ["./region.yaml:/etc/federation/region.yaml:ro", "${EARLIER_RELEASE}:/app:ro", "eu-west:/data", "certs:/certs:ro"]
    networks: [eu-west, wan]

  us-east:
    image: ${FEDERATION_IMAGE}
    container_name: ${COMPOSE_PROJECT_NAME}-us-east
    extra_hosts: ["us-east:127.0.0.1"]
    environment:
      FED_REGION: us-east
      FED_HOST: us-east
      FED_TLS_CERTIFICATE: /certs/us-east/certificate.pem
      FED_TLS_KEY: /certs/us-east/key.pem
      FED_CONTROL_ADMIN_TOKEN: ${FED_TOKEN}
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${US_EAST_KAFKA}"
    ports: ["127.0.0.1:${US_EAST_KAFKA}:9092", "127.0.0.1:${US_EAST_HTTP}:8080"]
    volumes: ["./region.yaml:/etc/federation/region.yaml:ro", "${EARLIER_RELEASE}:/app:ro", "us-east:/data", "certs:/certs:ro"]
    networks: [us-east, wan]

  ap-south:
    image: ${FEDERATION_IMAGE}
    container_name: ${COMPOSE_PROJECT_NAME}-ap-south
    extra_hosts: ["ap-south:127.0.0.1"]
    environment:
      FED_REGION: ap-south
      FED_HOST: ap-south
      FED_TLS_CERTIFICATE: /certs/ap-south/certificate.pem
      FED_TLS_KEY: /certs/ap-south/key.pem
      FED_CONTROL_ADMIN_TOKEN: ${FED_TOKEN}
      FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE: "127.0.0.1:${AP_SOUTH_KAFKA}"
    ports: ["127.0.0.1:${AP_SOUTH_KAFKA}:9092", "127.0.0.1:${AP_SOUTH_HTTP}:8080"]
    volumes: ["./region.yaml:/etc/federation/region.yaml:ro", "${EARLIER_RELEASE}:/app:ro", "ap-south:/data", "certs:/certs:ro"]
    networks: [ap-south, wan]

networks: { eu-west: {}, us-east: {}, ap-south: {}, wan: { internal: true } }
volumes: { eu-west: {}, us-east: {}, ap-south: {}, certs: {} }
