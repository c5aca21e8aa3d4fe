"""python3-confluent-kafka, over librdkafka. README.md in the parent folder describes the steps."""
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

PARTITIONS = 3
bootstrap, authority, user, password, name, *far = sys.argv[1:]
config = {
    "bootstrap.servers": bootstrap,
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": authority,
    "sasl.mechanism": "PLAIN",
    "sasl.username": user,
    "sasl.password": password,
}
consumer = Consumer({**config, "group.id": name, "enable.auto.commit": False, "isolation.level": "read_committed"})


def start():
    producer = Producer({**config, "transactional.id": name})
    producer.init_transactions(300)

    # Otherwise, librdkafka asks for the topic only after up to a second.
    producer.list_topics(name)
    return producer


def write(producer, value, offset=None):
    producer.begin_transaction()
    for partition in range(PARTITIONS):
        producer.produce(name, value, partition=partition)
    producer.flush()
    if offset is not None:
        producer.send_offsets_to_transaction([TopicPartition(name, 0, offset)], consumer.consumer_group_metadata())


first = start()
for topic in far:
    first.begin_transaction()
    first.produce(topic, "far")
    try:
        first.commit_transaction()
    except KafkaException as e:
        print("refused" if e.args[0].txn_requires_abort() and "olicy" in e.args[0].str() else e)
        first.abort_transaction()

write(first, "committed", 1)
first.commit_transaction()
write(first, "aborted", 2)
first.abort_transaction()
write(first, "fenced", 3)
second = start()
try:
    first.commit_transaction()
except KafkaException as e:
    print("fenced" if e.args[0].code() == KafkaError._FENCED else e)

write(second, "second")
second.commit_transaction()

consumer.assign([TopicPartition(name, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
ended = 0
while ended < PARTITIONS:
    record = consumer.poll()
    if record.error():
        sys.exit(str(record.error()))
    print(record.partition(), record.value().decode())
    ended += record.value() == b"second"
consumer.close()
