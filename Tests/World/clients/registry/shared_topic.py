"""Prints the first value of each topic as JSON.

Arguments: the gateway, the user, the password, and TOPIC=REGISTRY for each topic. Topics with the same registry share its client.
"""
import json
import sys

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

gateway, user, password, *topics = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": gateway, "group.id": "python", "enable.auto.commit": False,
    "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password,
})
deserializers = {}
for topic, url in (one.split("=", 1) for one in topics):
    if url not in deserializers:
        deserializers[url] = AvroDeserializer(SchemaRegistryClient({"url": url, "basic.auth.user.info": f"{user}:{password}"}))
    consumer.assign([TopicPartition(topic, 0, 0)])
    value = deserializers[url](consumer.poll(300).value(), SerializationContext(topic, MessageField.VALUE))
    print(json.dumps(value, separators=(",", ":")))
consumer.close()
