"""A mirror beside MirrorMaker 2. Both copy from Apache Kafka to Tidemark.

The two brokers run on the first core, and the copier on the last."""
import contextlib
import dataclasses
import os
import pathlib
import random
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator

import apache_kafka
import ask
import brokers
import cases
import layout
import produce
import warmup
from options import PAIRS, SCALE, SHRINK, TMP, WARM_S, WITH_KAFKA
from results import Row, expect, progress, spread
from verdicts import Verdict, at_least, at_most

RECORDS, SIZE, PARTITIONS = int(300_000 * SCALE), 1024, 12
TIMED_RECORDS = int(1000 * SCALE)
WIDTHS = 100 // SHRINK, 1000 // SHRINK
RATIO_MIN, CPU_SHARE_MAX, P99_MS_MAX, GROWTH_MAX = 2, 0.25, 100, 12  # the goals
OURS, SYNCED = "mirror", "mirror, synced"
# The batch.size of its producer. The first is the default.
MAKERS = {"MirrorMaker 2": 16 << 10, "MirrorMaker 2, large batches": 512 << 10}
MAKER_HOME = apache_kafka.HOME.with_name("mirror-maker")
MAKER_SETTINGS = """clusters=old,new
old->new.enabled=true
new->old.emit.heartbeats.enabled=false
replication.policy.class=\
org.apache.kafka.connect.mirror.IdentityReplicationPolicy
sync.group.offsets.enabled=true
""" + "".join(f"{kind}replication.factor=1\n" for kind in (
    "", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.",
    "offset.storage.", "status.storage.", "config.storage."))
TITLES = {"rate": "backlog: records a second",
          "copier_ns": "CPU ns a record: the copier",
          "cpu_ns": "CPU ns a record: the copier and the target",
          "source_ns": "CPU ns a record: the source",
          "p99_ms": "from ack to reader, p99, ms"}
Samples = dict[str, list[float]]


class Target(brokers.Tidemark):
    """A broker with a mirror of the source's topic."""

    def __init__(self, source: brokers.Process, sync: bool) -> None:
        super().__init__(sync)
        self.source = source

    def command(self) -> list[str]:
        config = pathlib.Path(self.dir, "config.lua")
        config.write_text(f"""mirrors = {{ old = {{
            servers = "{self.source.boot}",
            topics = {{ "{self.source.topic}" }} }} }}""")
        return [*super().command(), "--config", str(config)]

    def worker(self) -> int:
        return ask.wait_for("the worker runs", lambda: [
            int(child) for thread in warmup.threads([self.pid])
            for child in (thread / "children").read_text().split()
            if "--mirror" in pathlib.Path(f"/proc/{child}/cmdline").read_text()
        ], 60)[0]


@contextlib.contextmanager
def running(target: brokers.Tidemark) -> Iterator[brokers.Tidemark]:
    try:
        target.start()
        yield target
    finally:
        target.end()


def wait_copied(target: brokers.Tidemark, topic: str, partitions: int,
                count: int) -> None:
    def copied() -> int:
        return ask.record_count(target.port, topic, range(partitions))

    ask.wait_for(f"{topic} is copied", lambda: copied() >= count, 200)
    expect(copied(), count, "copied records")


@dataclasses.dataclass
class Copy:
    source: brokers.Process
    target: brokers.Tidemark
    copier: int  # its pid

    def backlog(self) -> dict[str, float]:
        """The copier is paused while the source fills, so no start counts."""
        topic = self.source.topic
        pids = self.copier, self.target.pid, self.source.pid
        brokers.touch_memory(2 * RECORDS * SIZE)
        os.kill(self.copier, signal.SIGSTOP)
        try:
            cases.load(self.source, "bursts", RECORDS, SIZE)
            count = layout.record_count(self.source.port, topic)
            before = [brokers.cpu_s(pid) for pid in pids]
            compiled, began = warmup.compiler_s(self.copier), time.monotonic()
        finally:
            os.kill(self.copier, signal.SIGCONT)
        wait_copied(self.target, topic, PARTITIONS, count)
        rate = RECORDS / (time.monotonic() - began)
        copier, target, source = (brokers.cpu_s(pid) - earlier for pid, earlier
                                  in zip(pids, before, strict=True))
        compiled = warmup.compiler_s(self.copier) - compiled
        for broker in self.source, self.target:  # a mirror follows its source
            ask.delete_records(broker.port, topic, PARTITIONS)
        time.sleep(min(SCALE, 1))  # until the files are deleted
        return {"rate": rate, "compiling": compiled / copier,
                "copier_ns": (copier - compiled) / RECORDS * 1e9,
                "cpu_ns": (copier - compiled + target) / RECORDS * 1e9,
                "source_ns": source / RECORDS * 1e9}

    def p99_ms(self) -> float:
        topic, delays = self.source.topic, []
        first = ask.record_count(self.target.port, topic, [0])
        producer = produce.Producer(self.source.port)
        with producer.socket:
            for offset in range(first, first + TIMED_RECORDS):
                value = random.randbytes(SIZE)
                time.sleep(random.uniform(0, 0.005))
                producer.append(topic, produce.batch(value))
                began = time.monotonic()
                answer = ask.fetch(self.target.port, topic, offset)
                delays.append((time.monotonic() - began) * 1000)
                expect(value in answer, True, f"record {offset} arrived")
        return statistics.quantiles(delays, n=100, method="inclusive")[-1]

    def measure(self, name: str, warm_s: float) -> Samples:
        warmup.set_cores(warmup.threads([self.copier]), brokers.CPUS)
        ask.produce_to_all(self.source.port, self.source.topic, PARTITIONS)
        wait_copied(self.target, self.source.topic, PARTITIONS, PARTITIONS)
        if not warmup.repeat(name, self.backlog, warm_s) and warm_s:
            progress(f"{name} was still warming up: raise WARM")
        warmup.set_cores(warmup.threads([self.copier]),
                         {int(brokers.CLIENT_CPU)})
        progress(f"measuring {name}")
        turns = [self.backlog() for _ in range(PAIRS)]
        return {**{figure: [turn[figure] for turn in turns]
                   for figure in turns[0]}, "p99_ms": [self.p99_ms()]}


