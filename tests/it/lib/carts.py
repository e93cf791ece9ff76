"""Customers' events, which a partitioner brings together, and their producers.

The key is the event's id, so a client spreads each customer's events."""
import json

import confluent_kafka
import kafka
from kafka.partitioner.default import murmur2

from reader_check import Ledger

STEPS = "created", "paid", "shipped"


def java_partition(key, partitions):
    return (murmur2(key) & 0x7FFFFFFF) % partitions


def by_customer(topic, partitions):
    """A ledger with the rule of the guide's `by-customer`."""
    return Ledger(topic, lambda _, value: java_partition(
        json.loads(value)["customer"]["id"].encode(), partitions))


def events(ledger, producer, customers):
    """Notes the events of so many customers; gives their keys and values."""
    noted = []
    for number in range(customers):
        for step in STEPS:
            event, customer = f"{producer}-{len(ledger.sent)}", f"c{number}"
            value = {"id": event, "customer": {"id": customer}, "step": step}
            noted.append(ledger.add(producer, event.encode(),
                                    json.dumps(value).encode(),
                                    subject=customer))
    return pairs(noted)


def pairs(noted):
    return [(record.key_bytes, record.values[0]) for record in noted]


def send_confluent(bootstrap, topic, records, partition=-1, **settings):
    """Sends pairs of key and value with idempotence, and awaits the reports."""
    errors = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "enable.idempotence": True,
        "on_delivery": lambda error, _: error and errors.append(error),
        **{name.replace("_", "."): v for name, v in settings.items()}})
    producer.list_topics(topic, timeout=60)
    for key, value in records:
        producer.produce(topic, value, key, partition)
    assert producer.flush(120) == 0 and not errors, errors[:3]


def send_python(bootstrap, topic, records, partition=None, **settings):
    """The same with kafka-python."""
    producer = kafka.KafkaProducer(bootstrap_servers=bootstrap, **settings)
    try:
        futures = [producer.send(topic, value, key, partition=partition)
                   for key, value in records]
        producer.flush(120)
        for future in futures:
            future.get(0)
    finally:
        producer.close(0)
