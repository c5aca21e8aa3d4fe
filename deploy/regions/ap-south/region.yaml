# Region ap-south: three machines that each run all roles, so the region continues without any one of them. `fed run --check --config FILE` finds mistakes;
# docs/reference/settings.md explains the settings. `fed init` writes such a file for each of your machines.
#
# These are the settings of the first machine. The second and the third have another host, broker.id, gateway.number, certificate and advertised addresses, and
# `control.standby: true`. compose.regions.yml sets them with variables.
region: ap-south

# How other machines reach this one, and on which of its addresses it listens.
host: ap-south
bind: "*"

# Health and metrics of this process. They name all tenants, so compose.regions.yml does not publish this port. If the tenants' applications
# share a network with the machines, add `metrics-security: operators`.
metrics: "*:9464"

# The control nodes replicate the federation's ledger. Changes need five of these nine, so a machine of each region can be lost, or a whole region and one more
# machine. The list is the same on all machines.
control-nodes:
  eu-west: eu-west
  eu-west-2: eu-west-2
  eu-west-3: eu-west-3
  us-east: us-east
  us-east-2: us-east-2
  us-east-3: us-east-3
  ap-south: ap-south
  ap-south-2: ap-south-2
  ap-south-3: ap-south-3

# Files for mutual TLS between the machines of the federation. `fed cert` creates them. Only a new authority needs a restart.
tls:
  certificate: /certs/ap-south/certificate.pem
  key: /certs/ap-south/key.pem
  authority: /certs/ap-south/authority.pem

# With three controllers, topics have three replicas, and a write with acks=all needs at least two in sync.
broker:
  id: 1
  controllers: ["1@ap-south:19092", "2@ap-south-2:19092", "3@ap-south-3:19092"]
  listeners: { internal: { security: mtls } }

gateway:
  number: 0
  listeners:
    # Clients of the tenant demo, without TLS and without a credential. Remove this listener if machines that you do not trust can connect.
    # Clients of these regions run on this machine, so they receive the address at which the port is published.
    clients:
      security: open
      advertise: 127.0.0.1:9292

    # Clients of all tenants, with TLS and a credential that `fed tenant create` prints. The certificate is the one under `tls`, which has to be valid for the
    # advertised name.
    tenants:
      bind: "*:9093"
      advertise: 127.0.0.1:9293
      security: sasl

# Operators and schema clients connect to port 8080, or with TLS to port 8443. If other machines can connect, write `http: { bind: "127.0.0.1:8080" }` instead.
# Applications write and read records there too, and with gRPC at port 8084. Give grpc `security: tls` before credentials cross a network.
http:
  listeners: { http: { security: open }, https: {}, grpc: { security: open } }

control:
  # Who may use the control API: a file that `fed operator` writes, or one token in FED_CONTROL_ADMIN_TOKEN, as compose.regions.yml has it.
  # operators: /etc/federation/operators
  listeners: { api: { security: mtls } }

registry:
  listeners: { registry: { security: mtls } }

# The gateways share the tenants' quotas through the region's Redis. Its address has a password, so it is in FED_QUOTA_STORE.
quota:
  listeners: { quota: { security: mtls } }
