"""What views cost: the broker's processor time for each scanned record, beyond
that of sending the source; the source's rates; a producer's wait beside a scan.

The records are JSON of 512 B in batches of 1,000, as for partitioners."""
import json
import os
import pathlib
import random
import statistics
import subprocess
import threading
from collections.abc import Iterator

import brokers
import produce
import validators
from cases import load, storing
from options import PAIRS, SCALE
from plugins import CODECS, SIZE, cost_row, cost_verdicts
from results import Row, expect, progress, spread
from verdicts import Guard, at_least

RECORDS, APPENDS = 400_000, 3000
HEADER_US, FIELD_US = 0.3, 0.6  # the goals, without compression
SOURCE_RATIOS = {"produce": 0.95, "consume": Guard(0.938)}
# A view's title, its keys, the percent of the records that it shows, and its
# bound for cost_verdicts.
VIEWS = (
    ("header, no match", 'where = { ["header.tenant"] = "b" }', 0, HEADER_US),
    ("header, all match", 'where = { ["header.tenant"] = "a" }', 100,
     Guard(2.5)),
    ("JSON field, no match", 'where = { ["value.country"] = "IT" }', 0,
     FIELD_US),
    ("JSON field, 10 % match", 'where = { ["value.country"] = "DE" }', 10,
     FIELD_US),
    ("the same with `select`",
     'where = { ["value.country"] = "DE" }, select = { "id" }', 10, None),
    ("the same field in Lua", 'serializers = { "german" }', 10, None),
)
GERMAN = """return { api = 1, on_fetch = function(record)
  if record:json("country") ~= "DE" then return tm.drop("foreign") end
end }"""
CONFIG = """
topics = { none = {}, lz4 = {}, zstd = {}, plain = {}, viewed = {}, placed = {
  partitioner = "murmur2", config = { ["tidemark.flush"] = "async" } } }
views = {}
for _, from in ipairs { "none", "lz4", "zstd", "viewed" } do
""" + "".join(f'  views[from .. ".{i}"] = {{ from = from, {view[1]} }}\n'
              for i, view in enumerate(VIEWS)) + "end\n"


class Broker(validators.Broker):
    """A broker with all views of a topic for each codec."""

    def command(self) -> list[str]:
        command, folder = super().command(), pathlib.Path(self.dir)
        (folder / "plugins/german.lua").write_text(GERMAN)
        (folder / "config.lua").write_text(CONFIG)
        return command

    def fill(self, codec: str) -> int:
        """Returns the number of records."""
        luck, thousands = random.Random(1), max(1, int(RECORDS * SCALE) // 1000)
        words = [luck.randbytes(3).hex() for _ in range(200)]
        values = (json.dumps({
            "id": n, "price": n / 4, "country": "US" if n % 10 else "DE",
            "text": " ".join(luck.choices(words, k=SIZE))})
            for n in range(1000))
        lines = "".join(f'{value[:SIZE - 2]}"}}\n' for value in values)
        self.kcat("-P", "-t", codec, "-p", "0", "-H", "tenant=a", "-z", codec,
                  "-X", "linger.ms=100", "-X", "batch.num.messages=1000",
                  data=lines.encode() * thousands)
        os.sync()
        return 1000 * thousands

    def read(self, topic: str) -> int:
        """Reads to the end, and returns the number of records."""
        return len(self.kcat("-C", "-t", topic, "-p", "0", "-o", "0", "-e",
                             "-q", "-f", ".", "-X", "fetch.wait.max.ms=10"))


def scan_us(broker: Broker, topic: str, scanned: int, shown: int) -> float:
    before = brokers.cpu_s(broker.pid)
    expect(broker.read(topic), shown, f"records of {topic}")
    return (brokers.cpu_s(broker.pid) - before) / scanned * 1e6


def run() -> Iterator[Row]:
    broker = Broker()
    try:
        broker.begin()
        counts = {codec: broker.fill(codec) for codec in CODECS}
        for i, (title, _, percent, goal) in enumerate(VIEWS):
            progress(title)
            turns = {codec: [
                (scan_us(broker, codec, count, count),
                 scan_us(broker, f"{codec}.{i}", count, count * percent // 100))
                for _ in range(PAIRS)] for codec, count in counts.items()}
            row = cost_row({"view": title}, turns)
            if goal is not None:
                row.verdicts += cost_verdicts(turns["none"], goal, title)
            yield row
    finally:
        broker.end()


def source_rates(topic: str) -> dict[str, float]:
    broker, count = Broker(), int(RECORDS * SCALE)
    try:
        broker.begin()
        broker.topic = topic
        brokers.touch_memory(1.5 * SIZE * count)
        with storing(broker, count):
            written = load(broker, "produce", count, SIZE, "acks=1")
        os.sync()
        return {"produce": written["rate"],
                "consume": load(broker, "consume", count, SIZE)["rate"]}
    finally:
        broker.end()


def run_source() -> Iterator[Row]:
    topics, turns = ["plain", "viewed"], []
    for turn in range(3 * PAIRS):
        progress(f"turn {turn + 1} of {3 * PAIRS}")
        topics.reverse()
        turns.append({topic: source_rates(topic) for topic in topics})
    for what in ("produce", "consume"):
        ratios = [turn["viewed"][what] / turn["plain"][what] for turn in turns]
        yield Row({"source with six views": what,
                   "records a second":
                       spread([turn["viewed"][what] for turn in turns]),
                   "ratio to a topic without views": spread(ratios)}, turns,
                  at_least(statistics.median(ratios), SOURCE_RATIOS[what],
                           f"{what}: rate, x no views"))


def waits_beside(broker: Broker, view: str | None) -> list[float]:
    """The sorted milliseconds of appends through a partitioner, while a
    consumer reads the view again and again."""
    client, record = produce.Producer(broker.port), produce.batch(b"{}")
    is_over, reads = threading.Event(), []

    def scan() -> None:
        while not is_over.is_set():
            try:
                reads.append(broker.read(str(view)))
            except subprocess.SubprocessError:
                reads.append(-1)

    scanner, waits = threading.Thread(target=scan), []
    if view is not None:
        scanner.start()
    try:
        while len(waits) < APPENDS * SCALE or (view and len(reads) < PAIRS):
            waits.append(client.append("placed", record))
    finally:
        is_over.set()
        if view is not None:
            scanner.join()
    expect(set(reads) - {0}, set(), "records of a view without a match")
    return sorted(waits)


def run_beside() -> Iterator[Row]:
    broker = Broker()
    try:
        broker.begin()
        for codec in ("none", "zstd"):
            broker.fill(codec)
        for title, view in (("no scan", None), ("a scan", "none.2"),
                            ("a scan of zstd batches", "zstd.2")):
            progress(title)
            waits = waits_beside(broker, view)
            figures = {"median": waits[len(waits) // 2],
                       "p99": waits[len(waits) * 99 // 100]}
            cells = {name: f"{ms:.2f} ms" for name, ms in figures.items()}
            yield Row({"append through a partitioner, beside": title, **cells},
                      figures)
    finally:
        broker.end()
