"""Backups, restores and claims of a single broker with tiered storage."""
import contextlib
import json
import shutil
import signal
import time

import confluent_kafka
import pytest

import calls
import records
import txn
import waiting
from backups import backup, read, restored, run, spawn, write
from node import Node
from s3_mock import S3Mock
from secure import running
from tiering import (TIERED, await_offloaded, away, folder_store, object_names,
                     starts, stored_rows)

pytestmark = pytest.mark.ours

BIG = b"x" * (100 << 10)
# Ten such records fill a segment, which is uploaded and stays on the disk.
KEPT = {**TIERED, "local.retention.ms": "-2"}
QUICK = {"tier.keep_deleted": "1s", "tier.metadata_every": "1s"}


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "backup"


@pytest.fixture
def node(store):
    with Node(**folder_store(store, **QUICK)) as one:
        yield one.start()


def until(what, ready):
    waiting.until(ready, 60, what=what)


def create(node, configs, topic="t"):
    with node.connect() as connection:
        calls.create(connection, topic, 1, **configs)
    calls.ask(node.data / "admin.sock", {"verb": "sync"})


def alter(node, configs):
    run("topic", "alter", "t", "--server", node.bootstrap,
        *(w for c in configs.items() for w in ("--config", "=".join(c))))


def trim(node, offset):
    with node.connect() as connection:
        assert calls.trim(connection, "t", offset) == (offset, 0)


def await_uploaded(node, end):
    until("the upload", lambda: (starts(node.data, "t") or [0] * 3)[2] >= end)


