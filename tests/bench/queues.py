"""Share groups, with the drivers of tests/it as their members."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import harmonic_mean

import apache_kafka
import ask
import brokers
import cases
import compare
import warmup
from cases import Case, Goal
from options import ROOT
from results import Row, expect

sys.path.extend([str(ROOT / "tests/it/lib"), str(ROOT / "tests/lib")])
from clients import FRANZ, Client
from share_workers import CLIENTS, Worker, start_driver
from verdicts import Guard

RELEASE = 2
JOIN_MS = 2500  # several of Kafka's heartbeats
CONFIG = """groups = {
  keyed = { queue = { router = "by-key" } },
  waiting = { queue = { router = "by-key", backoff = { "1h" },
                        window = 200000 } } }"""
Figures = dict[str, float]


class Tidemark(brokers.Tidemark):
    def command(self) -> list[str]:
        folder = pathlib.Path(self.dir)
        shutil.copytree(ROOT / "plugins", folder / "plugins")
        (folder / "config.lua").write_text(CONFIG)
        return [*super().command(), "--config", str(folder / "config.lua")]


class Kafka(brokers.Kafka):
    def command(self) -> list[str]:
        return apache_kafka.prepare(
            self.dir, 1, self.port, {1: brokers.free_port()},
            {"share.coordinator.state.topic.replication.factor": 1,
             "share.coordinator.state.topic.min.isr": 1,
             "group.share.min.heartbeat.interval.ms": 500,
             "group.share.heartbeat.interval.ms": 500})


Broker = Tidemark | Kafka


@contextlib.contextmanager
def joined(broker: Broker, group: str, members: int = 1, limit: int = 0,
           client: Client = FRANZ) -> Iterator[list[Worker]]:
    """Members in one process, on the clients' core."""
    ask.set_config(broker.port, group, "share.auto.offset.reset", "earliest",
                   ask.GROUP_RESOURCE)
    with start_driver(client) as driver:
        workers = [Worker(driver, broker.boot, group, broker.topic, "implicit",
                          limit) for _ in range(members)]
        warmup.set_cores(warmup.threads([driver.process.pid]),
                         {int(brokers.CLIENT_CPU)})
        if client is FRANZ:
            driver.do("drain", 1, JOIN_MS)
        yield workers


def fill(broker: Broker, count: int, batch: int = 125) -> None:
    """Records of 100 B with random keys. 125 fill a batch of Java's size."""
    cases.load(broker, "bursts", count, 100, f"batch.num.messages={batch}")
    os.sync()


def fill_with_keys(broker: Broker, keys: Iterable[int]) -> None:
    subprocess.run(["kcat", "-b", broker.boot, "-P", "-t", broker.topic, "-K:",
                    "-X", "batch.num.messages=125"], check=True,
                   input=b"".join(b"%d:%0100d\n" % (key, 0) for key in keys))


@contextlib.contextmanager
def measuring(broker: Broker, count: int) -> Iterator[Figures]:
    """Fills the figures when it ends."""
    figures: Figures = {}
    cpu, compiler = brokers.cpu_s(broker.pid), warmup.compiler_s(broker.pid)
    began = time.monotonic()
    yield figures
    spent = brokers.cpu_s(broker.pid) - cpu
    figures.update(rate=count / (time.monotonic() - began),
                   cpu_ns=spent / count * 1e9,
                   compiling=(warmup.compiler_s(broker.pid) - compiler) / spent)


def drain(broker: Broker, workers: list[Worker], count: int) -> Figures:
    """Each poll accepts the records of the previous poll."""
    with measuring(broker, count) as figures:
        taken, = workers[0].driver.do("drain", count, 80_000)
    expect(int(taken), count, f"records from {broker.name}")
    return figures


def lower_priority(pid: int) -> None:
    """A driver has its own session, which Linux may schedule as one group."""
    os.setpriority(os.PRIO_PGRP, pid, 19)
    with contextlib.suppress(FileNotFoundError):
        pathlib.Path(f"/proc/{pid}/autogroup").write_text("19")


class QueueCase(Case):
    sync, floor, kafka = True, False, False


class Drain(QueueCase):
    kafka = True
    members, limit, batch, count = 4, 0, 125, 1_000_000
    goals = (Goal("rate", "kafka", least=1.5),
             Goal("cpu_ns", "kafka", most=0.5))

    def __init__(self, partitions: int = 1) -> None:
        self.partitions = partitions
        self.title = (f"{self.members} members, "
                      + "one record each, " * self.limit
                      + f"{partitions} partition" + "s" * (partitions > 1))

    def run(self, broker: Broker, scale: float, group: str = "") -> Figures:
        count = int(self.count * scale)
        broker.begin(partitions=self.partitions)
        with joined(broker, group or broker.topic, self.members,
                    self.limit) as workers:
            fill(broker, count, self.batch)
            return drain(broker, workers, count)


