"""What a validator costs: the broker's processor time for each record, beside
that of the same records without a plugin.

kcat sends JSON records of 512 B in batches of 1,000, idempotently. Bad records
become dead letters. kcat gives all records the same headers, so the header's
validator compares one with the key."""
import json
import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterator

import brokers
from cases import CLIENT_S
from options import PAIRS, SCALE
from plugins import CODECS, SIZE, added_us, cost_row
from results import Row, expect, progress
from verdicts import at_most

SHIPPED = pathlib.Path(__file__).resolve().parents[2] / "plugins"
RECORDS = 50_000
BAD_PERCENTS = (0, 1, 100)
TITLES = {"header": "checks a header", "field": "checks a JSON field",
          "schema": "`json-schema`"}
# The goal: json-schema adds at most this multiple of the time that the check of
# one JSON field adds, for good records.
SCHEMA_RATIO = 4.5
SCRIPT = """return { api = 1, on_produce = function(record)
  if %s then return tm.reject("it is bad") end
end }"""
IS_BAD = {"header": 'record.headers.tenant ~= record.key',
          "field": 'math.type(record:json("id")) ~= "integer"'}
CONFIG = """
local function topic(plugin)
  plugin.on_error = "dead_letter"
  return { partitions = 1, serializers = { plugin } }
end
topics = {
  plain = {}, header = topic { "header" }, field = topic { "field" },
  schema = topic { "json-schema", schema = {
    type = "object", required = { "id", "action" }, properties = {
      id = { type = "integer" }, action = { enum = { "view", "buy" } },
      price = { type = "number", minimum = 0 },
      text = { type = "string" } } } },
}
"""


class Broker(brokers.Tidemark):
    """A broker with a topic for each validator."""

    def __init__(self) -> None:
        super().__init__(sync=True)

    def command(self) -> list[str]:
        folder = pathlib.Path(self.dir)
        shutil.copytree(SHIPPED, folder / "plugins", dirs_exist_ok=True)
        for name, condition in IS_BAD.items():
            (folder / f"plugins/{name}.lua").write_text(SCRIPT % condition)
        (folder / "config.lua").write_text(CONFIG)
        return [*super().command(), "--config", str(folder / "config.lua")]

    def make_topic(self) -> None:
        """config.lua declares them."""

    def kcat(self, *args: str, data: bytes = b"") -> bytes:
        return subprocess.run(["kcat", "-b", self.boot, *args], input=data,
                              check=True, stdout=subprocess.PIPE,
                              timeout=CLIENT_S).stdout

    def count(self, topic: str) -> int:
        return int(self.kcat("-Q", "-t", f"{topic}:0:-1").split()[-1])


def make_lines(thousands: int, bad_percent: int) -> bytes:
    luck = random.Random(1)
    words = [luck.randbytes(3).hex() for _ in range(200)]
    lines = []
    for n in range(1000):
        is_bad = n % 100 < bad_percent
        value = json.dumps({"action": "view", "price": n / 4,
                            "id": str(n) if is_bad else n,
                            "text": " ".join(luck.choices(words, k=SIZE))})
        lines.append(f'{"b" if is_bad else "a"}|{value[:SIZE - 2]}"}}\n')
    return "".join(lines).encode() * thousands


def record_us(broker: Broker, topic: str, codec: str, lines: bytes) -> float:
    brokers.touch_memory(2 * len(lines))
    before = brokers.cpu_s(broker.pid)
    broker.kcat("-P", "-t", topic, "-p", "0", "-K", "|", "-H", "tenant=a", "-z",
                codec, "-X", "enable.idempotence=true", "-X", "linger.ms=100",
                "-X", "batch.num.messages=1000", data=lines)
    return (brokers.cpu_s(broker.pid) - before) / lines.count(b"\n") * 1e6


def measure(codec: str, percent: int) -> dict[str, list[tuple[float, float]]]:
    """The turns of each validator: microseconds without and with it."""
    progress(f"{codec}, {percent} % dead letters")
    thousands = max(1, int(RECORDS * SCALE) // 1000)
    lines = make_lines(thousands, percent)
    sent = PAIRS * thousands * 1000
    bad = sent * percent // 100
    turns = {topic: [] for topic in TITLES}
    broker = Broker()
    try:
        broker.begin()
        for _ in range(PAIRS):
            plain = record_us(broker, "plain", codec, lines)
            for topic, some in turns.items():
                some.append((plain, record_us(broker, topic, codec, lines)))
        for topic in TITLES:
            expect((broker.count(topic), broker.count(topic + ".dlq")),
                   (sent - bad, bad), f"records and dead letters of {topic}")
    finally:
        broker.end()
    return turns


def schema_ratio(turns: list[dict[str, list[tuple[float, float]]]]) -> float:
    """The time that json-schema adds, over the time that one field adds."""
    schema, field = (added_us([turn for some in turns for turn in some[topic]])
                     for topic in ("schema", "field"))
    return schema / max(field, 0.01)  # noise can make a short run negative


def run() -> Iterator[Row]:
    turns = {(codec, percent): measure(codec, percent)
             for codec in CODECS for percent in BAD_PERCENTS}
    for topic, title in TITLES.items():
        for percent in BAD_PERCENTS:
            row = cost_row(
                {"validator": title, "dead letters": f"{percent} %"},
                {codec: turns[codec, percent][topic] for codec in CODECS})
            if (topic, percent) == ("schema", 0):
                ratio = schema_ratio([turns[codec, 0] for codec in CODECS])
                progress(f"json-schema adds {ratio:.1f} times a field's time")
                row.verdicts += at_most(ratio, SCHEMA_RATIO,
                                        "json-schema: time, x one JSON field")
            yield row
