"""A stored group with group.protocol=consumer, on every broker of a cluster."""
import pytest

from cluster import until
from heartbeats import Member, settle
from metadata import commit_until_the_log_is_cut
from reports import rows, sql

STORED = ("select * from groups join group_members using (group_id)"
          " order by place")


@pytest.mark.slow
def test_a_snapshot_brings_the_group_and_the_tools_outlive_the_controller(
        new_cluster):
    cluster = new_cluster(3, **{"coordinator.consumer_session": "10m"})
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    late = cluster.others(cluster.controller())[0]
    late.pause()
    cluster.wait_brokers()
    topic = cluster.create("t", 12)
    with cluster.controller().connect() as raw:
        members = settle([Member(raw, "k", [topic]) for _ in range(3)], 4, 4, 4)
    commit_until_the_log_is_cut(cluster, topic)
    late.resume()
    late.wait_says("installed a snapshot")
    cluster.wait_brokers()
    old = cluster.controller()
    with old.connect() as raw:
        for member in members:
            member.connection = raw
        members.pop(0).leave()
        settle(members, 6, 6)
    until("all brokers have the same rows",
          lambda: all(n.sql(STORED) == old.sql(STORED) for n in cluster))
    assert len(late.sql(STORED)) == 2
    old.kill()
    cluster.controller()
    owners = sorted((index, m.id) for m in members for index in m.indexes)
    for node in cluster.running():
        until("SQL shows the owners", lambda node=node: owners == sql(
            node, "select partition, owner from lag where group_id = 'k'"
            " order by 1"))
        told, = rows(node, "group", "describe", "k")
        assert (told["state"], told["epoch"]) == ("Stable", members[0].epoch)
