"""What a partitioner costs in time and space if it splits every batch.

librdkafka places random keys by CRC32, and the plugin murmur2 places them
elsewhere. For Java it is the other way round. Each turn also sends the same
load to a topic without a plugin."""
import contextlib
import dataclasses
import pathlib
import statistics
import tempfile
from collections.abc import Callable, Iterator
from functools import partial

import brokers
from cases import confluent
from options import PAIRS, ROOT, SCALE, TMP
from partitions import Brokers, bursts, java_stream, open_topic, storing
from results import Row, progress, short, spread
from trios import TidemarkTrio
from verdicts import Verdict, at_least, at_most

GOAL_PARTITIONS = 100
GOAL_RATIOS = {1: 0.5, 3: 0.33}  # by the number of brokers
GOAL_NAMED_RATIO = 0.8
GOAL_NARROW_RATIOS = {1: 0.8, 3: 0.7}
GOAL_NARROW_JAVA_RATIO, GOAL_NARROW_BYTES = 0.7, 1.2
GOAL_PART_NS, GOAL_JAVA_RECORD_NS = 4000, 15_000
TOPICS = {"plain": "without", "split": "with"}
CONFIG = """
plugins = { path = "%(plugins)s" }
topics = {
  plain = { partitions = %(partitions)d },
  split = { partitions = %(partitions)d, partitioner = %(plugin)s },
}
"""


@dataclasses.dataclass
class Client:
    name: str
    send: Callable[[Brokers, int], dict[str, float]]
    plugin: str  # as config.lua has it
    records: int


def python_bursts(broker: Brokers, count: int,
                  partition: int = -1) -> dict[str, float]:
    brokers.touch_memory(200 * count)
    with storing(broker, count):
        return confluent(broker, "bursts", count, partition)


def named_bursts(broker: Brokers, count: int) -> dict[str, float]:
    """Without the plugin, the client must still place the keys itself."""
    return python_bursts(broker, count, 0 if broker.topic == "split" else -1)


CONFLUENT = Client("confluent-kafka", python_bursts, '"murmur2"', 300_000)
NAMED = dataclasses.replace(CONFLUENT, send=named_bursts,
                            name="confluent-kafka, names one partition")
LIBRDKAFKA = Client("librdkafka", bursts, '"murmur2"', 200_000)
JAVA = Client("Java", java_stream, '"crc32"', 300_000)
WIDE_JAVA = dataclasses.replace(JAVA, records=60_000)
NARROW = '{ "%s", narrow = { client_ids = { "shop" } } }'
NARROW_LIBRDKAFKA = Client(
    "librdkafka, narrow", partial(bursts, settings=("client.id=shop",)),
    NARROW % "murmur2", 600_000)


def narrow_java_stream(broker: Brokers, count: int) -> dict[str, float]:
    """Without the plugin, the client keeps its default batch size."""
    return java_stream(broker, count, (
        "client.id=shop", *["batch.size=500000"] * (broker.topic == "split")))


NARROW_JAVA = Client("Java, narrow", narrow_java_stream, NARROW % "crc32",
                     1_500_000)


class Single(brokers.Tidemark):
    """A broker whose config declares the topics."""

    def __init__(self, config: str) -> None:
        super().__init__(sync=True)
        self.config = config

    def command(self) -> list[str]:
        return [*super().command(), "--config", self.config]


