"""Tiered storage: producers beside uploads, readers of old records, moves,
and many objects. S3 is the mock of tests/lib, in a process of its own."""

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
from trios import TidemarkTrio
from verdicts import at_least, at_most

sys.path.append(str(ROOT / "tests/lib"))
from s3_mock import Handler, S3Mock

MB, MIB = 10**6, 1 << 20
RATE_MB, BATCH_BYTES, SECONDS = 50, 50_000, 20
RECORD_BYTES, RECORDS = 1000, 1_000_000
DELAY_S, OBJECTS, LOCAL_MB = 0.03, 100_000, 50
SEGMENT_BYTES, REST_S = 64 * MIB, 6
TIERED = {"remote.storage.enable": "true", "segment.bytes": str(SEGMENT_BYTES)}


def number(data_folder: str, query: str) -> int:
    with contextlib.closing(
        sqlite3.connect(f"file:{data_folder}/meta.db?mode=ro", uri=True)
    ) as db:
        return int(db.execute(query).fetchone()[0] or 0)


class Store(S3Mock):
    """It can discard records. Hashing and keeping them would delay the
    producer, which shares the mock's core and disk."""

    discards = False

    def put(self, request: Handler, name: str) -> None:
        if not self.discards or not name.startswith("log/"):
            super().put(request, name)
            return
        if "Expect" in request.headers:
            request.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        left = int(request.headers["Content-Length"])
        while left and (piece := request.rfile.read(min(left, 1 << 16))):
            left -= len(piece)
        request.is_read = True
        request.answer(200, headers={"ETag": '"discarded"'})


def serve_s3(pipe: multiprocessing.connection.Connection) -> None:
    os.sched_setaffinity(0, {int(brokers.CLIENT_CPU)})
    # A real store takes no time from the clients.
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    with tempfile.TemporaryDirectory(dir=TMP) as folder, Store(folder) as s3:
        pipe.send(s3.settings())
        while (order := pipe.recv()) != "end":
            if order == "hang":
                s3.fail("hang", match="/log/")
            elif order == "discard":
                s3.discards = True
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
        return number(self.dir, query)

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
    """The median of the segments' p99; all but the first have an upload beside
    them. Each time runs from the moment at which the batch was due.

    A virtual machine pauses while it returns freed memory to its host. A few
    such pauses would decide the p99 of the whole run."""
    data = produce.batch(bytes(BATCH_BYTES))
    step_s = BATCH_BYTES / (RATE_MB * MB)
    count = int(SECONDS * SCALE / step_s)
    with Broker(kind) as broker:
        broker.create(TIERED | {"remote.storage.enable": str(kind != "none")})
        if kind == "s3":
            broker.order("hang" if hangs else "discard")
        time.sleep(REST_S * SCALE)
        producer, times = produce.Producer(broker.port), list[float]()
        began, sent = time.monotonic(), 0
        with storing(broker, count):
            while len(times) < count:
                due_s = began + sent * step_s - time.monotonic()
                if sent < count and due_s <= 0:
                    producer.send(broker.topic, data)
                    sent += 1
                elif producer.answered(due_s if sent < count else 1):
                    producer.receive()
                    times.append(time.monotonic() - began - len(times) * step_s)
        stored = "select count(*) from tier_objects where state = 'stored'"
        expect(
            broker.number(stored) > 0,
            kind != "none" and not hangs,
            "whether it has uploaded",
        )
    size = SEGMENT_BYTES // BATCH_BYTES
    return 1000 * statistics.median(
        statistics.quantiles(times[first : first + size], n=100)[98]
        for first in range(size, count, size)
    )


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


def move_ms(trio: TidemarkTrio, history_mb: int, is_tiered: bool) -> float:
    """The time to move a partition with LOCAL_MB behind this history."""
    port, data = trio.ports[1], produce.batch(bytes(MB // 2))
    trio.name_topic()
    configs = TIERED | {"local.retention.ms": "1"} if is_tiered else {}
    ask.create_topic(port, trio.topic, configs, replicas=(1,))
    ask.wait_for_leader(port, trio.topic)
    producer = produce.Producer(port)
    for _ in range(2 * history_mb):
        producer.append(trio.topic, data)
    if is_tiered:
        query = "select max(agreed_start) from partitions"
        ask.wait_for(
            "the history has left the disk",
            lambda: number(f"{trio.dir}/1", query) == 2 * history_mb,
            pause_s=0.1,
        )
        ask.set_config(port, trio.topic, "local.retention.ms", "-2")
    for _ in range(2 * LOCAL_MB):
        producer.append(trio.topic, data)
    time.sleep(REST_S * SCALE)
    began = time.monotonic()
    ask.move(port, trio.topic, 2)
    ask.wait_for_leader(trio.ports[2], trio.topic)
    spent = time.monotonic() - began
    expect(
        ask.record_count(trio.ports[2], trio.topic, (0,)),
        2 * (history_mb + LOCAL_MB),
        "records after the move",
    )
    trio.end()
    return 1000 * spent


def run_takeover() -> Iterator[Row]:
    small_mb = int(100 * SCALE)
    trio = TidemarkTrio()
    try:
        store = pathlib.Path(trio.dir, "store")
        store.mkdir()
        trio.prepare(
            *("--set", f"tier.folder={store}", "--set", "tier.keep_deleted=1s"),
            *("--set", "storage.retention_check=1s"),
        )
        trio.start()
        trio.wait_serving()
        turns = [
            (
                move_ms(trio, small_mb, True),
                move_ms(trio, 10 * small_mb, True),
                move_ms(trio, 10 * small_mb, False),
            )
            for _ in range(PAIRS)
        ]
    finally:
        trio.close()
    small, large, untiered = (list(some) for some in zip(*turns, strict=True))
    ratios = [two / one for one, two in zip(small, large, strict=True)]
    yield Row(
        {
            f"ms with {small_mb} MB of history": spread(small),
            "with ten times as much": spread(large),
            "ratio": spread(ratios),
            "with as much, but no tiering": spread(untiered),
        },
        turns,
        at_most(statistics.median(ratios), 1.4, "ms, x a tenth of the history"),
    )
