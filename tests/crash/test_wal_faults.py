"""Calls to the write-ahead files go wrong, or space and descriptors run out."""
import contextlib
import copy
import os
import random
import time

import pytest
from load import together
from node import Closed, Node
from short_run import EVERY
from wide import (Wide, cut_with_records_only_in_wal, serve_metrics, wal_count,
                  wal_ends, wal_files)

MIB = 1 << 20
# The first calls create, grow and write a file; the later ones repeat.
CALLS = 12


def live_on(node, wide, at, *lefts):
    """As ShortRun.live_on()."""
    cut = node.power_cut()
    for how in ("as it is", *lefts):
        if how in lefts:
            node.restore(cut.left(how, random.Random(at)))
        wide.check(node.start())
        copy.deepcopy(wide).finish(node)
        node.kill()


def each_run(how, calls, times=1):
    """Brokers whose n-th call to a write-ahead file has gone wrong."""
    for at in range(5 if EVERY > 1 else 1, CALLS + 1, EVERY):
        with Node(**{"limits.loops": 1 + at % 2}) as node:
            log = node.folder / "calls"
            node.start(journal=True, FAULT_PATHS=".wal", FAULT_HOW=how,
                       FAULT_CALLS=calls, FAULT_AT=at, FAULT_TIMES=times,
                       FAULT_LOG=log)
            with node.connect() as connection:
                wide = Wide.create(connection)

            def has_failed(log=log, at=at):
                return any(line.split(" ")[2:3] == [str(at)]
                           for line in log.read_text().splitlines())

            together((wide.write_until, node, has_failed))
            assert has_failed(), node.told()
            yield node, wide, at


@pytest.mark.parametrize("how, calls", (
    pytest.param("kill", "write,sync", marks=pytest.mark.slow),
    ("torn", "write")))
def test_killed_at_each(how, calls):
    for node, wide, at in each_run(how, calls):
        assert node.ended() == -9
        live_on(node, wide, at, "nothing", "some")


@pytest.mark.parametrize("calls", (
    pytest.param("write", marks=pytest.mark.slow), "sync"))
def test_each_that_fails_ends_the_process(calls):
    for node, wide, at in each_run("eio", calls):
        assert node.ended() > 0
        assert ".wal" in node.told()
        live_on(node, wide, at, "nothing")


def test_without_space_for_a_write_partitions_sync_their_segments():
    for node, wide, at in each_run("enospc", "write", times=1 << 30):
        wide.finish(node)
        live_on(node, wide, at, "nothing")


@pytest.mark.slow
def test_a_sync_without_space_loses_nothing():
    """The broker may go on or end."""
    for node, wide, at in each_run("enospc", "sync", times=3):
        with contextlib.suppress(Closed, OSError):
            wide.run(node, 2)
        live_on(node, wide, at, "nothing")


@pytest.mark.slow
@pytest.mark.parametrize("how", ("kill", "eio", "enospc"))
def test_each_call_of_a_stop_goes_wrong(how):
    for at in range(1, 200, 19):
        with Node() as node:
            arm = node.folder / "arm"
            node.start(journal=True, FAULT_PATHS="/data/log", FAULT_HOW=how,
                       FAULT_AT=at, FAULT_ARM=arm)
            with node.connect() as connection:
                wide = Wide.create(connection)
            wide.fill_wal(node)
            arm.touch()
            node.process.terminate()
            assert node.ended(60) in (0, 1, -9), node.told()
            live_on(node, wide, at, "nothing")


@pytest.mark.slow
def test_a_volume_fills_and_gets_room_again(node):
    size = 400 * MIB
    volume = {"FULL_FOLDER": node.folder, "FULL_BYTES": size}
    with serve_metrics(node).start(**volume).connect() as connection:
        wide = Wide.create(connection, size=2000)
    wide.fill_wal(node)
    filler = node.folder / "filler"
    used = sum(path.stat().st_blocks * 512 for path in node.folder.rglob("*"))
    with open(filler, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, size - used)
    wide.write_until(node, lambda: wide.acked != wide.sent)
    wide.check(node)
    node.kill()
    wide.check(node.start(**volume))
    assert not wal_files(node)
    filler.unlink()
    wide.finish(node)
    wide.write_until(node, lambda: wal_count(node) > 0)


@pytest.mark.slow
def test_a_start_without_space_for_the_replay_keeps_the_files(node):
    wide = cut_with_records_only_in_wal(node)
    files = wal_files(node)
    node.spawn(FAULT_PATHS=".log", FAULT_CALLS="write", FAULT_HOW="enospc",
               FAULT_AT=1, FAULT_TIMES=1 << 30)
    assert node.ended(60) > 0
    assert "keep its files" in node.told()
    assert wal_files(node) == files
    wide.finish(node.start())


def test_with_few_descriptors_only_some_partitions_use_it(node):
    limit = ("prlimit", "--nofile=256:256")
    node.settings["limits.loops"] = 2
    with node.start(before=limit, journal=True).connect() as connection:
        wide = Wide.create(connection, partitions=100)
    wide.write_until(node, lambda: wal_ends(node))
    wide.finish(node)
    assert "Too many open files" not in node.told()
    node.restore(node.power_cut().left("nothing"))
    assert len(wal_ends(node)) < len(wide.partitions)
    wide.check(node.start(before=limit))


def test_appends_behind_a_deleted_segment_go_to_a_new_one(node):
    with node.start().connect() as connection:
        wide = Wide.create(connection)
    wide.fill_wal(node)
    end = wide.acked[0]
    (node.data / f"log/wide-0/{0:020}.log").unlink()
    time.sleep(0.01)
    wide.run(node, 1)
    assert wide.acked[0] > end
    assert (node.data / f"log/wide-0/{end:020}.log").stat().st_size > 0