@contextlib.contextmanager
def serving(count: int, partitions: int, plugin: str) -> Iterator[Brokers]:
    """Starts one broker or three, with both topics."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=TMP))
        config = pathlib.Path(folder, "config.lua")
        config.write_text(CONFIG % {"plugins": ROOT / "plugins",
                                    "partitions": partitions, "plugin": plugin})
        if count == 1:
            broker = Single(str(config))
            stack.callback(broker.end)
        else:
            broker = TidemarkTrio()
            stack.callback(broker.close)
            broker.prepare("--config", str(config))
        broker.start()
        yield broker


def stored(broker: Brokers) -> tuple[float, float]:
    """The bytes and the batches of one copy of the topic."""
    size = batches = 0
    for file in pathlib.Path(broker.dir).glob(f"**/{broker.topic}-*/*.log"):
        data, at = file.read_bytes(), 0
        size += len(data)
        while at < len(data):
            at += 12 + int.from_bytes(data[at + 8:at + 12], "big")
            batches += 1
    return size / len(broker.pids), batches / len(broker.pids)


def measure(broker: Brokers, client: Client, topic: str) -> dict[str, float]:
    broker.topic, count = topic, int(client.records * SCALE)
    before = stored(broker)
    figures = client.send(broker, count)
    after = stored(broker)
    return {**figures, "bytes": (after[0] - before[0]) / count,
            "part_ns": figures["cpu_ns"] * count / (after[1] - before[1])}


def judge(count: int, client: Client, turns: list[dict],
          ratio: float) -> list[Verdict]:
    def rate(least: float) -> list[Verdict]:
        return at_least(ratio, least, f"{client.name}: rate, x no plugin")

    cpu_ns, part_ns = (statistics.median(turn["split"][name] for turn in turns)
                       for name in ("cpu_ns", "part_ns"))
    if client is CONFLUENT:  # it is only the reference for NAMED
        return []
    if client is NAMED:
        return rate(GOAL_NAMED_RATIO)
    if client is NARROW_JAVA:
        return rate(GOAL_NARROW_JAVA_RATIO)
    if client is NARROW_LIBRDKAFKA:
        return rate(GOAL_NARROW_RATIOS[count]) + at_most(
            statistics.median(turn["split"]["bytes"] / turn["plain"]["bytes"]
                              for turn in turns),
            GOAL_NARROW_BYTES, "bytes, x no plugin")
    if client is not LIBRDKAFKA:
        return at_most(cpu_ns, GOAL_JAVA_RECORD_NS, "CPU ns for a record")
    return (rate(GOAL_RATIOS[count])
            + at_most(part_ns, GOAL_PART_NS, "CPU ns a part") * (count == 1))


def make_row(client: Client, count: int, partitions: int) -> Row:
    turns = []
    with serving(count, partitions, client.plugin) as broker:
        for broker.topic in TOPICS:
            open_topic(broker)
            client.send(broker, partitions * 10)  # opens the journals too
        for i in range(PAIRS):
            progress(f"{partitions} partitions, turn {i + 1} of {PAIRS}")
            turns.append({topic: measure(broker, client, topic)
                          for topic in sorted(TOPICS, reverse=i % 2 == 1)})
        peak_mb = brokers.peak_memory_mb(broker.pids)

    def median(topic: str, figure: str) -> str:
        return short(statistics.median(turn[topic][figure] for turn in turns))

    ratios = [turn["split"]["rate"] / turn["plain"]["rate"] for turn in turns]
    row = Row({"client": client.name, "brokers": str(count),
               "partitions": f"{partitions:,}",
               "records a second": median("split", "rate"),
               "ratio to no plugin": spread(ratios)}, turns)
    for figure, title in (("cpu_ns", "CPU ns"), ("bytes", "stored bytes")):
        for topic, word in TOPICS.items():
            row.cells[f"{title} {word}"] = median(topic, figure)
    row.cells["CPU ns a part"] = median("split", "part_ns")
    row.cells["peak MiB"] = short(peak_mb)
    if partitions == GOAL_PARTITIONS or client is WIDE_JAVA:
        row.verdicts = judge(count, client, turns, statistics.median(ratios))
    return row


def run(count: int, *partitions: int,
        client: Client = LIBRDKAFKA) -> Iterator[Row]:
    for some in partitions:
        yield make_row(client, count, some)


def run_named() -> Iterator[Row]:
    for client in (CONFLUENT, NAMED):
        yield make_row(client, 1, GOAL_PARTITIONS)


def run_narrow() -> Iterator[Row]:
    for client, count in ((NARROW_LIBRDKAFKA, 1), (NARROW_LIBRDKAFKA, 3),
                          (NARROW_JAVA, 1)):
        yield make_row(client, count, GOAL_PARTITIONS)
