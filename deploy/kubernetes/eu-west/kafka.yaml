# A region on Apache Kafka, whose pods run no broker. Pass this file after values.yaml when you install the region.
config:
  kafka:
    bootstrap: ["kafka-1.example:9093", "kafka-2.example:9093"]
    security: sasl
    mechanism: SCRAM-SHA-512
    user: federation
    authority: /etc/federation/secrets/kafka/ca.crt

# kubectl create secret generic kafka --from-file=ca.crt --from-file=password
secretFiles: [kafka]
secretVariables:
  FED_KAFKA_PASSWORD: {name: kafka, key: password}

# The volumes have no records, only the control ledger, schemas, usage and the audit log.
storage:
  size: 10Gi
