# Region us-east: one process with all roles. `fed run --check --config FILE` finds mistakes; docs/settings.md explains the settings.
region: us-east

# How other machines reach this one, and on which of its addresses it listens.
host: us-east
bind: "*"

# The control nodes replicate the federation's ledger. With three, the loss of any one is tolerated. The list is the same in all regions.
control-nodes:
  eu-west: eu-west
  us-east: us-east
  ap-south: ap-south

# Files for mutual TLS between the machines of the federation. `fed cert` creates them. Changed files are used without a restart.
tls:
  certificate: /certs/us-east/certificate.pem
  key: /certs/us-east/key.pem
  authority: /certs/us-east/authority.pem

# Who may use the control API: a file that `fed operator` writes, or one token in FED_CONTROL_ADMIN_TOKEN, as compose.regions.yml has it.
# control:
#   operators: /etc/federation/operators

# Only this process uses its broker, so no other machine can connect to it. If the region gets brokers or gateways on other machines, replace both addresses with
# `security: mtls`.
broker:
  listeners:
    internal:
      bind: 127.0.0.1:19092
      advertise: 127.0.0.1:19092

gateway:
  listeners:
    # Clients of these regions run on this machine, so they receive the address at which the port is published.
    # FED_GATEWAY_LISTENERS_CLIENTS_ADVERTISE replaces it.
    clients:
      advertise: 127.0.0.1:9192

    # Clients of all tenants, with TLS and a credential that `fed tenant create` prints. The certificate is the one under `tls`, which has to be valid for the
    # advertised name. FED_GATEWAY_LISTENERS_TENANTS_ADVERTISE replaces it.
    tenants:
      bind: "*:9093"
      advertise: 127.0.0.1:9193
      security: sasl
