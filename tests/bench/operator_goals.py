"""How long an operator waits for `plan`, `apply` and the lag of all groups.

Each figure is the wall time of the whole command, on a broker of its own.
`scan` is the time that a producer needs beside a query, for each second that it
needs alone."""
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

import ask
import brokers
import growth
import produce
from options import LONG_PAIRS, SHRINK
from results import Row, expect, progress, spread
from verdicts import Guard, at_most

TOPICS = 10_000 // SHRINK
GROUPS, PARTITIONS, BATCHES = 1000 // SHRINK, 100, 20
RECORDS = 1_000_000 // SHRINK
LIMIT_S = 300


def timed(broker: growth.Broker, *words: str) -> tuple[float, list[str]]:
    """Runs a command; returns its seconds and the lines that it printed."""
    began = time.monotonic()
    done = subprocess.run([brokers.TIDEMARK, *words, "--data", broker.dir],
                          check=True, text=True, stdout=subprocess.PIPE,
                          timeout=LIMIT_S)
    return time.monotonic() - began, done.stdout.splitlines()


def declare(broker: growth.Broker) -> str:
    """Writes a config with a line for each topic; returns its path."""
    config = pathlib.Path(broker.dir) / "topics.lua"
    config.write_text("topics = {\n" + "".join(
        f"t{i} = {{ config = {{ ['retention.ms'] = '7d' }} }},\n"
        for i in range(TOPICS)) + "}\n")
    return str(config)


def apply(broker: growth.Broker) -> float:
    seconds, lines = timed(broker, "apply", "--yes", "--config",
                           declare(broker))
    expect(lines[-1], f"Applied {TOPICS:,} changes.")
    return seconds


def plan(broker: growth.Broker) -> float:
    apply(broker)
    seconds, lines = timed(broker, "plan", "--config", declare(broker))
    expect(lines[1:], ["Nothing to do."])
    return seconds


def lag(broker: growth.Broker) -> float:
    ask.create_topic(broker.port, "t", {}, PARTITIONS)
    producer = produce.Producer(broker.port)
    for _ in range(BATCHES):
        producer.send("t", produce.batch(b"x"), range(PARTITIONS))
        producer.receive()
    for i in range(GROUPS):
        ask.commit_to_all(broker.port, f"g{i:04}", "t", PARTITIONS, i % BATCHES)
    timed(broker, "sql", "select 1")  # waits until meta.db has the commits
    seconds, lines = timed(broker, "sql", "--csv", "select group_id, sum(lag) "
                           "from lag group by group_id")
    expect(lines[1:], [f"g{i:04},{(BATCHES - i % BATCHES) * PARTITIONS}"
                       for i in range(GROUPS)])
    return seconds


def behind(broker: growth.Broker) -> float:
    lag(broker)
    seconds, lines = timed(broker, "sql", "--csv",
                           "select count(behind_ms) from lag")
    expect(lines[1:], [str(GROUPS * PARTITIONS)])
    return seconds


def status(broker: growth.Broker) -> float:
    lag(broker)
    seconds, lines = timed(
        broker, "sql", "--csv",
        "select count(status), sum(records) from lag_status")
    unread = sum(BATCHES - i % BATCHES for i in range(GROUPS)) * PARTITIONS
    expect(lines[1:], [f"{GROUPS * PARTITIONS},{unread}"])
    return seconds


def count(broker: growth.Broker) -> float:
    """Batches of 16 KiB, as Java's producer fills them by default."""
    ask.create_topic(broker.port, "t", {}, 1)
    subprocess.run(["kcat", "-P", "-b", f"127.0.0.1:{broker.port}", "-t", "t",
                    "-X", "batch.size=16384"], check=True, timeout=LIMIT_S,
                   input=(b"x" * 100 + b"\n") * RECORDS)
    ask.commit_to_all(broker.port, "g", "t", 1, 0)
    seconds, lines = timed(broker, "sql", "--csv",
                           "select records from lag_status")
    expect(lines[1:], [str(RECORDS)])
    return seconds


def write(producer: produce.Producer, data: bytes) -> float:
    """The seconds for 20,000 requests, 50 of them in flight."""
    began = time.monotonic()
    for _ in range(400 // SHRINK):
        for _ in range(50):
            producer.send("t", data)
        for _ in range(50):
            producer.receive()
    return time.monotonic() - began


def scan(broker: growth.Broker) -> float:
    ask.create_topic(broker.port, "t", {}, 1)
    producer, data = produce.Producer(broker.port), produce.batch(b"x" * 1000)
    endless = ("with recursive n(i) as (select 1 union all select i + 1 from n)"
               " select sum(length(value)) from n cross join records "
               "where topic = 't'")
    ratios = []
    for _ in range(5):
        alone = write(producer, data)
        with subprocess.Popen([brokers.TIDEMARK, "sql", endless, "--timeout",
                               "5m", "--data", broker.dir]) as query:
            try:
                ratios.append(write(producer, data) / alone)
                expect(query.poll(), None)
            finally:
                query.kill()
    return statistics.median(ratios)


# name: (title, measurement, the most seconds or the highest ratio)
GOALS = {
    "plan": (f"`plan` over {TOPICS:,} topics", plan, 1),
    "apply": (f"`apply` of {TOPICS:,} new topics", apply, 4),
    "lag": (f"lag of {GROUPS:,} groups with {PARTITIONS} partitions", lag,
            Guard(0.195)),
    "behind": ("the same with `behind_ms`", behind, Guard(0.21 / 0.195)),
    "status": ("the same for `status` and `records`", status, 1),
    "count": (f"`records` of a group that is {RECORDS:,} behind", count, 0.2),
    "scan": ("1 s of producing, beside a scan of `records`", scan, Guard(1.3)),
}


def turns(measure: Callable[[growth.Broker], float]) -> list[float]:
    runs = []
    for i in range(LONG_PAIRS):
        progress(f"turn {i + 1} of {LONG_PAIRS}")
        with growth.starter() as start:
            runs.append(measure(start()))
    return runs


def run(name: str) -> Iterator[Row]:
    title, measure, most = GOALS[name]
    runs = turns(measure)
    figure, what = statistics.median(runs), "seconds"
    if measure is behind:
        figure /= statistics.median(turns(lag))
        what = "seconds, x `lag`"
    yield Row({"work": title, "seconds": spread(runs)}, runs,
              at_most(figure, most, what))
