"""Idle brokers send few messages, and still notice failures."""
import network

from cluster import until
from reports import status, wait_said
from traffic import ONE_LOOP, Counter


def test_only_the_links_of_the_controller_are_busy(new_cluster):
    cluster = new_cluster(9, network=Counter, **ONE_LOOP).start()
    cluster.wait_in_sync(cluster.create("t", 18))
    cluster.network.wait_calm(busy=4 * 8)  # Raft and heartbeats, both ways
    old = cluster.controller()
    until("each status has the levels of all brokers", lambda: all(
        row.get("supported_level")
        for node in cluster for row in status(node)["broker"]))

    silent = (old, cluster.others(old)[0])
    for node in silent:
        node.pause()
    for node in silent:
        wait_said(f"fenced broker {node.id}, because it has not answered",
                  *cluster)
    for index in range(18):
        cluster.leader("t", index)


def test_a_cut_between_two_idle_followers_is_noticed(new_cluster):
    cluster = new_cluster(5, network=network.cuttable, **ONE_LOOP).start()
    cluster.wait_in_sync(cluster.create("t", 5, 5))
    one, other, *_ = cluster.others(cluster.controller())

    def silences(node, peer):
        return node.log.read_text().count(f"could not reach node {peer.id} ")

    before = silences(one, other), silences(other, one)
    cluster.network.cut(one, other)
    until("both log the cut", lambda: silences(one, other) > before[0] and
          silences(other, one) > before[1])
    cluster.network.heal()
    for index in range(5):
        cluster.produce("t", [b"again"], index)
    cluster.wait_in_sync("t")
