"""A single broker gives no id out that an earlier life or a source has used."""
import shutil

import pytest

import calls
from backups import backup, restored
from mirrors import Site, setting
from node import Node
from registries import AdminRegistry, has_skipped, record

pytestmark = pytest.mark.ours

HIGHEST = 2**31 - 2
LEVEL = "cluster.max_feature_level"


def register(node, number, subject="s", **more):
    return AdminRegistry(node.data).register(
        subject, record(a=("int", number)), **more)


def import_id(node, number, schema_id):
    AdminRegistry(node.data).call("PUT", "/mode/lost", {"mode": "IMPORT"})
    assert register(node, number, "lost", id=schema_id) == schema_id


@pytest.fixture
def node():
    with Node() as one:
        yield one.start()


@pytest.mark.parametrize("before,after", [(0, 0), (9, 9), (8, 9)])
def test_two_restores_of_one_backup_give_two_ids(tmp_path, before, after):
    with Node(**{LEVEL: before}) as node:
        backup(node.start(), tmp_path / "backup")
    ids = []
    for number in 1, 2:
        with restored(tmp_path / "backup", **{LEVEL: after}) as copy:
            ids.append(register(copy, number))
    assert ids[0] != ids[1] and all(has_skipped(i, 0) for i in ids)


def test_an_import_does_not_lead_back_to_lost_ids(node, tmp_path):
    backup(node, tmp_path / "backup")
    import_id(node, 1, 9_000_000)
    assert register(node, 2) == 9_000_001
    with restored(tmp_path / "backup") as copy:
        import_id(copy, 1, 9_000_000)
        first = register(copy, 3)
        assert has_skipped(first, 9_000_000)
        import_id(copy, 2, 9_000_001)
        assert register(copy, 4) == first + 1


def test_ids_go_on_at_the_end_of_32_bits(node, tmp_path):
    import_id(node, 0, HIGHEST - 2)
    backup(node, tmp_path / "backup")
    ids = [register(node, number) for number in (1, 2, 3)]
    assert ids[:2] == [HIGHEST - 1, HIGHEST]
    with restored(tmp_path / "backup") as copy:
        import_id(copy, 4, ids[2])  # takes the id that schema 3 would get
        ids += [register(copy, number) for number in (3, 5)]
        assert AdminRegistry(copy.data).get(f"/schemas/ids/{ids[-1]}")
    assert len(set(ids)) == 5 and all(0 < i <= HIGHEST for i in ids)


def test_restarts_and_crashes_skip_nothing(node):
    for number, end in enumerate([node.stop, node.kill, node.stop], 1):
        assert register(node, number) == number
        end()
        node.start()


@pytest.mark.parametrize("sign", ["a later stop", "a later topic"])
def test_only_the_metadata_is_put_back(node, tmp_path, sign):
    register(node, 1)
    node.stop()
    old = shutil.copytree(node.data, tmp_path / "old",
                          ignore=shutil.ignore_patterns("*.sock", ".reserve"))
    assert register(node.start(), 2) == 2
    if sign == "a later stop":
        node.stop()
    else:
        with node.connect() as raw:
            calls.create(raw, "later")
        node.kill()
    for path in [*node.data.glob("meta.db*"), node.data / "quorum"]:
        shutil.move(path, tmp_path)
    for path in [*old.glob("meta.db*"), old / "quorum"]:
        shutil.move(path, node.data)
    node.start().kill()
    assert has_skipped(register(node.start(), 3), 1, skips=2)


@pytest.mark.parametrize("accident", ["torn", "rebuilt"])
def test_the_quorums_log_loses_a_registration(node, tmp_path, accident):
    register(node, 1)
    node.stop()
    shutil.copy(node.data / "meta.db", tmp_path)
    log, = node.start().data.glob("quorum/log/*.log")
    old = shutil.copytree(node.data / "quorum", tmp_path / "quorum")
    assert register(node, 2, "unlucky") == 2
    node.kill()
    for path in node.data.glob("meta.db*"):
        path.unlink()
    damaged = log.read_bytes().replace(b"unlucky", b"damaged")
    # After a power cut, no small file shows how far the log was synced.
    shutil.copytree(old, node.data / "quorum", dirs_exist_ok=True)
    if accident == "torn":
        shutil.copy(tmp_path / "meta.db", node.data)
        log.write_bytes(damaged)
    assert has_skipped(register(node.start(), 3), 1)
    AdminRegistry(node.data).get("/schemas/ids/2", 40403)


@pytest.mark.parametrize("level", [0, pytest.param(9, marks=pytest.mark.slow)])
def test_a_promotion_skips_the_sources_ids(tmp_path, start_broker, level):
    def promote(topic):
        standby.mirrored(topic, state="copying")
        standby.run("mirror", "promote", "old", topic, "--force", "--yes")
        return standby.rows("sql", "select last_id from schema_registry")

    source = Site(tmp_path / "source", start_broker)
    for topic in "abc":
        source.run("topic", "create", topic, "--partitions", 1)
    standby = Site(tmp_path / "standby", start_broker,
                   setting(source.bootstrap), **{LEVEL: level})
    assert promote("a") == promote("b")  # many topics do not use up the ids
    first = register(standby, 1)
    assert has_skipped(first, 0, skips=2)  # also at the first contact
    promote("c")
    assert has_skipped(register(standby, 2), first)
    AdminRegistry(standby.data).call(  # as `schema import` does
        "PUT", "/schemas/ids/50000000/reserved", {})
    assert has_skipped(register(standby, 3), 50_000_000)