class Singly(Drain):
    members, limit, batch, count = 16, 1, 125, 10_000
    goals = (Goal("rate", "kafka", least=1),)


class Routed(QueueCase):
    title = "4 members, `by-key`, 1 partition"
    # The recorded CPU ns of Drain(1), and those that the router added to them.
    goals = (Goal("of_no_router", None, most=Guard((684 + 1800) / 684)),)

    def run(self, broker: Broker, scale: float) -> Figures:
        plain, keyed = (Drain().run(broker, scale, g) for g in ("", "keyed"))
        return {"rate": keyed["rate"],
                "router_ns": keyed["cpu_ns"] - plain["cpu_ns"],
                "of_no_router": keyed["cpu_ns"] / plain["cpu_ns"]}


class OneKey(QueueCase):
    goals = (Goal("rate", None, least=100),)

    def __init__(self, client: Client) -> None:
        self.client, self.title = client, f"one key, {client.name}"

    def run(self, broker: Broker, scale: float) -> Figures:
        count = int(500 * scale)
        broker.begin()
        with joined(broker, "keyed", client=self.client) as (worker,):
            fill_with_keys(broker, [0] * (count + 1))
            worker.take()
            with measuring(broker, count) as figures:
                jobs = worker.work(count)
        expect([job.offset - 1 for job in jobs], list(range(count)), "offsets")
        return {"rate": figures["rate"]}


class Open(QueueCase):
    """Every second record backs off, so each has a stored range of its own."""

    def __init__(self, count: int) -> None:
        self.count, self.title = count, f"{count:,} open records"

    def run(self, broker: Broker, scale: float) -> Figures:
        count, taken = int(self.count * scale), 0
        broker.begin()
        with joined(broker, "waiting") as (worker,):
            fill_with_keys(broker, range(2 * count))
            before = brokers.idle_memory(broker.pids)["idle_private_mb"]
            with measuring(broker, count) as figures:
                while taken < 2 * count:
                    taken += len(jobs := worker.take())
                    worker.mark([j for j in jobs if j.offset % 2], RELEASE)
                worker.commit()
            after = brokers.idle_memory(broker.pids)["idle_private_mb"]
        return {"cpu_ns": figures["cpu_ns"],
                "memory_bytes": (after - before) * 2**20 / count}


class Beside(QueueCase):
    title = "commits of 16 groups beside a busy queue"
    goals = (Goal("of_idle", None, least=Guard(0.761)),)

    def run(self, broker: Broker, scale: float) -> Figures:
        def commit_rate() -> float:
            count = int(10_000 * scale)
            return cases.client(broker, count, "requests", "commit",
                                broker.port, broker.topic, count)["rate"]

        idle, busy = [], []
        broker.begin(partitions=12)
        with (joined(broker, "busy", members=16, limit=1) as workers,
              ThreadPoolExecutor() as pool):
            driver = workers[0].driver
            # The members must not take the core from the committing client.
            lower_priority(driver.process.pid)
            fill(broker, 500_000, batch=10)
            # The disk's speed drifts, so idle and busy times alternate.
            for _ in range(10):
                idle.append(commit_rate())
                beside = pool.submit(commit_rate)
                while not beside.done():
                    expect(driver.do("drain", 500_000, 500) != ["0"], True,
                           "the queue is busy")
                busy.append(beside.result())
        return {"rate": harmonic_mean(busy),
                "of_idle": harmonic_mean(busy) / harmonic_mean(idle)}


class Idle(QueueCase):
    title = "an idle queue with one member"
    is_long = True

    def run(self, broker: Broker, scale: float) -> Figures:
        broker.begin(partitions=12)
        with joined(broker, "keyed") as (worker,):
            before = brokers.wakeups(broker.pid)
            worker.poll(int(20_000 * scale))
            woken = brokers.wakeups(broker.pid) - before
        return {"idle_wakeups_s": woken / (20 * scale)}


def run() -> Iterator[Row]:
    subprocess.run([ROOT / "tests/it/setup", "new", "java", "jvm", "go"],
                   check=True)
    with contextlib.closing(compare.Singles(Tidemark, Kafka)) as singles:
        for case in (Drain(1), Drain(12), Singly(1), Singly(12), Routed(),
                     *map(OneKey, CLIENTS), Open(10_000), Open(100_000),
                     Beside(), Idle()):
            if not case.kafka:
                singles.close()
            yield from singles.run(case)
