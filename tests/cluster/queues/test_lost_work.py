"""Retention that waits, and the table `losses`: while leaders fail, on full
disks, and across an upgrade."""
import random
import time

import pytest

import calls
import share
from records import batch
from reports import status
from slow import SlowDisk
from volumes import NOT_LEADER, RESERVE, MadeUp, fill

from cluster import until

# The pattern * does not declare q, so retention does not wait for it.
CONFIG = 'groups = { ["*"] = { queue = { start = "earliest" } } }'
DECLARED = 'groups = { q = { queue = { start = "earliest" } } }'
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


def await_cause(cluster, cause):
    until(f"the problem {cause}", lambda: any(
        problem.get("cause") == cause
        for problem in status(cluster.leader("t"))["problem"]))


def work(cluster, count):
    with share.Member(cluster.bootstrap, "q", "t") as member:
        jobs = member.take(count)
        member.acknowledge(jobs)
    return share.offsets(jobs)


def test_every_leader_waits_for_a_declared_queue(new_cluster):
    cluster = new_cluster(3, DECLARED, **SETTINGS).start()
    cluster.create("t")
    visit(cluster, 0)
    put_expired(cluster)
    await_cause(cluster, "waits")
    assert work(cluster, 2) == [0, 1]
    await_start(cluster, 2)
    cluster.leader("t").kill()
    await_cause(cluster, "waits")
    assert work(cluster, 3) == [2, 3, 4]
    await_start(cluster, 5)
    assert cluster.leader("t").sql(LOSSES) == []


@pytest.mark.parametrize("is_leader", [True, False])
def test_only_the_producers_of_held_records_wait_for_space(new_cluster,
                                                           is_leader):
    def produce():
        with leader.connect() as raw:
            return calls.produce(
                raw, "t", batch([b"y"], timestamp=1000))["ErrorCode"]

    cluster = new_cluster(3, DECLARED, **SETTINGS)
    volumes = {node.id: MadeUp(node.disk) for node in cluster}
    for node in cluster:
        node.spawn(**volumes[node.id].start)
    cluster.wait_brokers()
    cluster.create("t")
    cluster.create("other")
    visit(cluster, 0)
    for _ in range(3):
        cluster.produce("t", [b"x" * 500_000], timestamp=1000)
    await_cause(cluster, "waits")
    leader = cluster.leader("t")
    short = leader if is_leader else cluster.others(leader)[0]
    fill(volumes[short.id], but=RESERVE * 5 // 2)
    until("a refusal", lambda: produce() == NOT_LEADER)
    await_cause(cluster, "full")
    cluster.produce("other", [b"x"])
    assert cluster.leader("t") is leader
    leader.cli("group", "delete", "q", "--yes", "--data", leader.data)
    until("an append", lambda: produce() == 0)


def test_an_upgrade_alone_stops_no_queue_and_holds_nothing(new_cluster):
    compacted = {"cleanup.policy": "compact"}
    cluster = new_cluster(1, DECLARED, **SETTINGS,
                          **{"cluster.max_feature_level": 11}).start()
    node = cluster[1]
    cluster.create("t")
    cluster.create("t.dlq", **compacted)
    visit(cluster, 0)
    node.stop()
    del node.settings["cluster.max_feature_level"]
    cluster.start()
    until("level 12", lambda: node.sql(
        "select 1 from sqlite_master where name = 'awaited_apply'"))
    node.stop()
    cluster.start()
    await_start(cluster, put_expired(cluster))
    cluster.produce("t", [b"dead"])
    with share.Member(cluster.bootstrap, "q", "t") as member:
        member.acknowledge(member.take(1), share.REJECT)
        until("the job is dropped", lambda: not member.fetch()
              and node.sql("select offset from offsets") == [(6,)])
    node.cli("topic", "trim", "t", "--before", "end", "--yes",
             "--data", node.data)
    node.cli("apply", "--yes", "--data", node.data)
    assert node.sql("select * from awaited_apply") == []
    put_expired(cluster)
    await_cause(cluster, "waits")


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
