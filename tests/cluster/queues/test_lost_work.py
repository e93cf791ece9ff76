"""The table `losses` while leaders fail, and across an upgrade."""
import random
import time

import pytest

import share
from slow import SlowDisk

from cluster import until

CONFIG = 'groups = { q = { queue = { start = "earliest" } } }'
LOSSES = ("select first_offset, end_offset, cause, accepted_at is not null "
          "from losses")
SETTINGS = {"storage.retention_check": "100ms"}


def visit(cluster, offset):
    """A worker comes, finds no job, and leaves."""
    with share.Member(cluster.bootstrap, "q", "t") as member:
        until("the queue has moved", lambda: not member.fetch() and
              cluster.running()[0].sql("select offset from offsets")
              == [(offset,)])


def doctor(node):
    return node.cli("doctor", "--data", node.data, status=1).stdout


def put_expired(cluster):
    return cluster.produce("t", [b"x"] * 5, timestamp=1000) + 5


def await_start(cluster, offset):
    until("retention", lambda: cluster.leader("t").cli(
        "sql", f"select live_log_start('t', 0) = {offset} as ok", "--json",
        status=None).stdout.strip() == '{"ok":1}')


@pytest.mark.parametrize("brokers, kills", [
    (3, 1), pytest.param(3, 10, marks=pytest.mark.slow),
    pytest.param(1, 30, marks=pytest.mark.slow)])
def test_no_kill_of_the_leader_hides_a_loss(new_cluster, brokers, kills):
    cluster = new_cluster(brokers, CONFIG, **SETTINGS)
    for node in cluster:
        node.spawn(**SlowDisk(node.folder, sync_ms=20, logs=False).env)
    cluster.wait_brokers()
    cluster.create("t")
    visit(cluster, 0)
    for _ in range(kills):
        cluster.start().wait_in_sync()
        end = put_expired(cluster)
        time.sleep(random.random() / 5)
        cluster.leader("t").kill()
        if brokers == 1:
            cluster.start()
        await_start(cluster, end)
    visit(cluster, end)
    cluster.start().wait_in_sync()
    for node in cluster:
        assert node.sql(LOSSES) == [(0, end, "retention", 0)]
    assert cluster[1].cli("cluster", "status").stdout.count("lost work") == 1
    cluster[brokers].cli("cluster", "accept-loss", "t", "--yes")
    assert cluster[1].sql(LOSSES) == [(0, end, "retention", 1)]


def test_a_deletion_without_a_check_is_noted_when_the_reader_skips_it(
        new_cluster):
    cluster = new_cluster(1, CONFIG, **SETTINGS,
                          **{"cluster.max_feature_level": 9}).start()
    node = cluster[1]
    cluster.create("t")
    visit(cluster, 0)
    await_start(cluster, put_expired(cluster))
    assert "add workers" in (text := doctor(node)) and "--shift" not in text
    node.stop()
    del node.settings["cluster.max_feature_level"]
    cluster.start()
    until("level 10", lambda: node.sql(
        "select 1 from sqlite_master where name = 'losses'"))
    assert "behind the first record" in doctor(node)
    visit(cluster, 5)
    assert node.sql(LOSSES) == [(0, 5, "unknown", 0)]


@pytest.mark.slow
def test_retention_frees_a_disk_that_is_too_full_for_the_report(new_cluster):
    cluster = new_cluster(1, CONFIG, **SETTINGS)
    node = cluster[1]
    node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=64 << 20)
    cluster.wait_brokers()
    cluster.create("t", **{"retention.ms": "5000", "segment.bytes": "1048576"})
    visit(cluster, 0)
    for _ in range(5):
        cluster.produce("t", [b"x" * 600_000])
    (node.disk / "other").write_bytes(bytes(64 << 20))
    until("the segment is gone",
          lambda: not (node.data / "log/t-0" / f"{0:020}.log").exists())
    (node.disk / "other").unlink()
    await_start(cluster, 5)
    visit(cluster, 5)
    assert node.sql("select sum(end_offset - first_offset) from losses") == [
        (5,)]


@pytest.mark.slow
def test_the_only_replica_deletes_without_a_controller(new_cluster):
    cluster = new_cluster(3, CONFIG, **SETTINGS).start()
    cluster.create("t", factor=1, **{"retention.ms": "3000"})
    visit(cluster, 0)
    cluster.produce("t", [b"x"] * 5)
    leader = cluster.leader("t")
    for node in cluster:
        if node is not leader:
            node.kill()
    until("the segment is gone",
          lambda: not (leader.data / "log/t-0" / f"{0:020}.log").exists())
    cluster.start()
    visit(cluster, 5)
    assert [row[:2] for row in leader.sql(LOSSES)] == [(0, 5)]


@pytest.mark.slow
@pytest.mark.parametrize("factor", [1, 3])
def test_retention_frees_the_full_disks_of_a_cluster(new_cluster, factor):
    cluster = new_cluster(3, CONFIG, **SETTINGS)
    for node in cluster:
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=64 << 20)
    cluster.wait_brokers()
    cluster.create("t", factor=factor,
                   **{"retention.ms": "5000", "segment.bytes": "1048576"})
    visit(cluster, 0)
    for _ in range(5):
        cluster.produce("t", [b"x" * 600_000])
    for node in cluster:
        used = sum(path.stat().st_blocks * 512 for path in node.disk.rglob("*")
                   if path.is_file())
        (node.disk / "other").write_bytes(bytes((64 << 20) - used))
    until("the segment is gone", lambda: not any(
        (node.data / "log/t-0" / f"{0:020}.log").exists() for node in cluster))
    for node in cluster:
        (node.disk / "other").unlink()
    await_start(cluster, 5)
    visit(cluster, 5)
    assert cluster[1].sql(
        "select sum(end_offset - first_offset) from losses") == [(5,)]
