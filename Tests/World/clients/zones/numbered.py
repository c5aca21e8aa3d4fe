"""An application with librdkafka. See ../README.md."""
import collections
import pathlib
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

PARTITIONS = 6
lines = pathlib.Path(sys.argv[1]).read_text().splitlines()
settings = dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))
offsets, acked, read = ([0] * PARTITIONS for _ in range(3))
counts, sent = collections.Counter(), 0


def delivered(error, record):
    if error:
        sys.exit(f"failed {error}")
    acked[record.partition()] += 1


def assigned(_, partitions):
    consumer.assign([TopicPartition(one.topic, one.partition, offsets[one.partition]) for one in partitions])


def check(record):
    if record.error():
        sys.exit(f"failed {record.error()}")
    writer, number = record.key().split()
    expected = counts[writer, record.partition()]
    if int(number) != expected:
        sys.exit(f"failed {record.key()} instead of {expected} at {record.partition()}:{record.offset()}")
    counts[writer, record.partition()] += 1
    read[record.partition()] += 1
    offsets[record.partition()] = record.offset() + 1


producer, consumer = Producer(settings), Consumer(settings)
consumer.subscribe(["orders"], on_assign=assigned)
while True:
    limit = int(pathlib.Path(sys.argv[2]).read_text())
    # On a slow machine, a backlog would grow without end.
    for _ in range(min(limit - sent, int(sys.argv[3])) if len(producer) < 5 * int(sys.argv[3]) else 0):
        key = f"{settings['group.id']} {sent // PARTITIONS}"
        producer.produce("orders", "x" * (1000 - len(key)), key, sent % PARTITIONS, on_delivery=delivered)
        sent += 1
    time.sleep(0.1)
    producer.poll(0)
    while (polled := consumer.poll(0)) is not None:
        check(polled)
    print("progress", limit, sent, PARTITIONS * min(acked), PARTITIONS * min(read), flush=True)
