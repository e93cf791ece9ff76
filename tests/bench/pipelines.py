"""A Lua pipeline beside Kafka Streams on Apache Kafka; restoring its state; its
cost while it is idle.

Each broker runs on the first core, and each worker on the last."""
import contextlib
import dataclasses
import itertools
import json
import operator
import os
import pathlib
import re
import signal
import statistics
import subprocess
import time
from collections.abc import Generator, Iterator

import apache_kafka
import ask
import brokers
import validators
import warmup
from cases import client
from options import PAIRS, SCALE, TMP, WARM_S, WITH_KAFKA
from results import Row, expect, progress, spread
from verdicts import Guard, Verdict, at_least, at_most

RECORDS = {"rate": int(2_000_000 * SCALE), "p99_ms": int(2000 * SCALE)}
KEYS = int(100_000 * SCALE), int(1_000_000 * SCALE)
IDLE_S = 10 * SCALE
RATE_MIN, P99_MS_MAX, GROWTH_MAX = 250_000, 150, 12  # the goals
RATIOS = (2, Guard(1.85))  # the least ratio to each of STREAMS
OURS = "Tidemark"
# The batch.size of its producer. The first is the default.
STREAMS = {"Kafka Streams": 16 << 10, "Streams, large batches": 256 << 10}
# Frees the disk during a long warm-up.
RETENTION = {"retention.bytes": str(150 * RECORDS["rate"]),
             "segment.bytes": str(128 << 20)}
SCRIPTS = {
    "rekey": """return { api = 1, on_record = function(record)
      tm.emit { key = record:json("country") }
    end }""",
    "keep": """return { api = 1, needs = { "state" }, on_record = function(r)
      if r.value == "?" then
        tm.emit { value = tm.state.get(r.key) }
      else
        tm.state.set(r.key, r.value)
      end
    end }"""}
CONFIG = """topics = { source = {}, target = {} }
pipelines = { job = { from = "source", to = "target", processor = "job" } }"""
Samples = dict[str, list[float]]  # by the name of the job


class Broker(validators.Broker):
    """A broker with one pipeline."""

    def __init__(self, script: str, config: str) -> None:
        super().__init__()
        self.job_script, self.job_config = script, config

    def command(self) -> list[str]:
        command, folder = super().command(), pathlib.Path(self.dir)
        (folder / "plugins/job.lua").write_text(SCRIPTS[self.job_script])
        (folder / "config.lua").write_text(self.job_config)
        return command

    def worker(self) -> int:
        """Waits until the worker runs, and returns its pid."""
        return json.loads(ask.wait_for("the pipeline runs", lambda: (
            subprocess.run(
                [brokers.TIDEMARK, "sql", "--json", "--data", self.dir,
                 "select pid from pipelines where state = 'running'"],
                check=True, stdout=subprocess.PIPE).stdout), 60))["pid"]

    def send(self, lines: Iterator[str]) -> None:
        self.kcat("-P", "-t", "source", "-K:", data="\n".join(lines).encode())

    def target_end(self) -> int:
        return ask.record_count(self.port, "target", [0])

    def wait_output(self, offset: int) -> None:
        ask.wait_for("the pipeline commits output",
                     lambda: self.target_end() > offset, pause_s=0.002)


@contextlib.contextmanager
def running(script: str = "rekey", config: str = CONFIG) -> Iterator[Broker]:
    broker = Broker(script, config)
    try:
        broker.begin()
        broker.worker()
        yield broker
    finally:
        broker.end()


@dataclasses.dataclass
class Job:
    """A broker and a worker, which cases.client() measures together."""
    name: str
    boot: str
    pids: list[int]
    names: tuple[str, ...]  # of the sources, the target and the group

    def pin(self) -> None:
        for pid, core in zip(self.pids, (brokers.BROKER_CPU,
                                         brokers.CLIENT_CPU), strict=True):
            warmup.set_cores(warmup.threads([pid]), {int(core)})

    def measure(self, figure: str) -> dict[str, float]:
        return client(
            self, RECORDS[figure], *apache_kafka.load_program("RekeyLoad"),
            self.boot, *self.names, figure, RECORDS[figure], prints=(figure,))

    def warm_up(self) -> None:
        warmup.set_cores(warmup.threads(self.pids), brokers.CPUS)
        if not warmup.repeat(self.name, lambda: self.measure("rate"),
                             2 * WARM_S):
            progress(f"{self.name} was still warming up: raise WARM")


class Kafka(brokers.Kafka):
    def command(self) -> list[str]:
        return apache_kafka.prepare(
            self.dir, 1, self.port, {1: brokers.free_port()},
            {"log.retention.check.interval.ms": 5000})


@contextlib.contextmanager
def streams(kafka: Kafka, ours: Job, java_class: str,
            name: str) -> Iterator[Job]:
    """Runs our job in Streams with the settings of STREAMS[name], warmed up."""
    names = tuple(f"{part}{STREAMS[name]}" for part in ours.names)
    for topic in names[:-1]:
        ask.create_topic(kafka.port, topic, RETENTION)
        ask.wait_for_leader(kafka.port, topic)
    java, _only_quick_compiler, *program = apache_kafka.load_program(java_class)
    with open(TMP / "streams.log", "ab") as log:
        process = subprocess.Popen(
            [java, *program, kafka.boot, *names, TMP / f"streams-{java_class}",
             str(STREAMS[name])], stdout=log, stderr=log)
    try:
        job = type(ours)(name, kafka.boot, [kafka.pid, process.pid], names)
        job.warm_up()
        yield job
    finally:
        process.kill()
        process.wait()


