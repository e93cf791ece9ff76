"""`lag_history`: queries on a full file, and the cost of sampling."""

import contextlib
import gzip
import json
import os
import pathlib
import sqlite3
import statistics
import struct
import subprocess
import time
from collections.abc import Iterator

import ask
import growth
import produce
from operator_goals import timed
from options import PAIRS, ROOT, SCALE
from results import Row, expect, progress, short, spread
from verdicts import at_most

DAY_MS, CHART_MS, CORE_PERCENT = 200, 1000, 1  # the goals
UNUSED, LIVE, UNUSED_PARTITIONS, SPREAD_RECORDS = 20_000, 20, 12, 1000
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
                "0",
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
                at_most(statistics.median(ours), DAY_MS, f"{title}: ms")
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
                at_most(percent, CORE_PERCENT, "% of a core")
                if offsets <= 10_000
                else [],
            )


def mib(broker: growth.Broker) -> float:
    return (pathlib.Path(broker.dir) / "history.db").stat().st_size / 2**20


def stored_bytes(broker: growth.Broker) -> int:
    uri = f"file:{broker.dir}/history.db?mode=ro"
    with contextlib.closing(sqlite3.connect(uri, uri=True)) as db:
        [(total,)] = db.execute("select sum(length(change)) from changes")
    return int(total)


def run_unused_week() -> Iterator[Row]:
    """A week of groups that commit, beside unused groups of their topic."""
    unused = int(UNUSED * min(SCALE, 1))
    with growth.starter() as start:
        broker = start()
        broker.stop()
        progress("a week of samples")
        file = pathlib.Path(broker.dir) / "history.db"
        sizes = map(str, (LIVE, UNUSED_PARTITIONS, unused))
        subprocess.run(
            [ROOT / "build/bench/lag_history", file, *sizes], check=True
        )
        broker.restart()
        week = (
            "select count(*) as n from lag_history where group_id = "
            "'pod-00000000000000000000000000000007' and partition = 0 and "
            "at between ago('166h') and ago('1h')"
        )
        found = json.loads(timed(broker, "sql", "--json", week)[1][0])["n"]
        expect(found, 165 * 60 - 55, "samples of an unused group")
        queries = {
            "the chart of all groups": QUERIES["the chart of all groups"],
            "the chart of one group": "select live_lag_chart(604800000, "
            "null, 'g0007')",
            "a week of an unused group": week,
            "one sample of all groups": "select sum(lag) from lag_history "
            "where at = sample_at(ago('1d'))",
        }
        for title, query in queries.items():
            turns = [
                1000 * timed(broker, "sql", query)[0] for _ in range(3 * PAIRS)
            ]
            yield Row(
                {
                    "query": title,
                    "file, MiB": short(mib(broker)),
                    "ms": spread(turns),
                },
                turns,
                at_most(statistics.median(turns), CHART_MS, f"{title}: ms")
                if "chart" in title
                else [],
            )


def spread_batch(first_ms: int) -> bytes:
    """1 MB of records that are 10 ms apart, with gzip."""
    body = b""
    for i in range(SPREAD_RECORDS):
        value = os.urandom(250).hex().encode() * 2
        record = b"\0" + produce.varint(10 * i) + produce.varint(i) + b"\1"
        record += produce.varint(len(value)) + value + b"\0"
        body += produce.varint(len(record)) + record
    count = SPREAD_RECORDS
    times = (first_ms, first_ms + 10 * (count - 1))
    tail = struct.pack(">hiqqqhii", 1, count - 1, *times, -1, -1, -1, count)
    tail += gzip.compress(body)
    crc = produce.crc32c(tail)
    return struct.pack(">qiibI", 0, len(tail) + 9, 0, 2, crc) + tail


def sample_resting(
    broker: growth.Broker, groups: int, batch: bytes, batches: int, records: int
) -> dict[str, str]:
    """Each group rests at an offset of its own, while records arrive."""
    partitions = range(UNUSED_PARTITIONS)
    ask.create_topic(broker.port, "t", {}, UNUSED_PARTITIONS)
    producer = produce.Producer(broker.port)

    def append(one: bytes) -> None:
        producer.send("t", one, partitions)
        producer.receive()

    def newest() -> str:
        return timed(
            broker,
            "sql",
            "--csv",
            "select count(behind_ms) from lag_history "
            "where at = sample_at(now())",
        )[1][1]

    for _ in range(batches):
        append(batch)
    for i in range(groups):
        offset = i * 7919 % (batches * records)
        group = f"pod-{os.urandom(16).hex()}"
        ask.commit_to_all(broker.port, group, "t", UNUSED_PARTITIONS, offset)
    time.sleep(3 * EVERY_S + (EVERY_S / 2 - time.time()) % EVERY_S)
    cpu, size = cpu_s(broker.pid), stored_bytes(broker)
    for _ in range(SAMPLES):
        append(produce.batch(b"x"))
        time.sleep(1)
        time.sleep((EVERY_S / 2 - time.time()) % EVERY_S)
    cpu, size = cpu_s(broker.pid) - cpu, stored_bytes(broker) - size
    expect(int(newest()), groups * UNUSED_PARTITIONS, "times of a sample")
    seconds = timed(broker, "sql", "select count(behind_ms) from lag")[0]
    return {
        "offsets": f"{groups * UNUSED_PARTITIONS:,}",
        "CPU ms a sample": short(1000 * cpu / SAMPLES),
        "bytes a sample": short(size / SAMPLES),
        "`count(behind_ms)` of `lag`, ms": short(1000 * seconds),
    }


def run_unused_sampling() -> Iterator[Row]:
    spread_out = spread_batch(int(1000 * time.time()) - 3_600_000)
    for title, groups, *log in (
        ("one record each", UNUSED, produce.batch(b"x"), 1000, 1),
        ("1 MB with gzip", 834, spread_out, 10, SPREAD_RECORDS),
    ):
        with growth.starter() as start:
            progress(title)
            broker = start(f"history.every={EVERY_S}s")
            cells = sample_resting(broker, int(groups * SCALE), *log)
            yield Row({"batches": title, **cells}, cells, [])
