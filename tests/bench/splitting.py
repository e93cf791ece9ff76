"""What a partitioner costs in time and space if it splits every batch.

librdkafka places random keys by CRC32, and the plugin murmur2 places them
elsewhere. Each turn also sends the same load to a topic without a plugin."""
import contextlib
import pathlib
import statistics
import tempfile
from collections.abc import Iterator

import brokers
from options import PAIRS, ROOT, SCALE, TMP
from partitions import Brokers, bursts, open_topic
from results import Row, progress, short, spread
from trios import TidemarkTrio

RECORDS = 100_000
GOAL_PARTITIONS, GOAL_RATIO = 100, 1 / 3
TOPICS = {"plain": "without", "split": "with"}
CONFIG = """
plugins = { path = "%(plugins)s" }
topics = {
  plain = { partitions = %(partitions)d },
  split = { partitions = %(partitions)d, partitioner = "murmur2" },
}
"""


class Single(brokers.Tidemark):
    """A broker whose config declares the topics."""

    def __init__(self, config: str) -> None:
        super().__init__(sync=True)
        self.config = config

    def command(self) -> list[str]:
        return [*super().command(), "--config", self.config]


@contextlib.contextmanager
def serving(count: int, partitions: int) -> Iterator[Brokers]:
    """Starts one broker or three, with both topics."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=TMP))
        config = pathlib.Path(folder, "config.lua")
        config.write_text(CONFIG % {"plugins": ROOT / "plugins",
                                    "partitions": partitions})
        if count == 1:
            broker = Single(str(config))
            stack.callback(broker.end)
        else:
            broker = TidemarkTrio()
            stack.callback(broker.close)
            broker.prepare("--config", str(config))
        broker.start()
        yield broker


def segment_bytes(broker: Brokers) -> float:
    """The size of one copy of the topic."""
    files = pathlib.Path(broker.dir).glob(f"**/{broker.topic}-*/*.log")
    return sum(file.stat().st_size for file in files) / len(broker.pids)


def measure(broker: Brokers, topic: str) -> dict[str, float]:
    broker.topic, count = topic, int(RECORDS * SCALE)
    before = segment_bytes(broker)
    figures = bursts(broker, count)
    return {**figures, "bytes": (segment_bytes(broker) - before) / count}


def make_row(count: int, partitions: int) -> Row:
    turns = []
    with serving(count, partitions) as broker:
        for broker.topic in TOPICS:
            open_topic(broker)
            bursts(broker, partitions * 10)  # opens the plugin's journal too
        for i in range(PAIRS):
            progress(f"{partitions} partitions, turn {i + 1} of {PAIRS}")
            turns.append({topic: measure(broker, topic)
                          for topic in sorted(TOPICS, reverse=i % 2 == 1)})

    def median(topic: str, figure: str) -> str:
        return short(statistics.median(turn[topic][figure] for turn in turns))

    ratios = [turn["split"]["rate"] / turn["plain"]["rate"] for turn in turns]
    row = Row({"brokers": str(count), "partitions": str(partitions),
               "records a second": median("split", "rate"),
               "ratio to no plugin": spread(ratios)}, turns)
    for figure, title in (("cpu_ns", "CPU ns"), ("bytes", "stored bytes")):
        for topic, word in TOPICS.items():
            row.cells[f"{title} {word}"] = median(topic, figure)
    if partitions == GOAL_PARTITIONS and statistics.median(ratios) < GOAL_RATIO:
        row.missed.append(f"a second >= {GOAL_RATIO:.3g} x no plugin")
    return row


def run(count: int, *partitions: int) -> Iterator[Row]:
    for some in partitions:
        yield make_row(count, some)
