"""Tiered storage: producers beside uploads, readers of old records, and the
cost of many objects. S3 is the mock of tests/lib, in a process of its own."""

import contextlib
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import signal
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import ask
import brokers
import produce
from cases import load, storing
from options import PAIRS, ROOT, SCALE, TMP
from results import Row, expect, progress, short, spread
from verdicts import at_least, at_most

sys.path.append(str(ROOT / "tests/lib"))
from s3_mock import S3Mock

MB, MIB = 10**6, 1 << 20
RATE_MB, BATCH_BYTES, SECONDS = 50, 50_000, 20
RECORD_BYTES, RECORDS = 1000, 1_000_000
DELAY_S, OBJECTS = 0.03, 100_000
TIERED = {"remote.storage.enable": "true", "segment.bytes": str(64 * MIB)}


def serve_s3(pipe: multiprocessing.connection.Connection) -> None:
    os.sched_setaffinity(0, {int(brokers.CLIENT_CPU)})
    # A real store takes no time from the clients.
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    with tempfile.TemporaryDirectory(dir=TMP) as folder, S3Mock(folder) as s3:
        pipe.send(s3.settings())
        while (order := pipe.recv()) != "end":
            if order == "hang":
                s3.fail("hang", match="/log/")
            elif order == "delay":
                s3.delay = DELAY_S
            pipe.send(s3.counts["bytes_out"])
        s3.heal()


class Broker(brokers.Tidemark):
    """With a store of this kind: "none", "folder" or "s3"."""

    def __init__(self, kind: str, **settings: str) -> None:
        super().__init__(sync=True)
        self.kind, self.stack = kind, contextlib.ExitStack()
        self.settings = {"storage.retention_check": "1s", **settings}

    def __enter__(self) -> "Broker":
        if self.kind == "folder":
            self.settings["tier.folder"] = self.stack.enter_context(
                tempfile.TemporaryDirectory(dir=TMP)
            )
        elif self.kind == "s3":
            self.pipe, other = multiprocessing.Pipe()
            server = multiprocessing.Process(target=serve_s3, args=(other,))
            server.start()
            self.stack.callback(server.join)
            self.stack.callback(self.pipe.send, "end")
            self.settings |= self.pipe.recv()
        self.stack.callback(self.end)
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def command(self) -> list[str]:
        words = [("--set", f"{k}={v}") for k, v in self.settings.items()]
        return [*super().command(), *(word for two in words for word in two)]

    def order(self, what: str) -> int:
        """Gives the mock an order. Returns the bytes that it has sent."""
        self.pipe.send(what)
        return int(self.pipe.recv())

    def create(self, configs: dict[str, str], partitions: int = 1) -> None:
        ask.create_topic(self.port, self.topic, configs, partitions)
        ask.wait_for_leader(self.port, self.topic, partitions)

    def configure(self, name: str, value: str) -> None:
        ask.set_config(self.port, self.topic, name, value)

    def number(self, query: str) -> int:
        with contextlib.closing(
            sqlite3.connect(f"file:{self.dir}/meta.db?mode=ro", uri=True)
        ) as db:
            return int(db.execute(query).fetchone()[0] or 0)

    def offload(self, records: int) -> None:
        self.configure("local.retention.ms", "1")
        query = "select sum(agreed_start) from partitions"
        ask.wait_for(
            "the records have left the disk",
            lambda: self.number(query) == records,
            limit_s=3600,
            pause_s=0.1,
        )

    def restart(self) -> tuple[float, float]:
        """The seconds of the start, and the private MB afterwards."""
        self.kill(signal.SIGTERM)
        self.spawn()
        ask.wait_for_leader(self.port, self.topic)
        spent = time.monotonic() - self.started
        time.sleep(1)
        memory = brokers.idle_memory(self.pids)["idle_private_mb"]
        return spent, memory * MIB / MB


def p99_ms(kind: str, hangs: bool = False) -> float:
    """Each time runs from the moment at which the batch was due."""
    data = produce.batch(bytes(BATCH_BYTES))
    step_s = BATCH_BYTES / (RATE_MB * MB)
    count = int(SECONDS * SCALE / step_s)
    with Broker(kind) as broker:
        broker.create(TIERED | {"remote.storage.enable": str(kind != "none")})
        if hangs:
            broker.order("hang")
        brokers.touch_memory(2 * count * BATCH_BYTES)
        producer, times = produce.Producer(broker.port), list[float]()
        began, sent = time.monotonic(), 0
        with storing(broker, count):
            while len(times) < count:
                if sent < count and time.monotonic() >= began + sent * step_s:
                    producer.send(broker.topic, data)
                    sent += 1
                elif producer.answered():
                    producer.receive()
                    times.append(time.monotonic() - began - len(times) * step_s)
                else:
                    time.sleep(step_s / 10)
        stored = "select count(*) from tier_objects where state = 'stored'"
        expect(
            broker.number(stored) > 0,
            kind != "none" and not hangs,
            "whether it has uploaded",
        )
    return 1000 * statistics.quantiles(times, n=100)[98]


