"""What is measured: each case gives the figures of one run of one broker."""
import contextlib
import functools
import os
import re
import shutil
import signal
import statistics
import subprocess
import tempfile
import time

import ask
import brokers
import warmup
from brokers import CLIENT_CPU
from options import FIFO, OUT, ROOT, TMP
from results import expect
from verdicts import Guard, at_least, at_most

CLIENT_S = 900  # a cold Kafka on a busy machine needs minutes for a run
IDEMPOTENT = ("acks=all", "enable.idempotence=true")


class Goal:
    """A bound on a figure: on itself, or on its ratio to another broker's.
    The bound can be a Guard. where: it is a goal only if that broker reaches
    `least`."""

    def __init__(self, figure, beside, most=None, least=None, where=None):
        self.figure, self.beside, self.where = figure, beside, where
        self.most, self.least = most, least

    def judge(self, runs, ratios, what):
        """No verdict without the broker to compare with."""
        values = ratios[self.beside] if self.beside else runs["tidemark"]
        if not values or (self.where
                          and statistics.median(runs[self.where]) < self.least):
            return []
        median = statistics.median(values)
        return (at_most(median, self.most, what) if self.most
                else at_least(median, self.least, what))


class Case:
    sync = False
    kafka = True
    floor = True
    floor_checks = False  # the floor reads and checks the batches of a fetch
    is_long = False  # it has one turn, unless PAIRS is set
    keeps = False  # data and broker are used for all runs
    repeats = 1  # multiplies the turns, for runs that are short and noisy
    goals = ()

    def warm(self, kafka, scale):
        """One run of Kafka's warm-up."""
        return self.run(kafka, scale)


def client(broker, units, program, *words, prints=("rate",), env=None):
    """Runs a load program. Returns the figures that it prints, the broker's CPU
    time for a unit, and the share of that time which a JVM spent compiling."""
    pin = ["chrt", "-f", "10"] if FIFO else []
    pids = broker.pids
    with contextlib.ExitStack() as stack:
        for pid in pids:
            stack.enter_context(brokers.real_time(pid))
        compiled = sum(map(warmup.compiler_s, pids))
        before = sum(map(brokers.cpu_s, pids))
        done = subprocess.run(
            [*pin, "taskset", "-c", CLIENT_CPU,
             program if program == "java" else OUT / program,
             *map(str, words)],
            capture_output=True, text=True, timeout=CLIENT_S,
            env={**os.environ, **(env or {})})
        spent = sum(map(brokers.cpu_s, pids)) - before
        compiled = sum(map(warmup.compiler_s, pids)) - compiled
    if done.returncode:
        raise RuntimeError(f"{broker.name}: {done.stderr.strip()[-300:]}")
    return {**dict(zip(prints, map(float, done.stdout.split()))),
            "cpu_ns": spent / units * 1e9, "compiling": compiled / spent}


def load(broker, mode, count, size, *properties):
    return client(broker, count, "load", mode, broker.boot, broker.topic, count,
                  size, *getattr(broker, "properties", ()), *properties)


@functools.cache
def python_clients():
    """Installs the Python clients of tests/it, and returns their folder."""
    subprocess.run([ROOT / "tests/it/setup", "new"], check=True)
    return ROOT / "build/it/new"


def confluent(broker, mode, count, *numbers, topic=None, prints="rate"):
    return client(broker, count, python_clients() / "bin/python",
                  ROOT / "tests/bench/confluent_load.py", mode, broker.boot,
                  topic or broker.topic, count, *numbers, prints=(prints,))


@contextlib.contextmanager
def storing(broker, count, partitions=(0,)):
    """Checks that the partitions grow by exactly so many records."""
    before = ask.record_count(broker.port, broker.topic, partitions)
    yield
    expect(ask.record_count(broker.port, broker.topic, partitions) - before,
           count, f"records stored by {broker.name}")


def small_batches(kafka, scale):
    """A JVM compiles code after thousands of calls. With large batches, the
    code that runs once for each request would need minutes to get there."""
    count = int(50_000 * scale)
    runs = [load(kafka, "produce", count, 100, "batch.num.messages=20", *more)
            for more in (("acks=1",), IDEMPOTENT)]
    runs.append(load(kafka, "consume", count, 100,
                     "max.partition.fetch.bytes=4000"))
    return {name: statistics.mean(run[name] for run in runs)
            for name in runs[0]}


class Produce(Case):
    repeats = 3

    def __init__(self, size, count, idempotent=False, goals=()):
        self.size, self.count, self.goals = size, count, goals
        self.sync = idempotent
        self.title = f"produce {size} B" + ", synced" * idempotent

    def run(self, broker, scale):
        count = int(self.count * scale)
        broker.begin({"flush.messages": "1"} if self.sync else {})
        brokers.touch_memory(1.5 * self.size * count)
        with storing(broker, count):
            return load(broker, "produce", count, self.size,
                        *(IDEMPOTENT if self.sync else ("acks=1",)))


