"""Hundreds of partitions share syncs of the whole volume."""
import copy
import os
import pathlib
import random
import re
import shutil
import tempfile

import pytest
from ask import offsets
from backups import run as tidemark
from syncs import VOLUME, cuts_in, stored_point
from waiting import until
from wide import Wide, wal_files, wal_logs

COUNT = 300
ALL = range(COUNT)
CUTS = int(os.environ.get("ROUNDS", "6"))
LARGE = 9000  # two such batches are too many for a start to read
# Slow syncs of single files let the jobs queue up on any disk.
SLOW = {"FAULT_CALLS": "sync", "FAULT_HOW": "slow", "FAULT_MS": 100,
        "FAULT_PATHS": "/data/log/wide-", "FAULT_AT": 1, "FAULT_TIMES": 10**9}


@pytest.fixture
def node(node):
    node.settings["limits.loops"] = 1
    return node


def create(node, size=40):
    with node.connect(timeout=60) as connection:
        return Wide.create(connection, partitions=COUNT, size=size)


def write(node, wide, number):
    """Sends that batch to each partition, perhaps as a retry."""
    with node.connect(timeout=120) as connection:
        numbers = [number] * COUNT
        wide.receive(connection, wide.send(connection, numbers), numbers)
    assert wide.acked == [number + 1] * COUNT


def check(node, wide, count):
    """The batches are there, and a retry of the last one is recognised."""
    with node.connect(timeout=60) as connection:
        assert offsets(connection, "wide", partitions=ALL) == [count] * COUNT
    write(node, wide, count - 1)
    wide.check(node)
    assert "damage" not in node.log.read_text()


def syncs(calls, path):
    """Counts the syncs whose path contains this one."""
    return len(re.findall(rf"sync\w* .*{re.escape(path)}", calls.read_text()))


def assert_shared(calls):
    """Without barriers, each partition costs two syncs or more."""
    assert syncs(calls, VOLUME) >= 1
    assert syncs(calls, "/data/log/") < COUNT
    os.truncate(calls, 0)


@pytest.mark.parametrize("size, loops", [
    (40, 1), (40, 8), pytest.param(LARGE, 1, marks=pytest.mark.slow)])
def test_first_writes_and_a_stop_cost_few_syncs(node, size, loops):
    node.settings["limits.loops"] = loops
    calls = node.folder / "calls"
    wide = create(node.start(FAULT_LOG=calls, **SLOW), size)
    write(node, wide, 0)
    assert_shared(calls)
    write(node, wide, 1)
    os.truncate(calls, 0)
    node.stop()
    assert "tidemark stopped; the data is in" in node.told()
    assert_shared(calls)
    if size == LARGE:
        assert len(list(node.data.glob("log/wide-*/*.producers"))) == COUNT
    node.start(FAULT_LOG=calls)
    check(node, wide, 2)
    node.stop()
    assert "/data/log/wide-" not in calls.read_text()  # nothing is written


@pytest.mark.slow
@pytest.mark.parametrize("loops", [1, 8])
def test_a_checkpoint_costs_few_syncs(node, loops):
    node.settings["limits.loops"] = loops
    calls = node.folder / "calls"
    wide = create(node.start(FAULT_LOG=calls, **SLOW))
    wide.write_until(node, lambda: wide.logs() <= wal_logs(node))
    os.truncate(calls, 0)
    until(lambda: not wal_files(node), 60, pause=0.1)
    assert_shared(calls)
    assert wide.acked == [stored_point(node.data / f"log/wide-{p}")
                          for p in ALL]


@pytest.mark.timeout(900)
@pytest.mark.slow
@pytest.mark.parametrize("size", [40, LARGE])
def test_the_power_goes_after_first_writes_and_during_a_stop(node, size):
    wide = create(node.start(journal=True, **SLOW), size)
    write(node, wide, 0)
    first = node.journal.read_bytes()
    write(node, wide, 1)
    begin = node.journal.stat().st_size
    node.stop()
    journals = [(first, 1, "nothing")] + [
        (data, 2, "some") for data in cuts_in(node.journal, begin, CUTS)]
    for seed, (data, count, how) in enumerate(journals):
        disk = copy.deepcopy(node.before)
        node.journal.write_bytes(data)
        disk.play(node.journal)
        node.restore(disk.left(how, random.Random(seed)))
        check(node.start(), wide, count)
        node.kill()


@pytest.mark.slow
@pytest.mark.parametrize("at", [1, 2])
def test_after_a_failed_barrier_partitions_sync_their_own_files(node, at):
    """The error may be that of another program's file."""
    calls = node.folder / "calls"
    node.settings["limits.disk_threads"] = 1
    node.start(journal=True, FAULT_LOG=calls, FAULT_CALLS="sync",
               FAULT_HOW="eio", FAULT_PATHS=VOLUME, FAULT_AT=at)
    wide = create(node)
    for number in range(200):
        write(node, wide, number)
        if "sync their own files from now on" in node.log.read_text():
            break
    assert syncs(calls, VOLUME) == at
    node.restore(node.power_cut().left("nothing"))
    check(node.start(), wide, wide.acked[0])


@pytest.mark.slow
def test_during_a_slow_barrier_partitions_sync_their_own_files(node):
    """Other programs may have gigabytes of unsynced data on the volume."""
    node.settings["limits.disk_threads"] = 1
    node.start(journal=True, FAULT_CALLS="sync", FAULT_HOW="slow",
               FAULT_MS=600_000, FAULT_PATHS=VOLUME, FAULT_AT=1)
    wide = create(node)
    while "sync their own files until it ends" not in node.log.read_text():
        assert wide.acked[0] < 200
        write(node, wide, wide.acked[0])
    node.restore(node.power_cut().left("nothing"))
    check(node.start(), wide, wide.acked[0])


@pytest.mark.slow
def test_a_state_that_was_left_out_is_not_reported_as_missing(node):
    wide = create(node.start(**SLOW))
    write(node, wide, 0)
    until(lambda: all(stored_point(node.data / f"log/wide-{p}") == 1
                      for p in ALL), 60, pause=0.1)
    for _ in range(2):
        tidemark("cluster", "verify", "--data", node.data)
        node.stop()
        assert "rebuilt" not in node.log.read_text()
        node.start()


def test_a_folder_on_another_volume_gets_its_own_syncs(node):
    calls = node.folder / "calls"
    wide = create(node.start())
    node.stop()
    folder = node.data / f"log/wide-{COUNT - 1}"
    place = next(path for path in ("/dev/shm", "/var/tmp", "/tmp")
                 if os.stat(path).st_dev != folder.stat().st_dev)
    with tempfile.TemporaryDirectory(dir=place) as other:
        moved = pathlib.Path(other, folder.name)
        shutil.move(folder, moved)
        folder.symlink_to(moved)
        node.start(FAULT_LOG=calls, **SLOW)
        write(node, wide, 0)
        assert syncs(calls, f"{moved}/{0:020}.log") == 1
        assert_shared(calls)
        node.kill()