def measure_mirror(source: brokers.Process, name: str) -> Samples:
    with running(Target(source, sync=name == SYNCED)) as target:
        return Copy(source, target, target.worker()).measure(name, 0)


def measure_maker(source: brokers.Process, name: str) -> Samples:
    apache_kafka.fetch(apache_kafka.POM.with_name("mirror-maker.xml"),
                       MAKER_HOME)
    file = TMP / "mirror-maker.properties"
    with (running(brokers.Tidemark()) as target,
          file.with_suffix(".log").open("ab") as log):
        file.write_text(f"""{MAKER_SETTINGS}
            old.bootstrap.servers={source.boot}
            new.bootstrap.servers={target.boot}
            old->new.topics={source.topic}
            new.producer.batch.size={MAKERS[name]}""")
        with subprocess.Popen(
                ["java", *apache_kafka.JVM, "-cp", f"{MAKER_HOME}/libs/*",
                 "org.apache.kafka.connect.mirror.MirrorMaker", file,
                 "--clusters", "new"], stdout=log, stderr=log) as maker:
            try:
                return Copy(source, target, maker.pid).measure(name, WARM_S / 2)
            finally:
                maker.kill()


def row(title: str, samples: Samples, verdicts: list[Verdict]) -> Row:
    return Row({"figure": title, **{
        name: spread(samples[name]) if name in samples else ""
        for name in (OURS, SYNCED, *MAKERS)}}, samples, verdicts)


def judge(figure: str, samples: Samples) -> list[Verdict]:
    ratios = {name: statistics.median(samples[OURS])
              / statistics.median(samples[name])
              for name in MAKERS if name in samples}
    if figure == "rate":
        return [verdict for name, ratio in ratios.items()
                for verdict in at_least(ratio, RATIO_MIN, f"rate, x {name}")]
    if figure == "cpu_ns":
        return [verdict for name, ratio in ratios.items()
                for verdict in at_most(ratio, CPU_SHARE_MAX, f"CPU, x {name}")]
    if figure == "p99_ms":
        return at_most(*samples[SYNCED], P99_MS_MAX, "p99 in ms")
    return []


def compare(source: brokers.Process) -> Iterator[Row]:
    found = {}
    for name in (*(MAKERS if WITH_KAFKA else ()), OURS, SYNCED):
        source.begin({"segment.bytes": str(64 << 20)}, PARTITIONS)
        measure = measure_maker if name in MAKERS else measure_mirror
        found[name] = measure(source, name)
    for figure, title in TITLES.items():
        samples = {name: turns[figure] for name, turns in found.items()}
        yield row(title, samples, judge(figure, samples))


def first_copy(source: brokers.Process, width: int) -> dict[str, float]:
    with running(Target(source, sync=True)) as target:
        wait_copied(target, source.topic, width, 100 * width)
        return {"first copy, ms": (time.monotonic() - target.started) * 1000,
                "worker's peak memory, MB":
                    brokers.peak_memory_mb([target.worker()])}


def growth(source: brokers.Process) -> Iterator[Row]:
    found = {}
    for width in WIDTHS:
        source.begin({}, width)
        cases.load(source, "bursts", 100 * width, SIZE)
        found[width] = [first_copy(source, width) for _ in range(PAIRS)]
    for figure in found[WIDTHS[0]][0]:
        least = statistics.median(turn[figure] for turn in found[WIDTHS[0]])
        for width, turns in found.items():
            values = [turn[figure] for turn in turns]
            yield row(f"{width:,} partitions: {figure}", {SYNCED: values},
                      at_most(statistics.median(values) / least, GROWTH_MAX,
                              f"{figure}: growth for ten times the partitions")
                      * (width != WIDTHS[0]))


def run() -> Iterator[Row]:
    """Without Kafka, another Tidemark is the source."""
    source = brokers.Kafka() if WITH_KAFKA else brokers.Tidemark()
    try:
        source.start()
        yield from compare(source)
        yield from growth(source)
    finally:
        brokers.Process.end(source)
