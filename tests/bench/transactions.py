"""Small transactions beside Kafka, and the cost of `read_committed`.

Both brokers have their defaults: Tidemark syncs each step, and Kafka none."""
import os
import statistics
from collections.abc import Iterator

import apache_kafka
import ask
import brokers
import layout
import partitions
from cases import Goal, client, load, python_clients
from options import PAIRS, SCALE
from results import Row, expect, progress, spread
from verdicts import Guard, at_least

SMALL, LARGE = 10, 10_000  # records of a transaction
SECONDS = 2.0
PRODUCERS_MAX = 16
READ_RATIO_MIN = 0.95
Figures = dict[str, float]


def librdkafka() -> dict[str, str]:
    """The environment in which a load program uses the library of the tests'
    confluent-kafka. Debian 12's spins for a millisecond in each transaction,
    and so would limit both brokers alike."""
    library, = python_clients().glob(
        "lib/*/site-packages/confluent_kafka.libs/librdkafka-*")
    return {"LD_PRELOAD": str(library)}


def commit(broker: partitions.Brokers, in_java: bool, producers: int,
           records: int, seconds: float) -> Figures:
    """Checks that each transaction has stored its records and one marker."""
    program = (apache_kafka.load_program("Transactions") if in_java
               else ("transactions",))

    def stored() -> int:
        return layout.record_count(broker.port, broker.topic)

    before = stored()
    figures = client(broker, 1, *program, broker.boot, broker.topic, producers,
                     records, seconds, prints=("rate", "commits"),
                     env=None if in_java else librdkafka())
    wanted = before + int(figures["commits"] + producers) * (records + 1)
    ask.wait_for("the last markers are stored", lambda: stored() >= wanted, 30)
    expect(stored(), wanted, f"records and markers stored by {broker.name}")
    return {**figures, "cpu_ns": figures["cpu_ns"] / figures["commits"]}


class Commit(partitions.WideCase):
    def __init__(self, in_java: bool, producers: int, **guards: Guard) -> None:
        super().__init__(PRODUCERS_MAX)
        self.in_java, self.producers = in_java, producers
        self.title = ("Java" if in_java else "librdkafka") + (
            ", 1 producer" if producers == 1 else f", {producers} producers")
        bounds = {"rate": 1 if in_java else 2, "cpu": 1 / 3, **guards}
        self.goals = (Goal("rate", "kafka", least=bounds["rate"]),
                      Goal("cpu_ns", "kafka", most=bounds["cpu"]))

    def run(self, broker: partitions.Brokers, scale: float) -> Figures:
        self.prepare(broker)
        return commit(broker, self.in_java, self.producers, SMALL,
                      SECONDS * scale)

    def warm(self, kafka: partitions.Brokers, scale: float) -> Figures:
        """One producer alone would need many minutes to warm Kafka up."""
        self.prepare(kafka)
        return commit(kafka, self.in_java, PRODUCERS_MAX, SMALL,
                      SECONDS * scale)


SINGLE_CASES = {
    "txn_java16": Commit(True, PRODUCERS_MAX, cpu=Guard(0.404)),
    "txn_java1": Commit(True, 1, cpu=Guard(0.339)),
    "txn16": Commit(False, PRODUCERS_MAX, rate=Guard(1.97), cpu=Guard(0.349)),
    "txn1": Commit(False, 1, rate=Guard(1.38), cpu=Guard(0.358)),
}
TRIO_CASES = {f"cluster_{name}": Commit(case.in_java, case.producers)
              for name, case in SINGLE_CASES.items()}


def run_reads() -> Iterator[Row]:
    """One log, which has an aborted transaction, with both isolation levels."""
    broker, turns = brokers.Tidemark(sync=True), []
    try:
        broker.begin()
        count = LARGE * int(commit(broker, False, 1, LARGE,
                                   SECONDS * SCALE)["commits"])
        os.sync()
        levels = ["read_committed", "read_uncommitted"]
        for turn in range(3 * PAIRS):
            progress(f"turn {turn + 1} of {3 * PAIRS}")
            levels.reverse()
            turns.append({level: load(broker, "read", count, 100,
                                      f"isolation.level={level}")
                          for level in levels})
    finally:
        broker.end()
    rates, cpu = ([turn["read_committed"][name] / turn["read_uncommitted"][name]
                   for turn in turns] for name in ("rate", "cpu_ns"))
    yield Row({"consumer": "100 B, `read_committed`",
               "records a second":
                   spread([turn["read_committed"]["rate"] for turn in turns]),
               "ratio to `read_uncommitted`": spread(rates),
               "ratio of the broker's CPU time": spread(cpu)}, turns,
              at_least(statistics.median(rates), READ_RATIO_MIN,
                       "rate, x read_uncommitted"))
