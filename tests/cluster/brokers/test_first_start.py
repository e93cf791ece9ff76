"""A first start is neither a crash nor a loss of disks."""
import time

import calls
import network
import pytest
import records
from cluster import until
from folders import said
from placing import create_on, elect_leaders, reassign


def lead_and_write(cluster, leader, follower, value):
    """Moves the leadership, and writes a record that is not committed."""
    reassign(cluster.controller(), "t", [leader.id, follower.id])
    assert elect_leaders(cluster.controller(), "t")["ErrorCode"] == 0
    until("the leader has changed", lambda: cluster.leader("t") is leader)
    cluster.at_leader("t", 0, lambda connection: calls.produce(
        connection, "t", records.batch([value]), acks=1))


@pytest.mark.slow
def test_an_uncommitted_tail_is_cut_without_a_warning(new_cluster):
    cluster = new_cluster(3, network=network.cuttable,
                          **{"cluster.replica_lag": "1h"}).start()
    one, other = cluster.others(cluster.controller())
    create_on(one, "t", [one.id, other.id])
    cluster.wait_in_sync("t")
    cluster.produce("t", [b"committed"])
    cluster.network.cut(one, other)
    lead_and_write(cluster, other, one, b"dropped")
    lead_and_write(cluster, one, other, b"kept")
    cluster.network.heal()
    until("the record is committed",
          lambda: cluster.read("t") == [(0, b"committed"), (1, b"kept")])
    assert "before a crash" not in said(other)
    assert not list(cluster.folder.rglob("*.cut"))


@pytest.mark.slow
def test_a_late_broker_causes_no_word_of_lost_disks(new_cluster):
    cluster = new_cluster(3)
    for node in cluster[1], cluster[2]:
        node.spawn()
        node.wait_says("forms only when every peer answers")
    time.sleep(2.5)  # the log takes a new reason after two seconds
    cluster[3].spawn()
    for node in cluster:
        node.wait_says("serves at")
        assert "disks are lost" not in said(node)