class Consume(Case):
    keeps = True

    def __init__(self, size, count, goals):
        self.size, self.count, self.goals = size, count, goals
        self.title = f"consume {size} B"
        self.seeded = set()

    def run(self, broker, scale):
        count = int(self.count * scale)
        if broker not in self.seeded:
            self.seeded.add(broker)
            broker.begin()
            load(broker, "produce", count, self.size, "acks=1")
            os.sync()  # or the first run would pay for writing them
        return load(broker, "consume", count, self.size)


class CheckedConsume(Consume):
    """Beside a floor that checks a backlog, as Tidemark does."""
    kafka = False
    floor_checks = True


class Tiny(Case):
    """One record a request, 50 requests a write, 200 on their way."""
    title = "produce one record a request"
    repeats = 3
    goals = (Goal("rate", "floor", least=Guard(0.348)),)

    def run(self, broker, scale):
        # Kafka is far slower here; its run is still the longest.
        count = int((20_000 if broker.name == "kafka" else 200_000) * scale)
        broker.begin()
        brokers.touch_memory(250 * count)
        with storing(broker, count):
            return client(broker, count, "requests", "produce", broker.port,
                          broker.topic, count)


class Commit(Case):
    """OffsetCommit by 16 groups with one request each on its way. Ours are on
    disk when they are answered, and so are the floor's here."""
    title = "commit offsets of 16 groups"
    sync = True
    goals = (Goal("rate", "kafka", least=2),
             Goal("cpu_ns", "kafka", most=0.5))

    def run(self, broker, scale):
        count = int(20_000 * scale)
        broker.begin()
        return client(broker, count, "requests", "commit", broker.port,
                      broker.topic, count)


def syncs_of_a_start(broker):
    """How many syncs a start makes, by strace; None without it."""
    if not shutil.which("strace"):
        return None
    broker.kill(signal.SIGTERM)
    told = TMP / "syncs"
    # -D: the broker stays our child, strace is beside it.
    broker.spawn(before=("strace", "-D", "-f", "-qq", "-o", str(told), "-e",
                         "trace=fsync,fdatasync"))
    ask.first_answer(broker.port, broker.started)
    time.sleep(0.2)
    found = re.findall(r"^\d+ +f(?:data)?sync\(", told.read_text(), re.M)
    broker.kill(signal.SIGTERM)
    time.sleep(0.2)
    told.unlink()
    return len(found)


def sync_ms():
    """What one fdatasync of 4 KiB takes here and now: the median of 20."""
    times = []
    with tempfile.TemporaryFile(dir=TMP, buffering=0) as file:
        for _ in range(20):
            file.write(bytes(4096))
            began = time.monotonic()
            os.fdatasync(file.fileno())
            times.append((time.monotonic() - began) * 1e3)
    return statistics.median(times)


class Start(Case):
    """From exec to the first answer, on a folder that is there and was left
    in order, beside what one sync takes and how many it makes; then memory and
    wake-ups of the idle process with one topic."""
    title = "one broker with one topic"
    kafka = False
    keeps = True
    IDLE_S = 3
    goals = (Goal("start_ms", "floor", most=Guard(3.19)),
             Goal("idle_private_mb", None, most=6))

    def run(self, broker, scale):
        if broker.dir is None:
            broker.begin()
            load(broker, "produce", 100_000, 100, "acks=1")
        syncs = syncs_of_a_start(broker)
        broker.kill(signal.SIGTERM)
        one_sync_ms = sync_ms()
        broker.spawn()
        with brokers.real_time(broker.pid):
            start_ms = ask.first_answer(broker.port, broker.started)
        time.sleep(2)  # Tidemark defers some work of a start by a second
        before = brokers.wakeups(broker.pid)
        time.sleep(self.IDLE_S * min(scale, 1))
        woken = brokers.wakeups(broker.pid) - before
        return {"start_ms": start_ms,
                **({} if syncs is None else {"start_syncs": syncs}),
                "sync_ms": one_sync_ms,
                **brokers.idle_memory([broker.pid]),
                "idle_wakeups_s": woken / (self.IDLE_S * min(scale, 1))}


def path_goals(cpu, rate=0.9):
    return (Goal("rate", "floor", least=rate),
            Goal("cpu_ns", "floor", most=cpu))


def produce_goals(floor, kafka):
    return (*path_goals(floor), Goal("cpu_ns", "kafka", most=kafka))


CASES = {
    "start": Start(),
    "produce100": Produce(100, 2_000_000,
                          goals=produce_goals(Guard(1.41), Guard(0.431))),
    "produce1k": Produce(1024, 500_000, goals=produce_goals(1.2, Guard(0.415))),
    "consume100": Consume(100, 3_000_000, ()),
    "consume1k": Consume(1024, 700_000, ()),
    "checked100": CheckedConsume(100, 3_000_000, path_goals(Guard(1.34))),
    "checked1k": CheckedConsume(1024, 700_000, path_goals(1.3, Guard(0.884))),
    "durable100": Produce(100, 1_000_000, idempotent=True,
                          goals=(Goal("rate", "floor", least=0.8),
                                 Goal("rate", None, least=1e6,
                                      where="floor"))),
    "tiny": Tiny(),
    "commit16": Commit(),
}
