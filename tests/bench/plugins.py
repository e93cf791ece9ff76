"""What a partitioner costs: the broker's processor time for each record, beyond
that of the same records without a plugin.

Batches of 1,000 JSON records of 512 B, by librdkafka. `stay` and `move` say
where the script sends all of them."""
import pathlib
import statistics
from collections.abc import Iterator

import brokers
import produce
from cases import load, storing
from options import PAIRS, SCALE
from results import Row, progress
from verdicts import Guard, Verdict, at_most

RECORDS, SIZE = 100_000, 512
CODECS = ("none", "lz4", "zstd")
# A script's title, its body, the partition that it chooses, and its bound with
# each codec, for cost_verdicts.
SCRIPTS = (
    ("hashes the key; records stay", "return tm.hash.kafka(key or 'k', 1)", 0,
     (Guard(1.6), 0.4, 0.7)),
    ("hashes the key; records move together",
     "return 1 + tm.hash.kafka(key or 'k', 1)", 1, (0.8, 0.8, 0.8)),
    ("reads a JSON field; records stay", "return record:json('action') and 0",
     0, (0.6, 0.6, 0.6)),
)
LOOPS = 9  # topics whose script never ends, three batches each
LOOP_MS, LOOP_OVER_MS = 4.04, 2.0  # two tries of one record; beyond them
CONFIG = """
topics = { plain = {} }
for i = 1, %d do
  topics["s" .. i] = { partitions = 2, partitioner = "s" .. i }
end
for i = 1, %d do
  topics["loop" .. i] = { partitioner = { "loop", on_error = "keep" } }
end
"""


class Broker(brokers.Tidemark):
    """One whose topics have the plugins."""

    def __init__(self) -> None:
        super().__init__(sync=True)

    def command(self) -> list[str]:
        folder = pathlib.Path(self.dir)
        (folder / "plugins").mkdir(exist_ok=True)
        for i, (_, body, _, _) in enumerate(SCRIPTS, 1):
            (folder / f"plugins/s{i}.lua").write_text(
                f"return function(key, all, available, record) {body} end")
        (folder / "plugins/loop.lua").write_text(
            "return function() while true do end end")
        (folder / "config.lua").write_text(CONFIG % (len(SCRIPTS), LOOPS))
        return [*super().command(), "--config", str(folder / "config.lua")]

    def make_topic(self) -> None:
        """config.lua declares them."""


def record_us(broker: Broker, topic: str, codec: str, partition: int) -> float:
    """Microseconds of the broker for each record. All must arrive in this
    partition."""
    broker.topic, count = topic, int(RECORDS * SCALE)
    brokers.touch_memory(1.5 * SIZE * count)
    with storing(broker, count, (partition,)):
        return load(broker, "produce", count, SIZE, f"compression.type={codec}",
                    "acks=1", "batch.num.messages=1000")["cpu_ns"] / 1000


def added_us(turns: list[tuple[float, float]]) -> float:
    """turns: the microseconds without and with a plugin."""
    return statistics.median(cost - plain for plain, cost in turns)


def cost_ratio(turns: list[tuple[float, float]]) -> float:
    return statistics.median(cost / plain for plain, cost in turns)


def cost_verdicts(turns: list[tuple[float, float]], most: float,
                  what: str) -> list[Verdict]:
    """most: a goal for the added microseconds, or a guard of the ratio."""
    if isinstance(most, Guard):
        return at_most(cost_ratio(turns), most, f"{what}: CPU, x a plain topic")
    return at_most(added_us(turns), most, f"{what}: added µs")


def cost_row(cells: dict[str, str],
             turns: dict[str, list[tuple[float, float]]]) -> Row:
    """Adds a cell for each codec: the added time, and the ratio."""
    row = Row(dict(cells), turns)
    for codec, some in turns.items():
        ratio = cost_ratio(some)
        row.cells[codec] = f"{added_us(some):+.2f} µs ({ratio:.1f} x)"
    return row


def loop_ms(broker: Broker) -> float:
    """How much longer a record waits whose script never ends than one whose
    script ends at once: the median."""
    client = produce.Producer(broker.port)
    record = produce.batch(b"{}")
    loops, others = [], []
    for i in range(1, LOOPS + 1):
        for _ in range(3):
            loops.append(client.append(f"loop{i}", record))
            others.append(client.append("s1", record))
    return statistics.median(loops) - statistics.median(others)


def run() -> Iterator[Row]:
    broker = Broker()
    try:
        broker.begin()
        for i, (title, _, partition, goals) in enumerate(SCRIPTS, 1):
            progress(title)
            turns = {codec: [(record_us(broker, "plain", codec, 0),
                              record_us(broker, f"s{i}", codec, partition))
                             for _ in range(PAIRS)] for codec in CODECS}
            row = cost_row({"partitioner": title}, turns)
            for codec, most in zip(CODECS, goals, strict=True):
                row.verdicts += cost_verdicts(turns[codec], most,
                                              f"{title}, {codec}")
            yield row
        wait = loop_ms(broker)
        yield Row({"partitioner": "never returns: wait of a single record",
                   **dict.fromkeys(CODECS, ""), "none": f"{wait:+.2f} ms"},
                  wait,
                  at_most(wait, LOOP_MS + LOOP_OVER_MS, "endless loop: ms"))
    finally:
        broker.end()
