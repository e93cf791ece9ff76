"""keep_order_load.py BOOTSTRAP TOPIC

Runs an idempotent producer and a classic group of confluent-kafka, which
commits automatically. For each line of the input, it waits until the group has
read all records so far, and prints the figures since the last line as JSON."""
import json
import os
import sys
import threading
import time

import confluent_kafka as ck

STEP_S, STEP_RECORDS, PATIENCE_S = 0.01, 5, 120


def fail(why: object) -> None:
    print(why, file=sys.stderr, flush=True)
    os._exit(1)


class Load:
    def __init__(self, bootstrap: str, topic: str) -> None:
        self.bootstrap, self.topic = bootstrap, topic
        self.sent = 0
        self.unreported: dict[int, float] = {}  # when each record was sent
        self.unread: dict[int, float] = {}
        self.produce_s = self.consume_s = 0.0
        self.first_at: dict[int, float] = {}  # by partition
        for work in self.produce, self.consume:
            threading.Thread(target=work, daemon=True).start()

    def on_report(self, error: ck.KafkaError | None,
                  record: ck.Message) -> None:
        if error:
            fail(error)
        sent_at = self.unreported.pop(int(record.key()))
        self.produce_s = max(self.produce_s, time.monotonic() - sent_at)

    def produce(self) -> None:
        producer = ck.Producer({
            "bootstrap.servers": self.bootstrap, "enable.idempotence": True,
            "on_delivery": self.on_report, "log_level": 4})
        while True:
            for number in range(self.sent, self.sent + STEP_RECORDS):
                self.unreported[number] = self.unread[number] = time.monotonic()
                producer.produce(self.topic, b"v" * 100, str(number))
            self.sent += STEP_RECORDS
            time.sleep(STEP_S)
            producer.poll(0)

    def consume(self) -> None:
        consumer = ck.Consumer({
            "bootstrap.servers": self.bootstrap, "group.id": self.topic,
            "auto.offset.reset": "earliest", "log_level": 4})
        consumer.subscribe([self.topic])
        while True:
            for record in consumer.consume(1000, STEP_S):
                if record.error():
                    fail(record.error())
                if record.key() is None:  # it has only opened its partition
                    continue
                now = time.monotonic()
                self.first_at.setdefault(record.partition(), now)
                sent_at = self.unread.pop(int(record.key()), now)
                self.consume_s = max(self.consume_s, now - sent_at)

    def take_figures(self) -> dict[str, float]:
        sent, deadline = self.sent, time.monotonic() + PATIENCE_S
        while min([sent, *self.unread.copy(), *self.unreported.copy()]) < sent:
            if time.monotonic() > deadline:
                fail(f"records are missing after {PATIENCE_S} s")
            time.sleep(0.05)
        figures = {"produce_ms": 1000 * self.produce_s,
                   "consume_ms": 1000 * self.consume_s,
                   "partitions": len(self.first_at),
                   "all_read_at": max(self.first_at.copy().values(), default=0)}
        self.produce_s = self.consume_s = 0
        return figures


if __name__ == "__main__":
    load = Load(*sys.argv[1:])
    for _ in sys.stdin:
        print(json.dumps(load.take_figures()), flush=True)
    os._exit(0)
