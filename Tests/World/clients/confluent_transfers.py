"""Transfers money between accounts in transactions until it is killed.

usage: confluent_transfers.py CONFIG_JSON NAME TOPIC PARTITIONS PADDING

Each partition is an account, and a record is "TRANSFER AMOUNT PADDING". Prints "committed TRANSFER" after each commit. Transfers whose name ends with "!" are aborted.
"""
import itertools
import json
import random
import sys

from confluent_kafka import KafkaException, Producer

config, name, topic, partitions, padding = json.loads(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]), "x" * int(sys.argv[5])
numbers = itertools.count()


def until_decided(call):
    while True:
        try:
            return call(30)
        except KafkaException as e:
            if not e.args[0].retriable():
                raise


def transfer(producer):
    number = next(numbers)
    aborts = number % 5 == 4
    transfer_id = f"{name}-{number}{'!' if aborts else ''}"
    source, target = random.sample(range(partitions), 2)
    amount = random.randint(1, 100)
    producer.begin_transaction()
    try:
        producer.produce(topic, f"{transfer_id} {-amount} {padding}", partition=source)
        producer.flush(30)
        producer.produce(topic, f"{transfer_id} {amount} ", partition=target)
        if aborts:
            producer.flush(30)
            until_decided(producer.abort_transaction)
        else:
            until_decided(producer.commit_transaction)
            print(f"committed {transfer_id}", flush=True)
    except KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        until_decided(producer.abort_transaction)


while True:
    try:
        current = Producer(config)
        until_decided(current.init_transactions)
        while True:
            transfer(current)
    except (KafkaException, SystemError) as error:
        print(f"new producer after: {error}", flush=True)
