"""The figures for sizing, on the disk of slow_disk.py: the writes for each MB,
and the ceilings of a cluster for commits and transactions."""
import os
import pathlib
import statistics
import subprocess
from collections.abc import Callable, Iterator

import ask
import partitions
import slow_disk
import transactions
from cases import client, confluent
from options import PAIRS, SCALE, TMP
from results import Row, expect, short
from trios import TidemarkTrio

LOADS = ((1, 4), (16, 16), (256, 32))  # KB of a batch, MB a second
SECONDS = 8  # the smallest load fills one write-ahead file
SECTOR_BYTES = 512
GROUPS, PRODUCERS = 256, 64
Work = Callable[[TidemarkTrio, int], dict[str, float]]


def device_writes() -> tuple[int, int]:
    """Syncs the volume. Returns its writes and their bytes, of all programs."""
    subprocess.run(["sync", "-f", TMP], check=True)
    device = TMP.stat().st_dev
    stat = pathlib.Path(
        f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    expect(stat.exists(), True, f"{TMP} is on a block device")
    fields = stat.read_text().split()
    return int(fields[4]), int(fields[6]) * SECTOR_BYTES


def write_row(broker: slow_disk.Tidemark, kb: int, mb_s: int) -> Row:
    rate = mb_s * 1000 // kb
    count = int(rate * SECONDS * SCALE)
    before = (*device_writes(), broker.disk.sync_count())
    with partitions.storing(broker, count):
        confluent(broker, "steady", count, rate, kb * 1000, 1)
    after = (*device_writes(), broker.disk.sync_count())
    writes, size, syncs = ((new - old) / (count * kb / 1000)
                           for old, new in zip(before, after, strict=True))
    return Row({"batches": f"{kb} KB at {mb_s} MB/s",
                "write operations": short(writes), "syncs": short(syncs),
                "MB written": short(size / 1e6)}, [before, after])


def run_writes() -> Iterator[Row]:
    broker = slow_disk.Tidemark(sync=True)
    try:
        broker.begin(partitions=100)
        partitions.open_topic(broker)
        write_row(broker, 16, 16)  # the write-ahead files grow to their size
        for kb, mb_s in LOADS:
            yield write_row(broker, kb, mb_s)
    finally:
        broker.end()


def commit_offsets(trio: TidemarkTrio, groups: int) -> dict[str, float]:
    count = int(groups * 300 * SCALE)
    return {"commits": count, **client(trio, count, "requests", "commit",
                                       trio.port, trio.topic, count, groups)}


def transact(trio: TidemarkTrio, producers: int) -> dict[str, float]:
    return transactions.commit(trio, False, producers, transactions.SMALL,
                               transactions.SECONDS * SCALE)


def main_thread_s(pid: int) -> float:
    stat = pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat")
    return int(stat.read_text().split()[0]) / 1e9


def ceiling_row(trio: TidemarkTrio, title: str, work: Work, many: int) -> Row:
    controller, term = ask.describe_quorum(trio.port)
    trio.port, pid, turns = trio.ports[controller], trio.running[controller], []
    for _ in range(PAIRS):
        alone = work(trio, 1)["rate"]
        before = main_thread_s(pid)
        figures = work(trio, many)
        turns.append({
            "one client": alone, "many clients": figures["rate"],
            "estimated ceiling":
                figures["commits"] / (main_thread_s(pid) - before)})
    expect(ask.describe_quorum(trio.port), (controller, term), "the controller")
    return Row({"a second": title, **{
        name: short(statistics.median(turn[name] for turn in turns))
        for name in turns[0]}}, turns)


def run_commits() -> Iterator[Row]:
    trio, disk = TidemarkTrio(), slow_disk.new_disk()
    try:
        trio.prepare()
        trio.commands = {node: slow_disk.on_disk(disk, command)
                         for node, command in trio.commands.items()}
        trio.start()
        trio.wait_serving()
        trio.begin(PRODUCERS)
        partitions.open_topic(trio)
        expect(disk.sync_count() > 0, True, "the shim delays the syncs")
        yield ceiling_row(trio, "offset commits", commit_offsets, GROUPS)
        yield ceiling_row(trio, "transactions", transact, PRODUCERS)
    finally:
        trio.close()
