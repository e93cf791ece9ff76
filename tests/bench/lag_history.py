"""`lag_history`: queries on a full file, and the cost of sampling."""

import json
import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Iterator

import ask
import growth
import produce
from operator_goals import timed
from options import PAIRS, ROOT, SCALE
from results import Row, above, expect, progress, short, spread

DAY_MS, CORE_PERCENT = 200, 1  # the goals
GROUPS, PARTITIONS = 100, 16  # enough to fill the file within a week
SAMPLED_PARTITIONS, EVERY_S, SAMPLES = 100, 10, 4
DAY = (
    "select at, partition, lag from lag_history where group_id = 'g0007' "
    "and at > ago('1d') and at < ago('5m')"
)
QUERIES = {
    "a day of one group": DAY,
    "its sum for each sample": f"select at, sum(lag) from ({DAY}) group by at",
    "the chart of all groups": "select live_lag_chart(604800000, null, null)",
}


def run_queries() -> Iterator[Row]:
    with growth.starter() as start:
        broker = start()
        broker.stop()
        file = pathlib.Path(broker.dir) / "history.db"
        progress("a week of samples")
        subprocess.run(
            [
                ROOT / "build/bench/lag_history",
                file,
                str(max(8, int(GROUPS * min(SCALE, 1)))),
                str(PARTITIONS),
            ],
            check=True,
        )
        broker.restart()
        expect(
            len(timed(broker, "sql", "--csv", DAY)[1]),
            1 + 1435 * PARTITIONS,
            "rows",
        )
        for title, query in QUERIES.items():
            turns = [
                [
                    1000
                    * timed(broker, "sql", "--csv", "--timeout", "1m", text)[0]
                    for text in (query, "select 1")
                ]
                for _ in range(3 * PAIRS)
            ]
            ours = [ms for ms, _ in turns]
            yield Row(
                {
                    "query": title,
                    "file, MiB": short(file.stat().st_size / 2**20),
                    "ms": spread(ours),
                    "ratio to `select 1`": spread([a / b for a, b in turns]),
                },
                turns,
                above(statistics.median(ours), DAY_MS, f"{title}: ms")
                if DAY in query
                else [],
            )


def cpu_s(pid: int) -> float:
    """Of the broker, and of its children that have ended."""
    fields = (
        pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    )
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def cpu_of_samples(broker: growth.Broker, groups: int) -> float:
    """Each group is behind at an offset of its own, and each lag changes."""
    ask.create_topic(broker.port, "t", {}, SAMPLED_PARTITIONS)
    producer = produce.Producer(broker.port)

    def append() -> None:
        producer.send("t", produce.batch(b"x"), range(SAMPLED_PARTITIONS))
        producer.receive()

    for i in range(groups):
        append()
        ask.commit_to_all(broker.port, f"g{i}", "t", SAMPLED_PARTITIONS, i)
    time.sleep(EVERY_S + (0.5 - time.time()) % EVERY_S)
    before = cpu_s(broker.pid)
    for _ in range(SAMPLES):
        append()
        time.sleep((0.5 - time.time()) % EVERY_S)
    return (cpu_s(broker.pid) - before) / SAMPLES


def run_sampling() -> Iterator[Row]:
    for groups in (int(100 * SCALE), int(1000 * SCALE)):
        with growth.starter() as start:
            progress(f"{groups} groups")
            plain = cpu_of_samples(start("history.keep=0"), groups)
            broker = start(f"history.every={EVERY_S}s")
            spent = cpu_of_samples(broker, groups) - plain
            count = timed(
                broker,
                "sql",
                "--json",
                "select count(*) as n from lag_history "
                "where at = (select max(at) from lag_history)",
            )[1]
            offsets = groups * SAMPLED_PARTITIONS
            expect(json.loads(count[0])["n"], offsets, "rows of a sample")
            percent = 100 * spent / 60
            yield Row(
                {
                    "offsets": f"{offsets:,}",
                    "CPU ms a sample": short(1000 * spent),
                    "% of a core, at one a minute": short(percent),
                },
                spent,
                above(percent, CORE_PERCENT, "% of a core")
                if offsets <= 10_000
                else [],
            )
