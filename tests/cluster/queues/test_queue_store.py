"""Stored queues on three brokers: failover, lag, resets and backups."""
import json

import pytest

import share
from backups import backup, restored
from cluster import until

pytestmark = pytest.mark.slow
RANGES = "select first_offset, last_offset, deliveries from queue_ranges"


def work(cluster):
    """Of ten records, the member holds 1 and 2, and has released 7."""
    cluster.create("t", factor=3)
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"job"] * 10)
    with cluster[1].connect() as raw:
        share.configure(raw, "g", start="earliest", lock_ms=600000)
    member = share.Member(cluster.bootstrap, "g", "t")
    jobs = member.take(10)
    member.acknowledge([j for j in jobs if j.offset not in (1, 2, 7)])
    member.acknowledge(jobs[7:8], share.RELEASE)
    until("all have the ranges", lambda: all(
        node.sql(RANGES) == [(1, 2, 0), (7, 7, 1)] for node in cluster))
    return member, jobs


def finish(bootstrap, count):
    with share.Member(bootstrap, "g", "t") as member:
        jobs = member.take(count)
        member.acknowledge(jobs)
    return {job.offset: job.deliveries for job in jobs}


def test_a_new_leader_and_a_new_disk_have_the_open_records(cluster):
    member, _ = work(cluster)
    cluster.leader("t").lose_disk()
    member.disconnect()
    cluster.produce("t", [b"job"])
    cluster.start()
    for node in cluster:
        assert json.loads(node.cli(
            "sql", "select offset, lag from lag", "--json").stdout) == {
                "offset": 1, "lag": 4}
    assert finish(cluster.bootstrap, 4) == {1: 1, 2: 1, 7: 2, 10: 1}


def test_a_replaced_leader_cannot_acknowledge(cluster):
    member, jobs = work(cluster)
    old = cluster.leader("t")
    old.pause()
    with share.Member(cluster.leader("t").bootstrap, "g", "t") as other:
        assert share.offsets(other.take(3)) == [1, 2, 7]
        old.resume()
        assert all(member.try_acknowledge(jobs[1:3]).values())
    member.close()
    assert list(finish(cluster.bootstrap, 3)) == [1, 2, 7]


@pytest.mark.parametrize("command, first", [
    (("reset", "g", "--to", 1), 1), (("delete", "g"), 0)])
def test_a_reset_or_deletion_fences_an_open_session(cluster, command, first):
    member, jobs = work(cluster)
    member.epoch = -1
    assert member.heartbeat() == 0
    cluster[2].cli("group", *command, "--yes")
    with cluster[1].connect() as raw:
        share.configure(raw, "g", start="earliest")
    with share.Member(cluster.bootstrap, "g", "t"):
        assert all(member.try_acknowledge(jobs[1:3]).values())
    member.disconnect()
    assert finish(cluster.bootstrap, 10 - first) == dict.fromkeys(
        range(first, 10), 1)


def test_a_backup_has_the_open_records(cluster, tmp_path):
    member, _ = work(cluster)
    backup(cluster[3], tmp_path / "backup")
    member.close()
    with restored(tmp_path / "backup") as node:
        assert finish(node.bootstrap, 3) == {1: 1, 2: 1, 7: 2}


def test_a_leader_without_a_majority_stops_with_unstored_changes(cluster):
    member, jobs = work(cluster)
    leader = cluster.leader("t")
    for node in cluster.others(leader):
        node.kill()
    assert all(member.try_acknowledge(jobs[1:3]).values())
    leader.stop(60)
    member.disconnect()
