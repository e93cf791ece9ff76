"""Producing to many partitions, on one broker or on three."""
import contextlib
import time
from collections.abc import Iterator

import apache_kafka
import brokers
import cases
import layout
import produce
from cases import IDEMPOTENT, Case, Goal, client
from results import expect
from trios import Trio
from verdicts import Guard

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


def bursts(broker: Brokers, count: int, producers: int = 1,
           settings: tuple[str, ...] = ()) -> dict[str, float]:
    """The floor reports the records of all partitions for partition 0."""
    check = cases.storing if isinstance(broker, brokers.Floor) else storing
    brokers.touch_memory(100 * count * len(broker.pids))
    with check(broker, count):
        return client(broker, count, "load", "bursts", broker.boot,
                      broker.topic, count, 100, *IDEMPOTENT,
                      "compression.type=lz4", "linger.ms=20", *settings,
                      env={"PRODUCERS": str(producers)})


def java_stream(broker: Brokers, count: int,
                settings: tuple[str, ...] = ()) -> dict[str, float]:
    brokers.touch_memory(100 * count * len(broker.pids))
    with storing(broker, count):
        return client(broker, count, *apache_kafka.load_program("Wide"),
                      broker.boot, broker.topic, count, *settings)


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


def burst_goals(kafka: float = 1, floor: float = 0.95,
                cpu: float = 1.6) -> tuple[Goal, ...]:
    """The rate beside Kafka and the floor, and CPU time beside the floor."""
    return (Goal("rate", "kafka", least=kafka),
            Goal("rate", "floor", least=floor),
            Goal("cpu_ns", "floor", most=cpu))


class Bursts(WideCase):
    """Bursts of records with random keys."""
    floor = True
    goals = burst_goals()

    def __init__(self, partitions: int, count: int, producers: int = 1,
                 **guards: Guard) -> None:
        super().__init__(partitions)
        if guards:
            self.goals = burst_goals(**guards)
        self.count, self.producers = count, producers
        self.title = (f"{producers} producers, " if producers > 1
                      else "produce to ") + f"{partitions:,} partitions"

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        self.prepare(broker)
        return bursts(broker, int(self.count * scale), self.producers)


class JavaStream(Bursts):
    """Java's producer sends many partitions in one request."""
    floor = False

    def __init__(self, partitions: int, count: int, **guards: Guard) -> None:
        super().__init__(partitions, count, **guards)
        self.title = f"Java, {partitions:,} partitions"

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        self.prepare(broker)
        return java_stream(broker, int(self.count * scale))


class AsyncBursts(Bursts):
    """Tidemark makes Kafka's promise: it answers before it syncs."""
    sync = False
    floor = False


class Latency(WideCase):
    """The time from produce to consume, at a fixed rate."""
    CLIENTS, SECONDS, LINGER_MS = 16, 6, 0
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
                          count, rate, *IDEMPOTENT,
                          f"linger.ms={self.LINGER_MS}",
                          prints=("rate", "median_ms", "p99_ms", "p999_ms"))

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        return self.send(broker, int(self.rate * self.SECONDS * scale),
                         self.rate)

    def warm(self, kafka: Brokers, scale: float) -> dict[str, float]:
        """A JVM compiles after a number of calls, so a higher rate saves time.
        """
        return self.send(kafka, int(self.rate * Latency.SECONDS * scale),
                         3 * self.rate)


class Minute(Latency):
    """Long enough for checkpoints, and for the kernel to write Kafka's files.
    """
    SECONDS, LINGER_MS = 60, 5
    is_long = True

    def run(self, broker: Brokers, scale: float) -> dict[str, float]:
        self.prepare(broker)
        brokers.reset_peak_memory(broker.pids)
        return {**super().run(broker, scale),
                "peak_mb": brokers.peak_memory_mb(broker.pids)}


SINGLE_CASES = {
    "partitions12": Bursts(12, 700_000, floor=Guard(0.916), cpu=Guard(3.59)),
    "partitions100": Bursts(100, 400_000, kafka=Guard(0.895),
                            floor=Guard(0.876), cpu=Guard(2.11)),
    "partitions1000": Bursts(1000, 100_000, kafka=Guard(0.833),
                             cpu=Guard(2.08)),
    "producers8": Bursts(100, 800_000, producers=8, kafka=Guard(0.945),
                         cpu=Guard(2.24)),
    "java12": JavaStream(12, 1_200_000, kafka=Guard(0.964)),
    "java100": JavaStream(100, 1_200_000, kafka=Guard(0.973)),
    "java1000": JavaStream(1000, 60_000),
    "async12": AsyncBursts(12, 700_000),
    "async100": AsyncBursts(100, 400_000),
    "async1000": AsyncBursts(1000, 100_000),
    "latency": Latency("one broker", 1000),
    "minute": Minute("one broker for a minute", 5000),
}
TRIO_CASES = {
    "cluster_partitions12": Bursts(12, 400_000),
    "cluster_partitions100": Bursts(100, 200_000),
    "cluster_partitions1000": Bursts(1000, 50_000),
    "cluster_latency": Latency("three brokers", 500),
}
