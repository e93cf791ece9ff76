"""The processor `join` beside the windowed join of Kafka Streams; its memory on
a backlog of ten times the size. The cores are those of pipelines.py."""
import dataclasses
import pathlib
import re
import time
from collections.abc import Iterator

import apache_kafka
import pipelines
from cases import client
from options import SCALE
from pipelines import OURS, row
from results import Row
from verdicts import Guard, at_most

ORDERS = int(300_000 * SCALE)  # each has one payment
GROWTH_MAX = 1.1  # of the memory, for ten times the backlog
RATIOS = (Guard(1.98), Guard(1.57))  # the least ratio to each of STREAMS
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


def compare() -> Iterator[Row]:
    with pipelines.running(config=CONFIG) as broker:
        ours = Job(OURS, broker.boot, [broker.pid, broker.worker()], NAMES)
        found = pipelines.take_turns(ours, "Join", ["rate"])
    yield row("records a second", found["rate"], [])
    yield from pipelines.ratio_rows(found["ratio"], RATIOS)


def peak_mb(orders: int) -> float:
    with pipelines.running(config=CONFIG) as broker:
        pid = broker.worker()
        Job(OURS, broker.boot, [broker.pid, pid], NAMES, orders).measure("rate")
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) * 1024 / 1e6


def run() -> Iterator[Row]:
    yield from compare()
    peaks = {orders: peak_mb(orders) for orders in (ORDERS, 10 * ORDERS)}
    for orders, peak in peaks.items():
        yield row(f"peak memory of the worker, {2 * orders:,} records, MB",
                  {OURS: [peak]},
                  at_most(peak / peaks[ORDERS], GROWTH_MAX,
                          "growth for ten times the backlog")
                  * (orders != ORDERS))
