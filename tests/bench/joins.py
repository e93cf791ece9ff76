"""The processor `join` beside the windowed join of Kafka Streams; its memory on
a backlog of ten times the size. The cores are those of pipelines.py."""
import contextlib
import dataclasses
import pathlib
import re
import statistics
import time
from collections.abc import Iterator

import apache_kafka
import ask
import pipelines
from cases import client
from options import PAIRS, SCALE, WITH_KAFKA
from pipelines import OURS, RATIO_MIN, STREAMS, row
from results import Row, above

ORDERS = int(300_000 * SCALE)  # each has one payment
GROWTH_MAX = 1.1  # of the memory, for ten times the backlog
DAY_MS, GAP_MS = 86_400_000, 60_000
CONFIG = """topics = { orders = {}, payments = {}, target = {} }
pipelines = { job = { from = { "orders", "payments" }, to = "target",
  processor = { "join", within = "10s", grace = "30s" } } }"""
NAMES = ("orders", "payments", "target", "tidemark.pipeline.job")


@dataclasses.dataclass
class Job(pipelines.Job):
    """Each backlog has later timestamps than the one before it."""
    orders: int = ORDERS
    next_ms: int = dataclasses.field(
        default_factory=lambda: int(time.time() * 1000) - DAY_MS)

    def measure(self, figure: str) -> dict[str, float]:
        first_ms = self.next_ms
        self.next_ms += self.orders + GAP_MS
        return client(
            self, 2 * self.orders, *apache_kafka.load_program("JoinLoad"),
            self.boot, *self.names, first_ms, self.orders, prints=(figure,))

    def rates(self) -> list[float]:
        self.pin()
        return [self.measure("rate")["rate"] for _ in range(PAIRS)]


def measure_streams(kafka: pipelines.Kafka, name: str) -> list[float]:
    names = tuple(f"{part}{STREAMS[name]}"
                  for part in ("orders", "payments", "target", "group"))
    for topic in names[:3]:
        ask.create_topic(kafka.port, topic, pipelines.RETENTION)
        ask.wait_for_leader(kafka.port, topic)
    with pipelines.streams(kafka, "Join", name, names) as pid:
        job = Job(name, kafka.boot, [kafka.pid, pid], names)
        job.warm_up()
        return job.rates()


def compare() -> Row:
    with pipelines.running(config=CONFIG) as broker:
        rates = {OURS: Job(OURS, broker.boot, [broker.pid, broker.worker()],
                           NAMES).rates()}
    if WITH_KAFKA:
        with contextlib.closing(pipelines.Kafka()) as kafka:
            kafka.start()
            rates |= {name: measure_streams(kafka, name) for name in STREAMS}
    ours = statistics.median(rates[OURS])
    return row("records a second", rates, [
        f"rate >= {RATIO_MIN} x {name}" for name in rates if name != OURS
        and ours < RATIO_MIN * statistics.median(rates[name])])


def peak_mb(orders: int) -> float:
    with pipelines.running(config=CONFIG) as broker:
        pid = broker.worker()
        Job(OURS, broker.boot, [broker.pid, pid], NAMES, orders).measure("rate")
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) * 1024 / 1e6


def run() -> Iterator[Row]:
    yield compare()
    peaks = {orders: peak_mb(orders) for orders in (ORDERS, 10 * ORDERS)}
    for orders, peak in peaks.items():
        yield row(f"peak memory of the worker, {2 * orders:,} records, MB",
                  {OURS: [peak]}, above(peak / peaks[ORDERS], GROWTH_MAX,
                                        "growth for ten times the backlog"))