def run_beside() -> Iterator[Row]:
    kinds = {
        "uploads to a folder on the same disk": ("folder", False),
        "uploads to S3": ("s3", False),
        "a hanging S3": ("s3", True),
    }
    for title, how in kinds.items():
        progress(title)
        turns = [(p99_ms("none"), p99_ms(*how)) for _ in range(PAIRS)]
        ratios = [tiered / plain for plain, tiered in turns]
        yield Row(
            {
                f"{RATE_MB} MB/s beside": title,
                "p99 without tiering, ms": spread([one for one, _ in turns]),
                "ratio": spread(ratios),
            },
            turns,
            at_most(statistics.median(ratios), 1.2, f"p99 beside {title}"),
        )


def read_rates(kind: str) -> tuple[float, float, float]:
    """MB/s from the disk and from the store, and CPU seconds to upload a GB."""
    count = int(RECORDS * SCALE)
    with Broker(kind) as broker:

        def rate() -> float:
            run = load(broker, "consume", count, RECORD_BYTES)
            return float(run["rate"] * RECORD_BYTES / MB)

        broker.create(TIERED | {"remote.log.copy.disable": "true"})
        with storing(broker, count):
            load(broker, "produce", count, RECORD_BYTES)
        local, before = rate(), brokers.cpu_s(broker.pid)
        broker.configure("remote.log.copy.disable", "false")
        broker.offload(count)
        spent = brokers.cpu_s(broker.pid) - before
        if kind == "s3":
            broker.order("delay")
        return local, rate(), spent * 1e9 / (count * RECORD_BYTES)


def run_reads() -> Iterator[Row]:
    for kind, title in ("folder", "a folder"), ("s3", "S3, 30 ms away"):
        progress(title)
        turns = [read_rates(kind) for _ in range(PAIRS)]
        local, stored, cpu = (list(some) for some in zip(*turns, strict=True))
        ratios = [two / one for one, two in zip(local, stored, strict=True)]
        yield Row(
            {
                "store": title,
                "one reader, MB/s": spread(stored),
                "ratio to the local disk": spread(ratios),
                "CPU s to upload a GB": spread(cpu),
            },
            turns,
            at_least(statistics.median(ratios), 0.5, "rate, x the local disk")
            if kind == "folder"
            else at_least(statistics.median(stored), 100, "MB/s from S3")
            + at_most(statistics.median(cpu), 4, "CPU s for a GB"),
        )


def run_cache() -> Iterator[Row]:
    partitions, batches = 100, max(int(100 * SCALE), 30)
    data = produce.batch(bytes(100_000))
    with Broker("s3", **{"tier.cache": "16MiB"}) as broker:
        broker.create(TIERED, partitions)
        producer = produce.Producer(broker.port)
        for _ in range(batches):
            producer.send(broker.topic, data, range(partitions))
            producer.receive()
        broker.offload(partitions * batches)
        before, began = broker.order("delay"), time.monotonic()
        words = ["-b", broker.boot, "-C", "-t", broker.topic, "-e", "-q"]
        lines = subprocess.run(
            ["kcat", *words, "-f", r"%o\n"], capture_output=True, check=True
        ).stdout.splitlines()
        spent = time.monotonic() - began
        expect(len(lines), partitions * batches, "records read")
        total = len(lines) * len(data)
        ratio = (broker.order("count") - before) / total
    yield Row(
        {
            "partitions": str(partitions),
            "cache": "16 MiB",
            "MB/s": short(total / MB / spent),
            "loads of each byte": short(ratio),
        },
        ratio,
        at_most(ratio, 1.5, "loads of each byte"),
    )


def run_objects() -> Iterator[Row]:
    """Each round makes one object in each partition."""
    partitions = 1000
    rounds = int(OBJECTS * SCALE) // partitions
    stored = "select count(*) from tier_objects where state = 'stored'"
    with Broker("folder", **{"storage.flush": "async"}) as broker:
        broker.create(TIERED, partitions)
        empty_s, empty_mb = broker.restart()
        producer, began = produce.Producer(broker.port), time.monotonic()
        broker.configure("local.retention.ms", "1")
        for done in range(1, rounds + 1):
            producer.send(broker.topic, produce.batch(b"x"), range(partitions))
            producer.receive()
            ask.wait_for(
                "the round is stored",
                lambda n=done * partitions: broker.number(stored) >= n,
                pause_s=0.1,
            )
        rate = rounds * partitions / (time.monotonic() - began)
        broker.offload(rounds * partitions)
        files = pathlib.Path(broker.settings["tier.folder"]).glob("log/*/*")
        expect(sum(1 for _ in files), rounds * partitions, "objects")
        full_s, full_mb = broker.restart()
    more_s, more_mb = full_s - empty_s, full_mb - empty_mb
    yield Row(
        {
            "objects": f"{rounds * partitions:,}",
            "uploads a second": short(rate),
            "more memory, MB": short(more_mb),
            "longer start, s": short(more_s),
        },
        [more_s, more_mb],
        at_most(more_mb, 30, "MB") + at_most(more_s, 1, "seconds of a start"),
    )