def fill(node, count=15):
    create(node, KEPT)
    write(node, "t", *[BIG] * count)
    await_uploaded(node, count // 10 * 10)


def cluster_id(node):
    with node.connect() as connection:
        return connection.call("Metadata", 12, Topics=[])["ClusterId"]


def await_copy(node, store):
    """Until the store's copy of the metadata lists all objects."""
    copy = store / "meta" / cluster_id(node)
    until("the metadata is copied", lambda: copy.exists() and all(
        name.encode() in copy.read_bytes()
        for name in object_names(node.data, "t")) and starts(
            copied(copy), "t") == starts(node.data, "t"))
    return copy


def copied(copy):
    place = copy.parents[2] / "copied"
    place.mkdir(exist_ok=True)
    shutil.copy(copy, place / "meta.db")
    return place


def config_of(store):
    config = store.with_name("config.lua")
    config.write_text(f'tier = {{ folder = "{store}" }}')
    return config


def claim(node, *more, status=0):
    done = run("tier", "claim", "--data", node.data, *more, status=status)
    return done.stdout + done.stderr


def owner(store):
    return (store / "owner").read_text()


@contextlib.contextmanager
def halted_backup(node, folder, *more):
    """A run that stands still in its first records. Afterwards it has ended,
    and has its output in `told`."""
    with spawn("backup", folder, "--data", node.data, "--rate", "400KiB",
               *more) as slow:
        until("it copies", lambda: any(folder.glob("log/t-0/*")))
        slow.send_signal(signal.SIGSTOP)
        try:
            yield slow
        finally:
            finish(slow)


def finish(slow):
    if slow.returncode is None:
        slow.send_signal(signal.SIGCONT)
        slow.told = "".join(slow.communicate(timeout=120))


def test_a_drill_reads_all_and_leaves_the_store_alone(node, store, folder):
    fill(node)
    notes = backup(node, folder)["notes"]
    assert [note["subject"] for note in notes] == ["store"]
    assert "keep_deleted" in run("restore", folder, "--check").stderr
    assert records.on_disk(folder / "log", "t")[0].base == 10
    before = read(node, "t")
    with restored(folder, **folder_store(store, **QUICK)) as drill:
        assert starts(drill.data, "t") == (0, 10, 10)
        until("the drill reads", lambda: "read-only" in drill.told())
        assert read(drill, "t") == before
        write(drill, "t", *[BIG] * 10)
        trim(drill, 12)
        until("the drill may delete", lambda: stored_rows(drill.data, """
            select 1 from tier_objects
            where deleting_since < (unixepoch() - 2) * 1000"""))
        write(node, "t", *[BIG] * 10)
        await_uploaded(node, 20)
        copy = await_copy(node, store)
        assert {p for p in store.rglob("[!.]*") if p.is_file()} == {
            store / "owner", copy,
            *(store / name for name in object_names(node.data, "t"))}
        assert cluster_id(node) in owner(store)
    backup(node, folder)
    assert records.on_disk(folder / "log", "t")[0].base == 20


def test_a_run_reads_the_store_or_says_why_not(node, store, folder):
    create(node, {"segment.bytes": str(1 << 20)})
    write(node, "t", *[BIG] * 9)
    before = read(node, "t")
    other = folder.with_name("other")
    with (halted_backup(node, folder) as good,
          halted_backup(node, other, "--timeout", "1s") as bad):
        alter(node, TIERED)
        await_offloaded(node.data, "t", 9)
        with away(store):
            finish(bad)
    assert bad.returncode == 1
    assert "moved these records to the store, and cannot read" in bad.told
    assert good.returncode == 0, good.told
    with restored(folder) as copy:
        assert read(copy, "t") == before


def test_a_run_keeps_its_records_while_the_store_is_away(node, store, folder):
    fill(node)
    backup(node, folder)
    write(node, "t", *[BIG] * 10)
    await_uploaded(node, 20)
    with away(store):
        until("it is away", lambda: "is away" in node.told())
        assert "last copy" in run("backup", folder, "--data", node.data,
                                  status=1).stderr
        backup(node, folder.with_name("new"))
    assert records.on_disk(folder / "log", "t")[0].base == 10


@pytest.mark.slow
def test_a_restore_keeps_stored_records_that_have_expired(node, store):
    create(node, KEPT | {"retention.ms": "20000"})
    write(node, "t", *[BIG] * 15)
    expiry = time.time() + 20
    await_uploaded(node, 10)
    await_copy(node, store)
    node.stop()
    until("the records expire", lambda: time.time() > expiry)
    with Node(**{"tier.folder": str(store),
                 "storage.retention_check": "50ms"}) as new:
        assert "retention.ms is raised from 20s" in run(
            "restore", "--from-tier", "--config", config_of(store), "--data",
            new.data).stderr
        run("tier", "claim", "--yes", "--data", new.start().data)
        with new.connect() as connection:
            calls.create(connection, "canary", **{"retention.ms": "1"})
        write(new, "canary", b"old")
        until("retention has run", lambda: not read(new, "canary"))
        assert len(read(new, "t")) == 10


def test_a_trim_passes_all_objects_during_a_run(node, store, folder):
    fill(node, 19)
    with halted_backup(node, folder) as slow:
        trim(node, 18)
    assert slow.returncode == 0, slow.told
    with restored(folder, **folder_store(store)) as copy:
        assert starts(copy.data, "t") == (18, 18, 18)
        assert read(copy, "t") == [(18, BIG)]


def test_records_return_to_the_backup_when_tiering_ends(node, folder):
    fill(node)
    backup(node, folder)
    alter(node, {"remote.storage.enable": "false",
                 "remote.log.delete.on.disable": "true"})
    assert not backup(node, folder)["notes"]
    with restored(folder) as copy:
        assert len(read(copy, "t")) == 15


def markers(node):
    return sorted((batch.producer_id, txn.marker(batch))
                  for batch in records.on_disk(node.data / "log", "t")
                  if txn.marker(batch))


def test_transactions_that_span_the_objects_keep_their_outcome(node, store,
                                                               folder):
    create(node, KEPT)
    writers = [confluent_kafka.Producer({
        "bootstrap.servers": node.bootstrap, "transactional.id": name})
        for name in ("good", "bad")]
    for writer in writers:
        writer.init_transactions(60)
        writer.begin_transaction()
    for part in b"stored", b"local":
        for writer, name in zip(writers, (b"good ", b"bad "), strict=True):
            writer.produce("t", name + part)
            assert writer.flush(60) == 0
        write(node, "t", *[BIG] * (11 if part == b"stored" else 0))
    writers[0].commit_transaction(60)
    writers[1].abort_transaction(60)
    await_uploaded(node, 12)
    backup(node, folder)
    await_copy(node, store)

    def assert_outcomes(copy, committed):
        with copy.connect() as connection:
            assert [v for v in txn.read(connection, "t")
                    if v != BIG] == committed
        assert len(markers(copy)) == 2
        assert markers(copy) == markers(node)

    with restored(folder, **folder_store(store)) as copy:
        assert_outcomes(copy, [b"good stored", b"good local"])
    with Node(**folder_store(store)) as copy:
        run("restore", "--from-tier", "--config", config_of(store), "--data",
            copy.data)
        assert_outcomes(copy.start(), [b"good stored"])


def test_a_claim_warns_and_takes_the_store_over(node, store, folder):
    fill(node, 25)
    backup(node, folder)
    assert "owns the store" in claim(node)
    write(node, "t", *[BIG] * 10)
    await_uploaded(node, 30)
    await_copy(node, store)
    (store / object_names(node.data, "t")[0]).unlink()
    with restored(folder, **folder_store(store)) as copy:
        told = claim(copy, status=2)
        for words in ("offsets 0 to 9 of t-0", "objects: 1 of 2",
                      "not know them", "1 more object", "restore --from-tier"):
            assert words in told
        assert calls.ask(copy.data / "admin.sock", {
            "verb": "tier.claim", "owner": "missing"})[-1].get("error")
        assert cluster_id(node) in owner(store)
        rows = [json.loads(line)
                for line in claim(copy, "--yes", "--json").splitlines()]
        assert rows[-1] == {"kind": "claimed"}
        assert cluster_id(copy) in owner(store)
        assert (store / "meta" / cluster_id(copy)).exists()
        write(copy, "t", *[BIG] * 10)
        await_uploaded(copy, 30)


def test_a_claim_mends_only_the_owner_of_its_own_store(node, store):
    fill(node)
    text = owner(store)
    (store / "owner").write_text(
        f"tidemark_store_id={cluster_id(node)}\n{text.splitlines()[1]}\n")
    assert "another store id" in claim(node, "--yes", status=1)
    for spoil in (lambda p: p.write_text("junk"), lambda p: p.unlink()):
        spoil(store / "owner")
        claim(node, "--yes")
        assert owner(store) == text
    with away(store):
        assert "switch tiering off" in claim(node, "--yes", status=1)
        (store / "owner").write_text("junk")
        assert "is damaged" in claim(node, "--yes", status=1)
        (store / "owner").unlink()


def test_a_claim_replaces_a_store_that_is_lost_for_good(node, store):
    fill(node)
    text = owner(store)
    store.rename(store.with_name("lost"))
    store.mkdir()
    alter(node, {"remote.storage.enable": "false",
                 "remote.log.delete.on.disable": "true"})
    assert "new store" in claim(node, "--yes")
    assert owner(store) != text
    alter(node, KEPT)
    await_uploaded(node, 10)
    assert not object_names(node.data, "t", state="deleting")


def test_a_remote_claim_needs_a_right_and_is_audited(store):
    with running(**folder_store(store, **QUICK)) as secure:
        secure.add_user("nobody")
        boss, nobody = secure.remote(), secure.remote("nobody")
        until("the store has the key's hash", lambda: "seal.key" in run(
            "restore", "--from-tier", "--check", "--config", config_of(store),
            status=None).stderr)
        (store / "owner").unlink()
        assert "needs alter" in nobody.run("tier", "claim", "--yes", code=1)[2]
        assert not (store / "owner").exists()
        boss.run("tier", "claim", "--yes", code=0)
        assert {"principal": "User:boss"} in boss.rows(
            "select principal from audit where request = 'tier.claim'")


def test_a_recovery_continues_behind_the_objects(node, store):
    fill(node)
    with node.connect() as connection:
        assert calls.commit(connection, "g", "t", 14) == 0
    node.stop()
    shutil.rmtree(node.data / "log" / "t-0")
    assert "tier claim" in run("cluster", "recover", "--data", node.data,
                               "--yes").stdout
    node.start()
    write(node, "t", b"new")
    assert read(node, "t") == [*((i, BIG) for i in range(10)), (10, b"new")]
    assert stored_rows(node.data, "select offset from offsets") == [(10,)]
    claim(node, "--yes")
    assert cluster_id(node) in owner(store)


def test_a_recovery_with_old_metadata_keeps_its_objects(node, store):
    create(node, TIERED)
    write(node, "t", b"first")
    await_offloaded(node.data, "t", 1)
    old = copied(await_copy(node, store)).rename(store.with_name("old"))
    write(node, "t", b"second")
    await_offloaded(node.data, "t", 2)
    await_copy(node, store)
    node.stop()
    shutil.rmtree(node.data / "quorum")
    for path in node.data.glob("meta.db*"):
        path.unlink()
    shutil.copy(old / "meta.db", node.data)
    assert "offsets 1 to 1 of t-0 are lost" in run(
        "cluster", "recover", "--data", node.data, "--yes").stdout
    node.start()
    write(node, "t", b"third")
    assert read(node, "t") == [(0, b"first"), (2, b"third")]
    assert "1 more object" in claim(node, status=2)


def test_a_failed_copy_of_the_metadata_is_reported_and_repeated():
    with S3Mock() as s3, Node(**s3.settings()) as node:
        s3.fail("denied", method="PUT", match="meta/")
        node.start()
        until("it warns", lambda: "could not copy the metadata" in node.told())
        s3.heal()
        until("it copies", lambda: f"meta/{cluster_id(node)}" in s3.objects)
        assert not list(node.data.glob("meta.upload*"))


def test_a_restore_from_the_store_names_its_obstacle(node, store, tmp_path):
    def refusal(*args, status=1):
        return run("restore", "--data", tmp_path / "new", *args,
                   status=status).stderr

    fill(node)
    copy = await_copy(node, store)
    node.stop()
    config = config_of(store)
    from_tier = "--from-tier", "--config", config
    assert "either" in refusal(status=2)
    assert "either" in refusal(tmp_path, *from_tier, status=2)
    whole = copy.read_bytes()
    for spoiled in b"", b"junk" * 1000, whole[:len(whole) // 2]:
        copy.write_bytes(spoiled)
        assert f"meta/{copy.name}" in refusal(*from_tier)
    copy.unlink()
    assert "no copy of the metadata" in refusal(*from_tier)
    with away(store):
        assert 'no object "owner"' in refusal(*from_tier)
    config.write_text("")
    assert "no `tier`" in refusal(*from_tier)
    assert not (tmp_path / "new").exists()


def test_rare_copies_of_the_metadata_get_a_warning(tmp_path):
    config = tmp_path / "config.lua"
    config.write_text('tier = { folder = "/", keep_deleted = "1m" }')
    done = run("config", "check", "--config", config, status=None)
    assert "shorter than tier.metadata_every" in done.stdout + done.stderr