def rounds(ours: Job, java_class: str) -> Generator[list[Job], None, None]:
    """Yields the jobs that take turns. Only one Streams runs at a time."""
    if not WITH_KAFKA:
        yield [ours]
        return
    with contextlib.closing(Kafka()) as kafka:
        kafka.start()
        for name in STREAMS:
            with streams(kafka, ours, java_class, name) as job:
                yield [ours, job]


def take_turns(ours: Job, java_class: str,
               figures: list[str]) -> dict[str, Samples]:
    """Returns the samples of each figure, and under "ratio" those of our rate
    to the other's. A machine's speed drifts, so a ratio is from one turn."""
    found: dict[str, Samples] = {figure: {} for figure in (*figures, "ratio")}
    with contextlib.closing(rounds(ours, java_class)) as all_rounds:
        for jobs in all_rounds:
            progress(f"measuring {' and '.join(job.name for job in jobs)}")
            for figure, _, job in itertools.product(figures, range(PAIRS),
                                                    jobs):
                job.pin()
                os.sync()  # or our syncs would wait for Kafka's last writes
                found[figure].setdefault(job.name, []).append(
                    job.measure(figure)[figure])
            rates = found["rate"]
            for job in jobs[1:]:
                found["ratio"][job.name] = list(map(
                    operator.truediv, rates[OURS][-PAIRS:], rates[job.name]))
    return found


def row(title: str, samples: Samples, verdicts: list[Verdict]) -> Row:
    return Row({"figure": title, **{
        name: spread(samples[name]) if name in samples else ""
        for name in (OURS, *STREAMS)}}, samples, verdicts)


def ratio_rows(ratios: Samples, bounds: tuple[float, ...]) -> Iterator[Row]:
    if ratios:
        yield row("Tidemark's rate divided by this rate", ratios, [
            verdict for name, least in zip(STREAMS, bounds, strict=True)
            for verdict in at_least(statistics.median(ratios[name]), least,
                                    f"rate, x {name}")])


def compare() -> Iterator[Row]:
    with running("rekey") as broker:
        ours = Job(OURS, broker.boot, [broker.pid, broker.worker()],
                   ("source", "target", "tidemark.pipeline.job"))
        found = take_turns(ours, "Rekey", list(RECORDS))
    rates, delays = found["rate"], found["p99_ms"]
    yield row("records a second", rates,
              at_least(statistics.median(rates[OURS]), RATE_MIN, "rate"))
    yield from ratio_rows(found["ratio"], RATIOS)
    yield row("from ack to output, p99, ms", delays,
              at_most(statistics.median(delays[OURS]), P99_MS_MAX, "p99 in ms"))


def restore_ms(keys: int) -> float:
    """From the kill of a worker to the first output of the next one."""
    asked = range(keys - 1, 0, -keys // 100)
    with running("keep") as broker:
        broker.send(f"key-{n}:{n if n < keys else '?'}"
                    for n in range(keys + 1))
        broker.wait_output(0)
        worker, offset = broker.worker(), broker.target_end()
        os.kill(worker, signal.SIGSTOP)
        broker.send(f"key-{n}:?" for n in asked)
        began = time.monotonic()
        os.kill(worker, signal.SIGKILL)
        broker.wait_output(offset)
        spent = time.monotonic() - began
        expect(broker.kcat("-C", "-q", "-t", "target", "-o", str(offset), "-c",
                           str(len(asked))).split(),
               [b"%d" % n for n in asked], "restored values")
    return spent * 1000


def restore() -> Iterator[Row]:
    times = {keys: [restore_ms(keys) for _ in range(PAIRS)] for keys in KEYS}
    for keys, turns in times.items():
        growth = statistics.median(turns) / statistics.median(times[KEYS[0]])
        yield row(f"restart with {keys:,} keys of state, ms", {OURS: turns},
                  at_most(growth, GROWTH_MAX, "growth for ten times the keys")
                  * (keys != KEYS[0]))


def written_bytes(pids: list[int]) -> int:
    text = "".join(pathlib.Path(f"/proc/{pid}/io").read_text() for pid in pids)
    return sum(map(int, re.findall(r"\nwrite_bytes: (\d+)", text)))


def idle() -> Iterator[Row]:
    with running("keep") as broker:
        broker.send(f"key:{value}" for value in "1?")
        broker.wait_output(0)
        pids = [broker.pid, broker.worker()]
        time.sleep(IDLE_S)  # for the delayed writes of that transaction
        before = written_bytes(pids)
        time.sleep(IDLE_S)
        written = written_bytes(pids) - before
        memory = brokers.idle_memory(pids[1:])
    yield row(f"idle: bytes written in {IDLE_S:g} s", {OURS: [written]},
              at_most(written, 0, "bytes written while idle"))
    for kind, figure in ("private", "private"), ("resident", "rss"):
        yield row(f"idle: {kind} memory of the worker, MB",
                  {OURS: [memory[f"idle_{figure}_mb"]]}, [])


def run() -> Iterator[Row]:
    yield from compare()
    yield from restore()
    yield from idle()
