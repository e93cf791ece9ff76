"""A member joins a group of 100 that uses the consumer protocol of KIP-848.

Both brokers have their defaults. The times depend on intervals and not on CPU
time, so Kafka gets no warm-up beyond a first join that does not count."""
import json
import pathlib
import statistics
import subprocess
from collections.abc import Iterator

import brokers
from options import PAIRS, ROOT, SHRINK, WITH_KAFKA
from results import Row, expect, progress, short, spread
from verdicts import at_most

MEMBERS, JOINS = 100 // SHRINK, 2 * PAIRS
PARTITIONS = 2 * (MEMBERS + JOINS + 1)  # each newcomer gets two
FIGURES = {
    "first_ms": "until the newcomer's first record, ms",
    "revoked": "partitions revoked that the newcomer does not get",
    "givers_ms": "longest delay at a member that gives a partition away, ms",
    "delay_ms": "longest delay at all other members, ms",
    "usual_ms": "the same without a join, ms"}
Joins = dict[str, list[float]]  # by figure


def measure(broker: brokers.Tidemark | brokers.Kafka) -> Joins:
    progress(broker.name)
    broker.begin(partitions=PARTITIONS)
    done = subprocess.run(
        ["taskset", "-c", brokers.CLIENT_CPU, ROOT / "build/it/new/bin/python",
         pathlib.Path(__file__).with_name("group_join_load.py"), broker.boot,
         broker.topic, *map(str, (PARTITIONS, MEMBERS, JOINS + 1))],
        capture_output=True, text=True, timeout=900, check=False)
    if done.returncode:
        raise RuntimeError(f"{broker.name}: {done.stderr.strip()[-300:]}")
    joins = [json.loads(line) for line in done.stdout.splitlines()[1:]]
    expect(len(joins), JOINS, "joins")
    return {figure: [join[figure] for join in joins] for figure in FIGURES}


def run() -> Iterator[Row]:
    subprocess.run([ROOT / "tests/it/setup", "new"], check=True)
    tidemark, kafka, theirs = brokers.Tidemark(sync=True), brokers.Kafka(), {}
    try:
        ours = measure(tidemark)
        tidemark.end()
        if WITH_KAFKA:
            kafka.start()
            theirs = measure(kafka)
    finally:
        tidemark.end()
        kafka.close()
    ratio = theirs and (statistics.median(ours["first_ms"]) /
                        statistics.median(theirs["first_ms"]))
    judged = {"revoked": at_most(max(ours["revoked"]), 0, "revoked partitions")}
    if ratio:
        judged["first_ms"] = at_most(ratio, 1 / 3, "first record, x Kafka")
    for figure, title in FIGURES.items():
        yield Row({"figure": title, "Tidemark": spread(ours[figure]),
                   "Kafka": spread(theirs[figure]) if theirs else "",
                   "ratio to Kafka":
                       short(ratio) if ratio and figure == "first_ms" else ""},
                  {"tidemark": ours[figure], "kafka": theirs.get(figure)},
                  judged.get(figure, []))
