"""python3-confluent-kafka (librdkafka): FOLDER TOPIC,TOPIC BOOTSTRAP... An idempotent producer and a consumer at each address; README.md here describes it."""
import collections
import itertools
import json
import logging
import os
import pathlib
import sys
import time

from confluent_kafka import Consumer, KafkaError, Producer

RECORDS_PER_SECOND = int(os.environ.get("RECORDS_PER_SECOND", "12"))
PARTITIONS = 3
# With more records of a partition under way, librdkafka's idempotent producer waits in a busy loop, which takes a processor from the servers.
MAX_UNANSWERED = 4
PATIENCE_SECONDS = 180

folder, topics, addresses = pathlib.Path(sys.argv[1]), sys.argv[2].split(","), sys.argv[3:]
credential = json.loads((folder / "credential.json").read_text())
errors = []


class Answers(logging.Handler):
    """Counts the results of produce requests. librdkafka shows those that it retries only in its debug log."""

    counts = collections.Counter()

    def emit(self, record):
        line = record.getMessage()
        if "encountered error: " in line:
            print(time.strftime("%T"), line, file=sys.stderr)
            self.counts[line.split("encountered error: ")[1].split(" (actions")[0]] += 1
        elif "MessageSet with" in line and line.endswith("delivered"):
            self.counts["delivered"] += 1


def settings(address):
    def on_error(error):
        # A closed connection is reported too, but the client continues by itself.
        if error.fatal() or error.code() not in (KafkaError._TRANSPORT, KafkaError._RESOLVE, KafkaError._SSL, KafkaError._TIMED_OUT, KafkaError._ALL_BROKERS_DOWN):
            errors.append(f"{address}: {error}")

    return {
        "bootstrap.servers": address, "security.protocol": credential["securityProtocol"], "sasl.mechanism": credential["mechanism"],
        "sasl.username": credential["username"], "sasl.password": credential["password"], "ssl.ca.pem": credential["ca"], "error_cb": on_error,
    }


class Writer:
    def __init__(self, address):
        log = logging.Logger(address, logging.DEBUG)
        log.addHandler(Answers())
        self.address, self.sent, self.places, self.slowest = address, 0, {}, 0
        self.turns, self.unanswered = itertools.cycle(itertools.product(topics, range(PARTITIONS))), collections.Counter()
        self.client = Producer({**settings(address), "enable.idempotence": True, "linger.ms": 0, "debug": "msg", "logger": log})

    def send(self):
        topic, partition = next(self.turns)
        if self.unanswered[topic, partition] < MAX_UNANSWERED:
            self.client.produce(topic, f"{self.address} {self.sent}", partition=partition, on_delivery=self.delivered)
            self.unanswered[topic, partition] += 1
            self.sent += 1

    def delivered(self, error, message):
        self.unanswered[message.topic(), message.partition()] -= 1
        if error is None:
            self.places[(message.topic(), message.partition(), message.offset())] = message.value()
            self.slowest = max(self.slowest, message.latency() or 0)
        else:
            errors.append(f"{message.value()} failed: {error}")


class Reader:
    def __init__(self, number, address):
        self.places = {}
        self.client = Consumer({**settings(address), "group.id": f"steady-{number}", "auto.offset.reset": "earliest", "fetch.min.bytes": 1000})
        self.client.subscribe(topics)

    def read(self):
        for message in self.client.consume(1000, 0):
            if message.error():
                errors.append(f"consumer: {message.error()}")
            elif self.places.setdefault((message.topic(), message.partition(), message.offset()), message.value()) != message.value():
                errors.append(f"consumer: two records at offset {message.offset()} of {message.topic()}-{message.partition()}")

    def misplaced(self):
        """How many records are repeated, or behind a later one of their producer."""
        last, count = {}, 0
        for (topic, partition, _), value in sorted(self.places.items()):
            address, number = value.split()
            count += int(number) <= last.get((topic, partition, address), -1)
            last[(topic, partition, address)] = int(number)
        return count


def run_until(condition, sends, seconds=float("inf")):
    began = time.monotonic()
    due = began
    while not condition() and time.monotonic() - began < seconds:
        while sends and due < time.monotonic():
            due += 1 / RECORDS_PER_SECOND
            for writer in writers:
                writer.send()
        for writer in writers:
            writer.client.poll(0)
        for reader in readers:
            reader.read()
        time.sleep(0.05)


writers = [Writer(address) for address in addresses]
readers = [Reader(number, address) for number, address in enumerate(addresses)]
run_until(lambda: all(len(client.places) >= 50 for client in writers + readers), sends=True, seconds=PATIENCE_SECONDS)
(folder / "running").touch()
run_until((folder / "stop").exists, sends=True)
run_until(lambda: all(len(writer.places) == writer.sent for writer in writers), sends=False, seconds=PATIENCE_SECONDS)
written = {place: value for writer in writers for place, value in writer.places.items()}
run_until(lambda: all(written.keys() <= reader.places.keys() for reader in readers), sends=False, seconds=PATIENCE_SECONDS)
print(json.dumps({
    "sent": sum(writer.sent for writer in writers),
    "acknowledged": len(written),
    "lost": sum(reader.places.get(place) != value for reader in readers for place, value in written.items()),
    "duplicated": sum(len(reader.places) - len(set(reader.places.values())) for reader in readers),
    "misplaced": sum(reader.misplaced() for reader in readers),
    "errors": errors[:20],
    "answers": Answers.counts,
    "notEnoughReplicas": sum(Answers.counts[KafkaError(code).str()] for code in (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND)),
    "slowestSeconds": max(writer.slowest for writer in writers),
}), flush=True)
for reader in readers:
    reader.client.close()
