#!/usr/bin/python3
"""How fast brokers compact the same log.

  Loadtests/races/cleaner.py NAME=HOST:PORT=LOG_FOLDER...

Each cluster has one broker on this machine, with log.cleaner.backoff.ms=20. Each round writes a new log to every broker, switches compaction on, and measures the time until
the first segment is replaced by a smaller one. Needs confluent_kafka.
"""
import os
import random
import statistics
import sys
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

ROUNDS, RECORDS, KEYS, VALUE_BYTES = 4, 1_000_000, 100_000, 200
LIMIT_SECONDS = 120


def fill(address, topic):
    admin = AdminClient({"bootstrap.servers": address})
    admin.create_topics([NewTopic(topic, 1, 1, config={"segment.ms": "3600000"})])[topic].result(LIMIT_SECONDS)
    producer = Producer({"bootstrap.servers": address, "batch.size": 16384, "linger.ms": 50, "queue.buffering.max.messages": RECORDS})
    keys, value, now = random.Random(1), os.urandom(VALUE_BYTES), int(time.time() * 1000)
    for _ in range(RECORDS):
        producer.produce(topic, value, b"%016d" % keys.randrange(KEYS), 0, timestamp=now - 7_200_000)
    producer.flush(LIMIT_SECONDS)

    # This record is newer by more than segment.ms, so it closes the segment.
    producer.produce(topic, value, b"last", 0, timestamp=now)
    if producer.flush(LIMIT_SECONDS) > 0:
        sys.exit(f"{address} does not take the records")
    os.sync()


def size_of(path):
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return None


def clean(address, topic, folder):
    """Returns the log's size before and after, and the seconds between."""
    segment = f"{folder}/{topic}-0/{0:020}.log"
    before = size_of(segment) or sys.exit(f"{segment} is missing")
    admin = AdminClient({"bootstrap.servers": address})
    resource = ConfigResource("topic", topic, set_config={"cleanup.policy": "compact"})
    admin.alter_configs([resource])[resource].result(LIMIT_SECONDS)
    began = time.monotonic()
    while (after := size_of(segment)) in (None, before):
        if time.monotonic() - began > LIMIT_SECONDS:
            sys.exit(f"{address} does not compact {topic}")
        time.sleep(0.005)
    seconds = time.monotonic() - began
    admin.delete_topics([topic])[topic].result(LIMIT_SECONDS)
    return before, after, seconds


def main():
    brokers = [argument.split("=") for argument in sys.argv[1:]]
    if not brokers or any(len(broker) != 3 for broker in brokers):
        sys.exit(__doc__)
    speeds = {name: [] for name, _, _ in brokers}
    for number in range(ROUNDS):
        topic = f"cleaner-{os.getpid()}-{number}"
        for name, address, folder in brokers:
            fill(address, topic)
            before, after, seconds = clean(address, topic, folder)
            speeds[name].append(before / 1e6 / seconds)
            print(f"{name}: from {before / 1e6:.0f} to {after / 1e6:.0f} MB in {seconds:.2f} s", flush=True)
    for name, found in speeds.items():
        print(f"{name}: {statistics.median(found[1:]):.0f} MB/s (median, without the first round)")


main()
