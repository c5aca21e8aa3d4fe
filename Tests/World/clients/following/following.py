"""An application with the library that the first argument names: librdkafka or kafka-python. See ../README.md.

With `epochs` instead, it prints the highest leader epoch of each topic.
"""
import itertools
import logging
import os
import socket
import sys
import threading
import time

mode, path, *topics = sys.argv[1:]
with open(path) as file:
    settings = dict(line.strip().split("=", 1) for line in file if "=" in line and not line.startswith("#"))
reads_only = settings.pop("reads.only", None)


def report(event, detail):
    os.write(1, f"{event} {time.time_ns() // 1_000_000} {detail}\n".encode())


def run(send, *polls):
    def repeat(poll):
        while True:
            poll()

    threading.excepthook = lambda thrown: report("failed", repr(thrown.exc_value))
    for poll in polls:
        threading.Thread(target=repeat, args=[poll], daemon=True).start()
    while reads_only:
        time.sleep(1)
    for n in itertools.count():
        send(topics[n // 3 % len(topics)], partition=n % 3, key=b"%d" % n, value=b"customer%d" % (n % 20))
        time.sleep(0.25)


def librdkafka():
    from confluent_kafka import Consumer, Producer

    producer, consumer = Producer(settings), Consumer(settings)
    consumer.subscribe(topics)

    def delivered(error, record):
        report("failed" if error else "acked", error or int(record.key()))

    def send(topic, **record):
        producer.produce(topic, on_delivery=delivered, **record)

    def poll():
        record = consumer.poll(0.2)
        if record is not None:
            report("error" if record.error() else "read", record.error() or int(record.key()))

    run(send, poll, lambda: producer.poll(1))


def create(client, **more):
    """A client of kafka-python with those of the settings that it knows."""
    names = {"sasl.mechanisms": "sasl_mechanism", "sasl.username": "sasl_plain_username", "sasl.password": "sasl_plain_password",
             "ssl.ca.location": "ssl_cafile"}
    config = {names.get(name, name.replace(".", "_")): int(value) if name.endswith(".ms") else value for name, value in settings.items()}
    known = {name: value for name, value in config.items() if name in client.DEFAULT_CONFIG}
    options = [(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1), (socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 3000)]
    return client(**known, reconnect_backoff_ms=6000, reconnect_backoff_max_ms=6000, socket_options=options, **more)


def kafka_python():
    from kafka import KafkaConsumer, KafkaProducer

    logging.basicConfig(level=logging.INFO, format="%(created).3f %(name)s %(message)s")

    # The timeouts are those of `fed client-config`.
    producer = None if reads_only else create(KafkaProducer, request_timeout_ms=5000, acks="all", delivery_timeout_ms=300000)
    consumer = create(KafkaConsumer, request_timeout_ms=int(settings.get("session.timeout.ms", 10000)) + 2000)
    consumer.subscribe(topics)

    def send(topic, **record):
        producer.send(topic, **record).add_callback(lambda _: report("acked", int(record["key"]))).add_errback(report, "failed")

    def poll():
        for record in itertools.chain(*consumer.poll(200).values()):
            report("read", int(record.key))

    run(send, poll)


def epochs():
    from kafka import KafkaAdminClient

    for topic in create(KafkaAdminClient).describe_topics():
        print(topic["topic"], max(partition["leader_epoch"] for partition in topic["partitions"]))


{"librdkafka": librdkafka, "kafka-python": kafka_python, "epochs": epochs}[mode]()
