"""Producing to many partitions, on one broker or on three."""
import contextlib
import time
from collections.abc import Iterator

import brokers
import cases
import layout
import produce
from cases import IDEMPOTENT, Case, Goal, client, load
from results import expect
from trios import Trio

Brokers = brokers.Process | Trio
RETRY_S = 0.1
WRITE_LIMIT_S = 400


def write_to_all(port: int, topic: str) -> None:
    """Writes a record to each partition, with one request to each leader at
    the same time. Like a client, it retries the partitions that fail."""
    data = produce.batch(b"x")
    deadline = time.monotonic() + WRITE_LIMIT_S
    written: set[int] = set()
    while time.monotonic() < deadline:
        partitions = layout.partitions(port, topic)
        due: dict[int, list[int]] = {}
        for partition in partitions:
            if partition.port and partition.index not in written:
                due.setdefault(partition.port, []).append(partition.index)
        producers = [produce.Producer(leader) for leader in due]
        for producer, indexes in zip(producers, due.values(), strict=True):
            producer.send(topic, data, indexes)
        for producer in producers:
            with producer.socket:
                written.update(index for index, error in producer.errors()
                               if not error)
        if len(written) == len(partitions):
            return
        time.sleep(RETRY_S)
    raise TimeoutError(f"only {len(written)} partitions of {topic} were "
                       f"written within {WRITE_LIMIT_S} s")


def open_topic(broker: Brokers) -> None:
    """The first write creates a partition's files, so it is not measured."""
    layout.wait_ready(broker.port, broker.topic)
    write_to_all(broker.port, broker.topic)


@contextlib.contextmanager
def storing(broker: Brokers, count: int) -> Iterator[None]:
    """Checks that the topic grows by exactly so many records."""
    before = layout.record_count(broker.port, broker.topic)
    yield
    expect(layout.record_count(broker.port, broker.topic) - before, count,
           f"records stored by {broker.name}")


def bursts(broker: Brokers, count: int) -> dict[str, float]:
    """The floor reports the records of all partitions for partition 0."""
    check = cases.storing if isinstance(broker, brokers.Floor) else storing
    brokers.touch_memory(100 * count * len(broker.pids))
    with check(broker, count):
        return load(broker, "bursts", count, 100, *IDEMPOTENT,
                    "compression.type=lz4", "linger.ms=20")


class WideCase(Case):
    """All runs on a broker use one topic. Both brokers have their defaults, so
    Tidemark syncs before it answers and Kafka does not."""
    sync = True
    floor = False
    keeps = True

    def __init__(self, partitions: int) -> None:
        self.partitions = partitions
        self.opened: set[Brokers] = set()

    def prepare(self, broker: Brokers) -> None:
        if broker not in self.opened:
            self.opened.add(broker)
            broker.begin(partitions=self.partitions)
            if not isinstance(broker, brokers.Floor):
                open_topic(broker)


class Bursts(WideCase):
    """Bursts of records with random keys."""
    floor = True

    def __init__(self, partitions: int, count: int, rate: float = 1) -> None:
        """rate: the goal, as a ratio to Kafka's."""
        super().__init__(partitions)
        self.count = count
        self.title = f"produce to {partitions:,} partitions"
        self.goals = (Goal("rate", "kafka", least=rate),
                      Goal("cpu_ns", "kafka", most=0.5))

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        self.prepare(broker)
        return bursts(broker, int(self.count * scale))


class AsyncBursts(Bursts):
    """Tidemark makes Kafka's promise: it answers before it syncs."""
    sync = False
    floor = False


class Latency(WideCase):
    """The time from produce to consume, at a fixed rate."""
    CLIENTS, SECONDS = 16, 6
    goals = (Goal("p99_ms", "kafka", most=1),)

    def __init__(self, where: str, rate: int) -> None:
        super().__init__(100)
        self.rate = rate
        self.title = f"{where}, {rate:,} records a second"

    def send(self, broker: Brokers, count: int, rate: int) -> dict[str, float]:
        self.prepare(broker)
        total = count + self.CLIENTS * self.partitions  # the first are untimed
        with storing(broker, total):
            return client(broker, total, "latency", broker.boot, broker.topic,
                          count, rate, *IDEMPOTENT, "linger.ms=0",
                          prints=("rate", "median_ms", "p99_ms", "p999_ms"))

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        return self.send(broker, int(self.rate * self.SECONDS * scale),
                         self.rate)

    def warm(self, kafka: Brokers, scale: float) -> dict[str, float]:
        """A JVM compiles after a number of calls, so a higher rate saves time.
        """
        return self.send(kafka, int(self.rate * self.SECONDS * scale),
                         3 * self.rate)


SINGLE_CASES = {
    "partitions12": Bursts(12, 700_000),
    "partitions100": Bursts(100, 400_000),
    "partitions1000": Bursts(1000, 100_000, rate=1.5),
    "async12": AsyncBursts(12, 700_000),
    "async100": AsyncBursts(100, 400_000),
    "async1000": AsyncBursts(1000, 100_000, rate=1.5),
    "latency": Latency("one broker", 1000),
}
TRIO_CASES = {
    "cluster_partitions12": Bursts(12, 400_000),
    "cluster_partitions100": Bursts(100, 200_000),
    "cluster_partitions1000": Bursts(1000, 50_000, rate=1.5),
    "cluster_latency": Latency("three brokers", 500),
}
