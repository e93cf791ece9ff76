"""Prints the topic "users" until Ctrl-C: python consumer.py [GROUP]

The environment variable TOPIC names another topic, or a view.
"""
import json
import os
import sys
import time

from kafka import KafkaConsumer
from kafka.errors import KafkaConnectionError


def print_users(consumer: KafkaConsumer) -> None:
    for record in consumer:
        user = json.loads(record.value)
        print(f"{record.topic}/{record.partition} @{record.offset}:",
              user["name"], "born", user["born"],
              "in", user["address"]["country"], flush=True)


def main(group: str | None) -> None:
    topic = os.environ.get("TOPIC", "users")
    consumer = KafkaConsumer(
        topic,
        bootstrap_servers=os.environ.get("BROKER", "localhost:9092"),
        group_id=group,
        auto_offset_reset="earliest",
        session_timeout_ms=10000)
    consumer.partitions_for_topic(topic)  # waits for the topic's metadata
    try:
        while True:
            try:
                print_users(consumer)
            except KafkaConnectionError:
                time.sleep(1)  # the broker is down: wait for its restart
    except KeyboardInterrupt:
        pass
    finally:
        consumer.close()  # commits the offsets and leaves the group


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else None)
