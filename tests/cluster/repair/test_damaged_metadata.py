"""A broker whose own files are damaged heals, or prints a remedy that keeps
its records."""
import shutil

import pytest

from cluster import Cluster
from folders import (copy_folder, create_on, follow_remedy, remedy, said,
                     values, wait_equal)
from metadata import commit_until_the_log_is_cut

FILES = ("meta.db", "meta.db-wal", "quorum/term", "quorum/checkpoint",
         "quorum/log/*.log", "quorum/log/*.index", "quorum/log/flushed-point",
         "quorum", ".clean", ".declared", ".lock", ".reserve", "log/.disk")
GATE = {("meta.db", "flip"), ("quorum", "delete"), ("quorum/term", "shorten")}


def damage(path, how, older):
    if how in ("delete", "older"):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
        if how == "older" and older.exists():
            (shutil.copytree if older.is_dir() else shutil.copy)(older, path)
    elif path.is_dir():
        for inner in path.iterdir():
            damage(inner, how, None)
    elif data := bytearray(path.read_bytes()):
        data[min(100, len(data) // 2)] ^= 0x10
        path.write_bytes(data if how == "flip" else
                         path.read_bytes()[:len(data) // 20])


def start_by_remedy(node):
    """Whether the broker refused to start at first."""
    node.spawn()
    if node.serves(60):
        return False
    follow_remedy(node)
    node.start(60)
    return True


@pytest.fixture(scope="module")
def filled():
    """A cluster, and the values that each of its topics must have."""
    with Cluster() as cluster:
        cluster.start().create("three")
        create_on(cluster, "one", cluster[2])
        yield cluster, []


@pytest.mark.parametrize("name,how", [
    pytest.param(name, how, marks=() if (name, how) in GATE
                 else pytest.mark.slow)
    for name in FILES for how in ("flip", "shorten", "delete", "older")])
def test_a_member_keeps_its_records(filled, name, how):
    cluster, written = filled
    node = cluster[2]
    older = copy_folder(node, f"{len(written)}")
    node.stop()
    cluster.start()
    written.append(f"{name} {how}".encode())
    for topic in "one", "three":
        cluster.produce(topic, written[-1:])
    node.kill() if name == "meta.db-wal" else node.stop()
    for path in list(node.data.glob(name)):
        damage(path, how, older / path.relative_to(node.data))
    start_by_remedy(node)
    cluster.wait_brokers()
    wait_equal(cluster, "three")
    assert values(cluster, "one") == values(cluster, "three") == written
    assert "stray" not in said(node)


@pytest.fixture
def single(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    cluster[1].data = cluster[1].disk / "it's the data"
    cluster[1].settings["node.data_dir"] = cluster[1].data
    cluster.start().create("t", **{"retention.ms": 987654321})
    cluster.produce("t", [b"kept"])
    cluster[1].stop()
    return cluster


@pytest.mark.parametrize("where", (
    b"987654321",  # a value: SQLite does not notice
    b"partition_epoch",  # a column of the schema
    18, 63, 68))  # the header: write format, user_version, application_id
def test_a_single_broker_rebuilds_its_tables(single, where):
    node = single[1]
    data = bytearray((node.data / "meta.db").read_bytes())
    if isinstance(where, int):
        data[where] ^= 1
    else:
        data = data.replace(where, bytes([where[0] ^ 1]) + where[1:])
    (node.data / "meta.db").write_bytes(data)
    assert start_by_remedy(node)
    assert node.sql("select value from topic_configs") == [("987654321",)]
    assert values(single, "t") == [b"kept"]


@pytest.mark.parametrize("lost", ("quorum", "[qm]*"))
def test_a_single_broker_without_its_quorum_points_to_recover(single, lost):
    node = single[1]
    for path in list(node.data.glob(lost)):
        damage(path, "delete", None)
    for _ in range(2):
        node.spawn()
        assert node.ended(60) == 1
        assert remedy(node)[0].startswith("tidemark cluster recover --data '")
    assert node.on_disk("t")


@pytest.mark.slow
def test_tables_are_not_rebuilt_from_a_log_that_was_cut(single):
    node = single[1]
    (node.data / "quorum/checkpoint").unlink()  # of the stop, which cut nothing
    node.start(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    commit_until_the_log_is_cut(single, single.create("many", 12))
    node.stop()
    damage(node.data / "meta.db", "shorten", None)
    node.spawn()
    assert node.ended(60) == 1
    assert remedy(node)[0].startswith("tidemark cluster recover")
