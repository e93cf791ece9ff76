"""A user's test: it starts a broker, produces a record to a new topic, consumes
it in a group, and removes the broker. Neither broker delays the rebalance.

run() starts this file again, in a Python with the wheel and the clients."""
import contextlib
import json
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

import apache_kafka
import brokers
from options import PAIRS, ROOT, TMP, WITH_KAFKA
from results import Row, expect, spread
from verdicts import at_most

GOAL_MS = 300


class Kafka(brokers.Kafka):
    """With the settings of Testcontainers, and on all cores."""

    def command(self) -> list[str]:
        os.sched_setaffinity(0, brokers.CPUS)
        return apache_kafka.prepare(
            self.dir, 1, self.port, {1: brokers.free_port()},
            {"group.initial.rebalance.delay.ms": 0,
             "offsets.topic.num.partitions": 1})


def with_kafka_python(servers: str) -> bytes:
    from kafka import KafkaConsumer, KafkaProducer
    with contextlib.closing(KafkaProducer(bootstrap_servers=servers)) as out:
        out.send("orders", b"hello").get(60)
    with contextlib.closing(KafkaConsumer(
            "orders", bootstrap_servers=servers, group_id="shop",
            auto_offset_reset="earliest")) as consumer:
        return next(consumer).value


def with_confluent_kafka(servers: str) -> bytes:
    from confluent_kafka import Consumer, Producer
    producer = Producer({"bootstrap.servers": servers})
    producer.produce("orders", b"hello")
    producer.flush(60)
    with contextlib.closing(Consumer({
            "bootstrap.servers": servers, "group.id": "shop",
            "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe(["orders"])
        return consumer.poll(60).value()


CLIENTS = {"kafka-python": with_kafka_python,
           "confluent-kafka": with_confluent_kafka}


def measure_ms(client: str, is_kafka: bool) -> float:
    import tidemark
    began = time.monotonic()
    with (contextlib.closing(Kafka()) if is_kafka
          else tidemark.Broker()) as broker:
        if is_kafka:
            broker.start()
        servers = broker.boot if is_kafka else broker.bootstrap_servers
        expect(CLIENTS[client](servers), b"hello", "the consumed record")
    return 1000 * (time.monotonic() - began)


def run() -> Iterator[Row]:
    python, site = ROOT / "build/it/new/bin/python", TMP / "wheel"
    subprocess.run([ROOT / "tests/it/setup", "new"], check=True)
    subprocess.run([python, "-m", "pip", "install", "-q", "--no-index",
                    "--target", site, ROOT / "scripts/package/python"],
                   check=True)
    if WITH_KAFKA:
        apache_kafka.fetch()
    for client in CLIENTS:
        turns = json.loads(subprocess.check_output(
            [python, __file__, client], timeout=900,
            env={**os.environ, "PYTHONPATH": str(site), "TMPDIR": str(TMP)}))
        ours = [turn[0] for turn in turns]
        cells = {"client": client, "Tidemark, ms": spread(ours)}
        if WITH_KAFKA:
            cells["Kafka, ms"] = spread([kafka for _, kafka in turns])
            cells["times as fast"] = spread([b / a for a, b in turns])
        yield Row(cells, turns,
                  at_most(statistics.median(ours), GOAL_MS, "ms for a test"))


if __name__ == "__main__":
    measure_ms(sys.argv[1], False)  # imports the client
    print(json.dumps([[measure_ms(sys.argv[1], is_kafka)
                       for is_kafka in sorted({False, WITH_KAFKA})]
                      for _ in range(PAIRS)]))
