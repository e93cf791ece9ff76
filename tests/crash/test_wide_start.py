"""A start after a crash and a stop do not wait for each partition's syncs."""
import copy
import os
import pathlib
import random
import re

import pytest
import slow
from syncs import VOLUME, cuts_in, stored_point
from waiting import until
from wide import Wide, wal_files, wal_records

SERIES_MAX = 50
PARTITION = r"/data/log/\w+-\d"
MEMINFO = pathlib.Path("/proc/meminfo")
SLOW = pytest.mark.slow
BUSY_MS = 60
AS_CRASH = "the last stop counts as a crash"
NO_VOLUME = {"FAULT_CALLS": "sync", "FAULT_HOW": "eio", "FAULT_PATHS": VOLUME,
             "FAULT_AT": 1}


def write(node, count):
    """The first topic is in the write-ahead files; the second is not synced."""
    with node.connect(timeout=240) as connection:
        logged = Wide.create(connection, partitions=count)
        unsynced = Wide.create(connection, "async", count,
                               **{"tidemark.flush": "async"})
    unsynced.run(node, 1)
    logged.fill_wal(node)
    return logged, unsynced


def tear(node, topic):
    for path in node.data.glob(f"log/{topic}-*/*.log"):
        with path.open("ab") as file:
            file.write(b"half a batch")


@pytest.mark.timeout(600)
@pytest.mark.parametrize(("count", "loops"), [
    (30, 1), (150, 8), pytest.param(450, 8, marks=SLOW),
    pytest.param(2000, 16, marks=SLOW)])
def test_a_start_after_a_crash_makes_few_syncs_in_series(node, count, loops):
    node.settings["limits.loops"] = loops
    topics = write(node.start(), count)
    node.kill()
    tear(node, "async")
    disk = slow.SlowDisk(node.folder, sync_ms=2)
    node.start(240, **disk.env)
    syncs = disk.syncs()
    assert not [s for s in slow.on_loops(syncs)
                if re.search(PARTITION, s.path)]
    # Other programs can make a sync of the volume too slow to wait for.
    assert (slow.in_series(syncs) < SERIES_MAX
            or "volume is slow" in node.log.read_text())
    assert len(list(node.data.glob("log/async-*/*.cut"))) == count
    for wide in topics:
        wide.check(node)


def test_the_files_of_16_loops_go_with_few_syncs(node):
    """Each loop of an earlier version has its own two files."""
    logged, _ = write(node.start(), 12)
    node.kill()
    for number in range(1, 33):
        (node.data / f"log/{number:016x}.{number:016x}.wal").touch()
    disk = slow.SlowDisk(node.folder)
    logged.check(node.start(**disk.env))
    assert not wal_files(node)
    assert len([s for s in slow.on_loops(disk.syncs())
                if "/data/log" in s.path]) < 16


@SLOW
@pytest.mark.parametrize("dirty_mib", [0, 600])
def test_a_stop_does_not_sync_much_data_of_other_programs(node, dirty_mib):
    meminfo = node.folder / "meminfo"
    meminfo.write_text(re.sub(r"(Dirty|Writeback): *\d+",
                              rf"\1: {dirty_mib * 512}", MEMINFO.read_text()))
    disk = slow.SlowDisk(node.folder, sync_ms=20)
    node.start(**disk.env, SLOW_MEMINFO=meminfo)
    with node.connect(timeout=120) as connection:
        wide = Wide.create(connection, partitions=300)
    wide.run(node, 1)
    until(lambda: not wal_files(node) and wide.acked == [
        stored_point(node.data / f"log/wide-{p}") for p in wide.partitions]
         and not disk.syncs(slow.now() - 2_000_000), 120, pause=0.1)
    began = slow.now()
    node.stop()
    assert any(s.name == "syncfs" for s in disk.syncs(began)) != bool(dirty_mib)
    assert (node.data / ".clean").exists()
    wide.check(node.start())


@SLOW
def test_the_power_goes_during_a_start_after_a_kill(node):
    logged, unsynced = write(node.start(journal=True), 12)
    node.start(journal=node.power_cut()).kill()
    journals = cuts_in(node.journal, 0, 4)
    for seed, data in enumerate(journals):
        is_whole = data is journals[-1]
        disk = copy.deepcopy(node.before)
        node.journal.write_bytes(data)
        disk.play(node.journal)
        node.restore(disk.left("nothing" if is_whole else "some",
                               random.Random(seed)))
        logged.check(node.start())
        if is_whole:  # a start counts all that it finds as flushed
            unsynced.check(node)
        node.kill()
    assert "damage" not in node.log.read_text()


@pytest.mark.parametrize("at", [1, pytest.param(2, marks=SLOW), 3])
def test_a_start_syncs_each_file_if_the_volume_fails(node, at):
    topics = write(node.start(journal=True), 12)
    node.start(journal=node.power_cut(), **NO_VOLUME | {"FAULT_AT": at})
    assert "volume" in node.log.read_text()
    node.restore(node.power_cut().left("nothing"))
    node.start()
    for wide in topics:
        wide.check(node)


def test_a_stop_on_a_busy_disk_is_clean_without_barriers(node):
    node.settings["limits.loops"] = 4
    node.settings["limits.disk_threads"] = 4
    disk = slow.SlowDisk(node.folder)
    node.start(journal=True, **disk.env, **NO_VOLUME)
    with node.connect(timeout=120) as connection:
        wide = Wide.create(connection, partitions=300)
    wide.fill_wal(node)
    disk.set(sync_ms=BUSY_MS)
    node.stop()
    assert "not sealed" in node.told()
    # Older versions read the first number, and take 0 for a crash.
    assert (node.data / ".clean").read_text().startswith("0 ")
    left = node.power_cut().left("nothing")
    node.restore(left)
    assert wal_files(node)
    wide.acked = [n - 1 for n in wide.acked]  # these are sent again
    wide.finish(node.start(120))
    assert "damage" not in node.log.read_text()
    assert AS_CRASH not in node.log.read_text()
    node.kill()
    node.restore(left)
    for path in wal_files(node):  # it looks like a write that never ended
        for record in list(wal_records(path))[1:2]:
            os.truncate(path, record.at)
    assert AS_CRASH in node.start(120).log.read_text()


def test_a_hurried_stop_skips_the_queued_syncs_of_open_logs(node):
    """The logs that close first wait behind the jobs of all other logs."""
    node.settings["limits.disk_threads"] = 1
    disk = slow.SlowDisk(node.folder)
    node.start(**disk.env, **NO_VOLUME)
    with node.connect(timeout=120) as connection:
        wide = Wide.create(connection, partitions=300)
    wide.fill_wal(node)
    disk.set(sync_ms=BUSY_MS)
    began = slow.now()
    until(lambda: len([sync for sync in disk.syncs(began)
                       if re.search(PARTITION, sync.path)]) >= 20, 120,
          pause=0.1)
    node.stop()
    assert "not sealed" in node.told()
    assert (node.data / ".clean").exists()
    # A seal writes the time index, which would only cost time.
    indexes = node.data.glob("log/wide-*/*.timeindex")
    assert sum(path.stat().st_size > 0 for path in indexes) < 150
    wide.acked = [n - 1 for n in wide.acked]  # these are sent again
    wide.finish(node.start(120))
    assert not re.search(f"damage|{AS_CRASH}", node.log.read_text())
