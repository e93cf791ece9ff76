"""A partition's files are unavailable when the write-ahead log is replayed."""
import json
import os
import re
import shutil

import pytest
from ask import fetch, offsets, read_all
from backups import run as tidemark
from calls import delete
from gaps import ACCIDENTS, SEGMENT, follow_remedies
from power import Disk, difference
from waiting import until
from wide import Wide, wal_ends, wal_files, wal_records

REMEDY = "gone for good"


def cut(node):
    """Gives the producer, and a folder that lacks acknowledged records."""
    with node.start().connect() as connection:
        wide = Wide.create(connection)
    folder = node.data / "log/wide-0"
    while True:
        node.kill()
        wide.fill_wal(node.start(journal=True))
        wide.run(node, 2)
        node.restore(node.power_cut().left("nothing"))
        last = wide.value(0, wide.acked[0] - 1)
        if last not in (folder / SEGMENT).read_bytes():
            return wide, folder
        node.start()


def refuse_start(node, **how):
    """Gives the log of this start."""
    before = node.log.stat().st_size
    node.spawn(**how)
    assert not node.serves() and node.ended() == 1
    return node.log.read_bytes()[before:].decode()


@pytest.mark.parametrize("accident", ACCIDENTS)
def test_nothing_is_lost_if_the_files_come_back(node, accident):
    wide, folder = cut(node)
    away = node.folder / "away"
    folder.rename(away)
    cause = accident(folder, away)
    files = {path: path.read_bytes() for path in wal_files(node)}
    told = refuse_start(node)
    assert files == {path: path.read_bytes() for path in wal_files(node)}
    assert re.search(f'"{folder}", but .*{cause}', told), told
    checked = tidemark("log", "check", node.data, status=1).stdout
    assert "problem: wide-0" in checked
    if "older copy" not in cause:
        assert cause in checked and REMEDY in checked
        for how in ("--dry-run", "--yes"):
            assert cause in tidemark("cluster", "recover", "--data", node.data,
                                     how, status=1).stderr
    if folder.is_symlink():  # the volume is mounted
        folder.unlink()
        folder.symlink_to(away)
    else:
        shutil.rmtree(folder, ignore_errors=True)
        away.rename(folder)
    wide.finish(node.start())
    assert not list(node.data.glob("log/*.cut"))


def test_a_refused_start_leaves_an_empty_mount_point_empty(node):
    _, folder = cut(node)
    shutil.rmtree(folder)
    folder.mkdir()
    before = Disk(folder).left("all")
    refuse_start(node)
    assert difference(before, Disk(folder).left("all")) is None


@pytest.mark.parametrize("accident", ACCIDENTS)
def test_the_remedy_for_lost_files_keeps_the_last_records(node, accident):
    wide, folder = cut(node)
    first = min(record.end for path in wal_files(node)
                for record in wal_records(path) if record.log == "wide-0")
    folder.rename(node.folder / "away")
    accident(folder, node.folder / "away")
    follow_remedies(refuse_start(node))
    with node.start().connect() as connection:
        assert offsets(connection, "wide") == [wide.acked[0]]
        assert fetch(connection, "wide", 0)["ErrorCode"] != 0
        until(lambda: "accept-loss wide" in tidemark(
            "cluster", "status", "--data", node.data, status=None).stdout)
        tidemark("cluster", "accept-loss", "wide", "--partition", 0, "--yes",
                 "--data", node.data)
        found = until(lambda: read_all(connection, "wide"),
                      ignore=(AssertionError,))
        assert found[0][0] < first
        assert found == [(n, wide.value(0, n))
                         for n in range(found[0][0], wide.acked[0])]
        for p in wide.partitions[1:]:
            wide.check_partition(p, read_all(connection, "wide", p))


def test_missing_rights_and_a_failing_disk_are_named(node):
    wide, folder = cut(node)
    folder.chmod(0)
    drop = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"]
    told = refuse_start(node, before=drop if os.geteuid() == 0 else ())
    assert "Permission denied" in told and REMEDY in told
    folder.chmod(0o700)
    told = refuse_start(node, FAULT_PATHS="/wide-0/", FAULT_CALLS="write",
                        FAULT_HOW="eio", FAULT_AT=2)
    assert "Input/output error" in told and REMEDY in told
    wide.finish(node.start())


def test_a_missing_topic_id_costs_nothing(node):
    wide, folder = cut(node)
    (folder / "partition.metadata").unlink()
    wide.finish(node.start())


def test_a_recovery_without_metadata_waits_for_the_folder_too(node):
    wide, folder = cut(node)
    for path in node.data.glob("meta.db*"):
        path.unlink()
    shutil.rmtree(node.data / "quorum")
    folder.rename(node.folder / "away")
    recover = ("cluster", "recover", "--data", node.data, "--yes")
    assert REMEDY in tidemark(*recover, status=1).stderr
    row = json.loads(tidemark("log", "check", node.data, "--json",
                              status=1).stdout.splitlines()[-2])
    assert (row["kind"], row["partition"]) == ("problem", "wide-0")
    (node.folder / "away").rename(folder)
    tidemark(*recover)
    wide.check(node.start())


@pytest.mark.parametrize("recovers", (False, True))
def test_a_deleted_topic_blocks_nothing(node, recovers):
    """The crash comes after the deletion, but before the logs are closed."""
    wide, folder = cut(node)
    shutil.copytree(node.data / "log", node.folder / "log")
    with node.start().connect() as connection:
        delete(connection, wide.topic)
    node.kill()
    shutil.rmtree(node.data / "log")
    (node.folder / "log").rename(node.data / "log")
    for p, accident in enumerate(ACCIDENTS):
        path = folder.with_name(f"wide-{p}")
        if not recovers or "unreadable" not in accident.__name__:
            accident(path, path.rename(node.folder / path.name))
    assert "wide-0" in wal_ends(node)
    if recovers:
        tidemark("cluster", "recover", "--data", node.data, "--yes")
    node.start()
    assert not wal_files(node) and list(node.data.glob("log/*.wal.cut"))
