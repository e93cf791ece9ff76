"""A log loses its tail, and new records take those offsets before a member
loads the queue again."""
import random

import pytest

import backups
import calls
import records
import share
from cluster import until
from node import Node
from placing import reassign
from queueing import SLOW_ROUTER
from share_calls import alter

pytestmark = pytest.mark.slow


def work(bootstrap, count, unfinished=0):
    with share.Member(bootstrap, "t", "t") as member:
        jobs = member.take(count)
        member.acknowledge(jobs[unfinished:])
    return sorted(share.offsets(jobs))


@pytest.mark.parametrize("how", ["work", "reset", "conversion"])
def test_after_a_power_cut(how):
    with Node() as node:
        with node.start(journal=True).connect() as raw:
            calls.create(raw, "t", **{"tidemark.flush": "async"})
            calls.append(raw, "t", records.batch([b"lost"] * 5))
            if how == "conversion":
                assert calls.commit(raw, "t", "t", 5) == 0
                share.Member(node.bootstrap, "t", "t").close()
            else:
                assert alter(raw, "t", 5 if how == "reset" else 0) == 0
        if how == "work":
            work(node.bootstrap, 5)
        node.restore(node.power_cut().left("nothing", random.Random(0)))
        with node.start().connect() as raw:
            first = calls.produce(raw, "t", records.batch([b"new"] * 8))
        if first["BaseOffset"] > 0:
            pytest.skip("the log was synced before the cut")
        assert work(node.bootstrap, 8) == list(range(8))


def stop_the_follower(cluster):
    cluster.create("t", factor=2, **{"min.insync.replicas": "1"})
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"kept"] * 2)
    leader = cluster.leader("t")
    behind, = (node for node in cluster.others(leader)
               if (node.data / "log" / "t-0").exists())
    behind.stop()
    return leader, behind


def elect(cluster, node):
    until("the partition is offline", lambda: node.sql(
        "select 1 from partitions where topic = 't' and leader > 0") == [])
    cluster.controller().cli("cluster", "elect", "t", "--partition", 0,
                             "--broker", node.id, "--yes")


@pytest.mark.parametrize("how", ["election", "recover"])
def test_with_a_replica_that_is_behind(cluster, how):
    leader, behind = stop_the_follower(cluster)
    cluster.produce("t", [b"lost"] * 3)
    with leader.connect() as raw:
        share.configure(raw, "t", start="earliest")
    work(cluster.bootstrap, 5, unfinished=1)
    leader.stop()
    behind.start()
    until("it has the queue", lambda: behind.sql(
        "select next_offset, open_records from queue_positions") == [(5, 1)])
    if how == "recover":
        for node in cluster.running():
            node.stop()
        behind.cli("cluster", "recover", "--yes", "--data", behind.data)
        behind.start()
    else:
        elect(cluster, behind)
    cluster.produce("t", [b"new"] * 4)
    assert work(behind.bootstrap, 5) == [0, 2, 3, 4, 5]


def test_after_the_restore_of_a_partial_backup(cluster, tmp_path):
    cluster.create("t", factor=1)
    cluster.produce("t", [b"kept"] * 2)
    leader, folder = cluster.leader("t"), tmp_path / "backup"
    backups.backup(leader, folder)
    cluster.produce("t", [b"lost"] * 3)
    with leader.connect() as raw:
        share.configure(raw, "t", start="earliest")
    work(cluster.bootstrap, 5, unfinished=1)
    leader.stop()
    backups.refused(cluster.controller(), folder, "--partial",
                    "--timeout", "2s")
    with backups.restored(folder) as node:
        backups.write(node, "t", *[b"new"] * 4)
        assert work(node.bootstrap, 5) == [0, 2, 3, 4, 5]


def test_while_the_old_leader_still_routes_that_tail(new_cluster):
    cluster = new_cluster(config="""groups = { t = { queue = {
      start = "earliest", router = "slow" } } }""")
    (cluster.plugins / "slow.lua").write_text(SLOW_ROUTER)
    cluster.start()
    leader, behind = stop_the_follower(cluster)
    with share.Member(leader.bootstrap, "t", "t") as member:
        member.acknowledge(member.take(2))
        session, = member.sessions.values()
        cluster.produce("t", [b"lost"] * 8000)
        session.start_fetch({}, wait=30000)
        leader.wait_says("the read is under way")
        leader.pause()
        behind.start()
        elect(cluster, behind)
        # As the preferred replica, the old leader would lead again after 5 s,
        # and a slow read would then rightly deliver the new records.
        assert reassign(behind, "t", [behind.id, leader.id]) == 0
        cluster.produce("t", [b"new"] * 4)
        leader.resume()
        session.connection.socket.settimeout(120)  # the router is slow
        member.try_acknowledge(share.jobs_of(session.finish_fetch()))
    cluster.wait_in_sync("t")
    behind.stop()
    assert work(leader.bootstrap, 4) == [2, 3, 4, 5]
