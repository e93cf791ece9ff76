"""What `keep_order` costs on three brokers, during and between changes.

The reference is a topic that differs only in that key."""
import contextlib
import json
import pathlib
import random
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

import brokers
import layout
from cases import confluent, python_clients
from options import PAIRS, ROOT, SCALE, SHRINK
from partitions import bursts, open_topic
from results import Row, expect, progress, short, spread
from trios import TidemarkTrio
from verdicts import at_most

PARTITIONS, ADDED, RECORDS = 100 // SHRINK, 2, 200_000
COMMIT_S = 5  # the client's default interval
GOAL_PRODUCE_MS, GOAL_CONSUME_MS = 300, 1000 * (COMMIT_S + 1)
GOAL_NEW_PARTITIONS_S = 30
GOAL_RATIO = 1.05  # two equal topics differ by as much
TOPICS = {"ordered": "true", "free": "false"}  # their keep_order
CHANGES = "none", "another rule", "growth"
Figures = dict[str, float]


class Brokers(TidemarkTrio):
    def __init__(self) -> None:
        super().__init__()
        self.config = pathlib.Path(self.dir, "topics.lua")
        self.widths = dict.fromkeys(TOPICS, PARTITIONS)
        self.rules = dict.fromkeys(TOPICS, "murmur2")

    def declare(self) -> None:
        self.config.write_text(
            f'plugins = {{ path = "{ROOT}/plugins" }}\ntopics = {{}}\n' +
            "".join(f"topics.{topic} = {{ partitions = {self.widths[topic]}, "
                    f'partitioner = "{self.rules[topic]}", '
                    f"keep_order = {key} }}\n"
                    for topic, key in TOPICS.items()))

    def change(self, topic: str, kind: str) -> None:
        if kind == "growth":
            self.widths[topic] += ADDED
        else:
            self.rules[topic] = ("crc32" if self.rules[topic] == "murmur2"
                                 else "murmur2")
        self.declare()
        done = subprocess.run(
            [brokers.TIDEMARK, "apply", "--yes", "--config", self.config,
             "--data", f"{self.dir}/1"],
            capture_output=True, text=True, timeout=300, check=False)
        if done.returncode:
            raise RuntimeError(f"{kind}: {(done.stdout + done.stderr)[-300:]}")


@contextlib.contextmanager
def serving() -> Iterator[Brokers]:
    with contextlib.closing(Brokers()) as trio:
        trio.declare()
        trio.prepare("--config", str(trio.config))
        trio.start()
        trio.wait_serving()
        for trio.topic in TOPICS:
            open_topic(trio)
        yield trio


@contextlib.contextmanager
def loading(trio: Brokers, topic: str) -> Iterator[Callable[[], Figures]]:
    """Gives a function that returns the figures since its last call."""
    def take_figures() -> Figures:
        print(file=load.stdin, flush=True)
        if not (line := load.stdout.readline()):
            raise RuntimeError("the clients have failed, see above")
        return json.loads(line)

    with subprocess.Popen(
            ["taskset", "-c", brokers.CLIENT_CPU,
             python_clients() / "bin/python",
             pathlib.Path(__file__).with_name("keep_order_load.py"), trio.boot,
             topic], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE) as load:
        try:
            yield take_figures
        finally:
            load.kill()


def measure_change(trio: Brokers, topic: str, kind: str,
                   take_figures: Callable[[], Figures]) -> Figures:
    # The change must come at any point between two commits.
    time.sleep(random.uniform(0, COMMIT_S))
    take_figures()
    began = time.monotonic()
    if kind == "none":
        time.sleep(COMMIT_S)
    else:
        trio.change(topic, kind)
    apply_s = time.monotonic() - began
    time.sleep(2)  # new partitions get records meanwhile
    figures = take_figures()
    expect(figures["partitions"], trio.widths[topic], "partitions read")
    return {**figures, "apply_s": apply_s,
            "new_s": figures["all_read_at"] - began}


def change_row(topic: str, kind: str, turns: list[dict[str, Figures]]) -> Row:
    def runs(figure: str) -> list[float]:
        return [turn[kind][figure] for turn in turns]

    row = Row({"`keep_order`": TOPICS[topic], "change": kind,
               "`apply`, s": spread(runs("apply_s")) * (kind != "none")},
              [turn[kind] for turn in turns])
    for figure, client, most in (("produce_ms", "producer", GOAL_PRODUCE_MS),
                                 ("consume_ms", "consumer", GOAL_CONSUME_MS)):
        added = [turn[kind][figure] - turn["none"][figure] for turn in turns]
        row.cells[f"longest wait of the {client}, ms"] = spread(runs(figure))
        row.cells[f"{client}: beyond no change, ms"] = (
            spread(added) * (kind != "none"))
        if topic == "ordered" and kind != "none":
            row.verdicts += at_most(max(added), most,
                                    f"{kind}: {client}'s delay, ms")
    row.cells["until new partitions are read, s"] = (
        spread(runs("new_s")) * (kind == "growth"))
    if kind == "growth":
        row.verdicts += at_most(max(runs("new_s")), GOAL_NEW_PARTITIONS_S,
                                "seconds until new partitions are read")
    return row


def run_changes() -> Iterator[Row]:
    with serving() as trio:
        for topic in TOPICS:
            turns = []
            with loading(trio, topic) as take_figures:
                time.sleep(2 * COMMIT_S)  # the group joins and commits
                for i in range(PAIRS):
                    progress(f"{topic}, turn {i + 1} of {PAIRS}")
                    turns.append({
                        kind: measure_change(trio, topic, kind, take_figures)
                        for kind in CHANGES})
            for kind in CHANGES:
                yield change_row(topic, kind, turns)


def measure_cost(trio: Brokers, topic: str) -> Figures:
    trio.topic = topic
    written = bursts(trio, int(RECORDS * SCALE))
    read = confluent(trio, "backlog", layout.record_count(trio.port, topic))
    return {"ns of wall time for a written record": 1e9 / written["rate"],
            "CPU ns for a written record": written["cpu_ns"],
            "CPU ns for a read record": read["cpu_ns"]}


def run_cost() -> Iterator[Row]:
    """Both topics have had a change, so one of them has an old barrier."""
    turns = []
    with serving() as trio:
        for trio.topic in TOPICS:
            for _ in range(2):
                trio.change(trio.topic, "another rule")
            bursts(trio, PARTITIONS * 10)  # opens the journals too
        for i in range(PAIRS):
            progress(f"turn {i + 1} of {PAIRS}")
            turns.append({topic: measure_cost(trio, topic)
                          for topic in sorted(TOPICS, reverse=i % 2 == 1)})
    for figure in turns[0]["ordered"]:
        ours, free = ([turn[topic][figure] for turn in turns]
                      for topic in TOPICS)
        ratios = [a / b for a, b in zip(ours, free, strict=True)]
        yield Row({"figure": figure,
                   "with `keep_order`": short(statistics.median(ours)),
                   "without": short(statistics.median(free)),
                   "ratio": spread(ratios)},
                  {"ordered": ours, "free": free},
                  at_most(statistics.median(ratios), GOAL_RATIO,
                          f"{figure}, x no keep_order"))
