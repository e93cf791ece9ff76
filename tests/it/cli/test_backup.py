"""`tidemark backup` and `restore` with a single broker."""
import contextlib
import os
import shutil
import signal
import stat
from pathlib import Path

import pytest

import calls
import records
from backups import (backup, contents, files, node, read, refused,  # noqa: F401
                     restored, run, spawn, write)
from node import Node
from waiting import until

# ruff: noqa: F811

pytestmark = pytest.mark.ours

KIB = b"x" * 1024
CODEC = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored) return (assert(stored:match "^TAG(.*)")) end }"""
BY_KEY = "return function(key) return tonumber(key) end"


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "backup"


def create(node, topic, partitions=1, **configs):
    with node.connect() as connection:
        calls.create(connection, topic, partitions, **configs)


def cli(node, *args):
    return run(*args, "--server", node.bootstrap).stdout


def assert_is_healthy(node):
    run("log", "check", node.data)
    run("cluster", "verify", "--data", node.data)
    run("cluster", "status", "--data", node.data)


def assert_restores(node, folder):
    with restored(folder) as copy:
        assert contents(copy) == contents(node)
        assert_is_healthy(copy)


def flip(path, position):
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


def test_a_new_backup_names_its_volume(node: Node, folder: Path) -> None:
    volume = next(filter(os.path.ismount, folder.resolve().parents))
    command = "backup", folder, "--data", node.data
    assert f'a new backup, on the volume "{volume}".' in run(*command).stdout
    assert "new backup" not in run(*command).stdout


def test_no_broker_starts_in_a_backup(node, folder):
    create(node, "t")
    write(node, "t", b"a")
    backup(node, folder)
    config = folder.parent / "config.lua"
    config.write_text('listeners = { { bind = "127.0.0.1:0" } }')
    assert "is a backup" in run("serve", "--config", config, "--set",
                                f"node.data_dir={folder}", status=1).stderr
    assert "Restart all consumers and transactional producers" in run(
        "restore", folder, "--data", folder.parent / "restored").stdout
    assert "is a backup" in run("cluster", "recover", "--data", folder, "--yes",
                                status=1).stderr
    assert_restores(node, folder)


def test_records_configs_and_offsets_come_back(node, folder):
    create(node, "t", 3, **{"retention.ms": "123456789"})
    write(node, "t", b"a", b"b", b"c")
    write(node, "t", b"d", partition=1)
    with node.connect() as connection:
        assert calls.commit(connection, "g", "t", 2) == 0
        assert calls.commit(connection, "g", "t", 99, partition=1) == 0
    assert backup(node, folder)["partitions"] == 3
    assert "4 records" in run("log", "dump", folder).stdout
    assert "is whole" in run("restore", folder, "--check").stdout
    for path in (folder, *folder.rglob("*")):
        assert stat.S_IMODE(path.stat().st_mode) == (
            0o700 if path.is_dir() else 0o600), path
    with restored(folder) as copy, copy.connect() as connection:
        assert contents(copy) == contents(node)
        assert calls.committed(connection, "g") == {("t", 0): 2, ("t", 1): 1}
        assert "123456789" in cli(copy, "topic", "describe", "t", "--json")
        write(copy, "t", b"e")
        assert read(copy, "t")[-1] == (3, b"e")
        assert "another cluster" in refused(copy, folder)


def test_a_later_run_copies_only_the_changes_and_follows_them(node, folder):
    for topic in ("kept", "deleted", "again", "trimmed", "emptied"):
        create(node, topic)
        write(node, topic, *[KIB] * 20)
    with node.connect() as connection:
        calls.append(connection, "trimmed", records.batch([b"1", b"2", b"3"]))
    first = backup(node, folder)
    assert first["copied_bytes"] == first["bytes"] > 100 * len(KIB)
    assert backup(node, folder)["copied_bytes"] == 0

    with node.connect() as connection:
        calls.delete(connection, "deleted")
        calls.delete(connection, "again")
    create(node, "again")
    cli(node, "topic", "alter", "kept", "--partitions", 2)
    cli(node, "topic", "trim", "trimmed", "--before", 21, "--yes")
    cli(node, "topic", "trim", "emptied", "--before", 20, "--yes")
    write(node, "kept", b"new")
    write(node, "kept", b"added", partition=1)
    write(node, "again", b"other")
    assert 0 < backup(node, folder, "--quick")["copied_bytes"] < len(KIB)
    assert sorted(os.listdir(folder / "log")) == [
        "again-0", "kept-0", "kept-1", "trimmed-0"]
    assert sorted(os.listdir(folder)) == [
        "backup.lock", "earlier", "log", "manifest", "meta.db"]
    assert_restores(node, folder)
    with restored(folder) as copy:
        write(copy, "emptied", b"next")
        assert read(copy, "emptied") == [(20, b"next")]


def test_a_key_that_compaction_deleted_does_not_come_back(node, folder):
    create(node, "t", **{
        "cleanup.policy": "compact", "delete.retention.ms": "0",
        "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0"})
    write(node, "t", b"secret", key=b"gone")
    write(node, "t", b"stays", key=b"kept")
    backup(node, folder)
    write(node, "t", None, key=b"gone")

    def is_purged():
        write(node, "t", KIB * 600, key=b"filler")
        return not {b"secret", None} & {v for _, v in read(node, "t")}

    until(is_purged)
    backup(node, folder)
    with restored(folder) as copy:
        found = read(copy, "t")
        assert [r for r in found if r[1] != KIB * 600] == [(1, b"stays")]
        assert found[-1] == read(node, "t")[-1]
        assert_is_healthy(copy)


def test_plugins_come_back_and_every_producer_goes_on(folder):
    def send(to, topic, producer, sequence):
        data = records.batch([b"%d" % sequence, b"%d" % (sequence + 1)],
                             key=[b"0", b"1"], producer=(producer, 0, sequence))
        with to.connect() as connection:
            until(lambda: (code := calls.produce(connection, topic, data)[
                "ErrorCode"]) == 0 or code != 6 and pytest.fail(str(code)))

    with Node() as node:
        plugins = node.folder / "plugins"
        plugins.mkdir()
        (plugins / "by-key.lua").write_text(BY_KEY)
        (plugins / "codec.lua").write_text(CODEC.replace("TAG", "A"))
        (node.folder / "config.lua").write_text("""topics = { plain = {},
          t = { partitions = 2, partitioner = "by-key",
                serializers = { "codec" } } }""")
        with node.start().connect() as connection:
            old = calls.producer_id(connection)
        for sequence in (0, 2, 4):
            for topic in ("t", "plain"):
                send(node, topic, old, sequence)
            if sequence == 0:
                (plugins / "codec.lua").write_text(CODEC.replace("TAG", "B"))
                run("apply", "--yes", "--data", node.data, "--config",
                    node.folder / "config.lua")
            if sequence == 2:
                backup(node, folder)
        with node.connect() as connection:
            late = [calls.producer_id(connection) for _ in range(3)]
    assert [v for b in records.on_disk(folder / "log", "t")
            for _, _, v in b.records()] == [b"A0", b"B2"]
    assert records.on_disk(folder / "log", "__lanes.t")

    with restored(folder) as copy:
        with copy.connect() as connection:
            new = calls.producer_id(connection)
        assert new > max(late)
        for topic in ("t", "plain"):
            send(copy, topic, old, 6)
            send(copy, topic, old, 6)
            send(copy, topic, new, 0)
        assert {where: b" ".join(v for _, v in found)
                for where, found in contents(copy).items()} == {
            ("t", 0): b"0 2 6 0", ("t", 1): b"1 3 7 1",
            ("plain", 0): b"0 1 2 3 6 7 0 1"}


@pytest.mark.parametrize("how", [
    "kill", pytest.param("interrupt", marks=pytest.mark.slow),
    pytest.param("broker", marks=pytest.mark.slow)])
def test_an_interrupted_run_is_continued(node, folder, how):
    create(node, "t")
    write(node, "t", b"first")
    backup(node, folder)
    write(node, "t", *[KIB * 20] * 100)
    with spawn("backup", folder, "--data", node.data, "--rate", "20KiB",
               "--timeout", "0") as slow:
        until((folder / "progress").exists)
        assert "another backup or restore" in refused(node, folder)
        if how == "broker":
            node.kill()
        else:
            slow.send_signal(signal.SIGKILL if how == "kill" else signal.SIGINT)
        told = slow.communicate()[1]
    assert how == "kill" or "the earlier backup is unchanged" in told
    assert slow.returncode != 0
    with restored(folder) as copy:
        assert read(copy, "t") == [(0, b"first")]
    if how == "broker":
        node.start()
    second = backup(node, folder)
    assert second["copied_bytes"] < second["bytes"] - 20 * len(KIB)
    assert_restores(node, folder)


def test_other_folders_and_other_clusters_are_refused(node, folder, tmp_path):
    create(node, "t")
    write(node, "t", b"a")
    assert "inside the broker's data" in refused(node, node.data)
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "notes.txt").touch()
    assert "is not a backup" in refused(node, tmp_path / "other")
    assert "is not a backup" in run("restore", node.data, "--check",
                                    status=1).stderr
    assert "--data" in run("restore", folder, status=2).stderr
    assert "--rate" in run("backup", folder, "--data", node.data, "--rate",
                           "fast", status=2).stderr
    backup(node, folder)
    assert "not empty" in run("restore", folder, "--data", node.data,
                              status=1).stderr

    node.stop()
    assert "no broker runs" in refused(node, tmp_path / "none")
    assert not (tmp_path / "none").exists()
    shutil.rmtree(node.data)
    node.start()
    before = files(folder)
    assert "another cluster" in refused(node, folder)
    assert files(folder) == before
    flip(folder / "manifest", 30)
    assert "another cluster" in refused(node, folder)


def test_a_broker_that_was_rolled_back_destroys_no_record(node, folder):
    create(node, "t")
    write(node, "t", b"a")
    node.stop()
    shutil.copytree(node.data, node.folder / "snapshot")
    node.start()
    write(node, "t", b"only in the backup")
    create(node, "u")
    first = backup(node, folder)
    node.stop()
    shutil.rmtree(node.data)
    (node.folder / "snapshot").rename(node.data)
    node.start()
    assert "is newer than" in refused(node, folder)

    for topic in "vwxyz":
        create(node, topic)
    write(node, "t", b"b", b"c")
    assert "cut/2" in backup(node, folder)["notes"][0]["text"]
    with restored(folder, "--as-of", first["began_at"]) as copy:
        assert read(copy, "t")[-1] == (1, b"only in the backup")
    assert "only in the backup" in run(
        "log", "dump", folder / "cut" / "2", "--records").stdout
    assert_restores(node, folder)


SEGMENT = f"log/t-0/{0:020}.log"


@pytest.mark.slow(cover="name")
@pytest.mark.parametrize("name,damage,words", [
    (SEGMENT, lambda path: flip(path, -1), "at byte 69, offset 1"),
    (SEGMENT, lambda path: flip(path, 69 + 15), "match its checksum"),
    (SEGMENT, lambda path: os.truncate(path, 100), "has 100 of 138 bytes"),
    (SEGMENT, os.remove, "is missing; it held offsets 0 to 1"),
    ("meta.db", lambda path: flip(path, -1), "match its checksum"),
    ("meta.db", os.remove, "No such file"),
    ("manifest", lambda path: flip(path, 16), "is damaged"),
    ("manifest", os.remove, "is missing"),
])
def test_damage_is_named_and_mended(node, folder, tmp_path, name, damage,
                                    words):
    create(node, "t")
    write(node, "t", b"a", b"b")
    backup(node, folder)
    damage(folder / name)
    told = run("restore", folder, "--data", tmp_path / "new", status=1).stderr
    assert str(folder / name) in told
    assert words in told
    assert not (tmp_path / "new").exists()
    backup(node, folder)
    assert_restores(node, folder)


def test_lost_offsets_fail_the_run_and_stay_in_the_backup(node, folder):
    for topic in ("t", "u"):
        create(node, topic)
        write(node, topic, b"a", b"b")
    backup(node, folder)
    for topic in ("t", "u"):
        write(node, topic, b"c")
    flip(node.data / SEGMENT, 69 + 65)
    told = refused(node, folder, "--timeout", "0")
    assert "problem: t-0: records from offset 1 on are damaged or lost" in told
    with restored(folder) as copy:
        assert [len(read(copy, topic)) for topic in "tu"] == [2, 2]

    assert "t-0" in refused(node, folder, "--timeout", "0", "--partial")
    assert "t-0: the last run" in run("restore", folder, "--check").stderr
    with restored(folder) as copy:
        assert [len(read(copy, topic)) for topic in "tu"] == [2, 3]

    until(lambda: not run("cluster", "accept-loss", "t", "--partition", 0,
                          "--yes", "--data", node.data, status=None).returncode)
    assert "cut/3" in backup(node, folder)["notes"][0]["text"]
    assert len(records.on_disk(folder / "cut" / "3", "t")) == 2
    assert_restores(node, folder)


def test_level_7_stays_level_7(folder):
    with Node(**{"cluster.max_feature_level": 7}) as node:
        create(node.start(), "t")
        write(node, "t", b"a")
        backup(node, folder)
    with restored(folder, **{"cluster.max_feature_level": 7}) as copy:
        assert read(copy, "t") == [(0, b"a")]
        assert '"feature_level":7' in cli(copy, "cluster", "status", "--json")


def test_the_files_get_the_owner_of_the_data_folder(node, folder, tmp_path):
    create(node, "t")
    write(node, "t", b"a")
    backup(node, folder)
    data = tmp_path / "data"
    (data / "lost+found").mkdir(parents=True)
    with contextlib.suppress(OSError):  # only root can give a folder away
        for path in (data, data / "lost+found"):
            os.chown(path, 1234, 1234)
    run("restore", folder, "--data", data, "--node-id", 7)
    assert {p.stat().st_uid for p in data.rglob("*")} == {data.stat().st_uid}


@pytest.mark.slow
def test_a_batch_that_is_larger_than_an_answer_is_copied(folder):
    with Node() as node:
        create(node.start(), "t", **{"max.message.bytes": "90000000"})
        write(node, "t", b"a", KIB * 70000, b"b")
        backup(node, folder)
        assert_restores(node, folder)
