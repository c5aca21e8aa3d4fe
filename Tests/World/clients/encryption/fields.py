"""Encrypts and decrypts a field with confluent-kafka. See ../README.md."""
import base64
import importlib.util
import sys
import time
from types import SimpleNamespace

sys.dont_write_bytecode = True
if importlib.util.find_spec("tink") is None:
    import tink_stand_in  # noqa: F401

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.rules.encryption.encrypt_executor import FieldEncryptionExecutor
from confluent_kafka.schema_registry.rules.encryption.localkms.local_driver import LocalKmsDriver
from confluent_kafka.serialization import MessageField, SerializationContext

url, user_info, secret, command, *rest = sys.argv[1:]
days = int(rest[2]) if command == "write" else 0
FieldEncryptionExecutor.register_with_clock(SimpleNamespace(now=lambda: int(time.time() + days * 86_400) * 1000))
LocalKmsDriver.register()
client = SchemaRegistryClient({"url": url, "basic.auth.user.info": user_info})

if command == "write":
    serialize = AvroSerializer(client, conf={"auto.register.schemas": False, "use.latest.version": True}, rule_conf={"secret": secret})
    print(base64.b64encode(serialize({"card": rest[1]}, SerializationContext(rest[0], MessageField.VALUE))).decode())
else:
    deserialize = AvroDeserializer(client, rule_conf={"secret": secret})
    for topic, value in (pair.split(":") for pair in rest):
        print(deserialize(base64.b64decode(value), SerializationContext(topic, MessageField.VALUE))["card"])
