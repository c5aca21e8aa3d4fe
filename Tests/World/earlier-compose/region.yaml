# A region of compose.yml. Variables set its name and its certificate.
bind: "*"
control-nodes: { eu-west: eu-west, us-east: us-east, ap-south: ap-south }
tls: { authority: /certs/authority.pem }
broker: { listeners: { internal: { bind: "127.0.0.1:19092", advertise: "127.0.0.1:19092" } } }
gateway: { listeners: { clients: {}, tenants: { bind: "*:9093", security: sasl } } }
