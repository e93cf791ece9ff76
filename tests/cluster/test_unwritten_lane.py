"""Power cuts while a partition or its journal has no records."""
import random

import pytest

import folders
from ask import new_producer
from chaos_power import PoweredCluster
from cluster import until

CONFIG = 'topics = { t = { partitions = 2, partitioner = "away" } }'


def cut_power(cluster):
    for node in cluster:
        node.process.kill()
    for node in cluster:
        node.kill()
        node.lose_unsynced("nothing", random.Random(1))


def test_it_has_a_leader_after_a_power_cut():
    with PoweredCluster(3, CONFIG) as cluster:
        (cluster.plugins / "away.lua").write_text(
            "return function() return 1 end")
        cluster.start().wait_in_sync("t", copies=3)
        with cluster[1].connect() as connection:
            producer = new_producer(connection)
        cluster.produce("t", [b"moved"], producer=(*producer, 0))
        cut_power(cluster)
        cluster.start().wait_in_sync("t", copies=3)
        # The high watermark returns when the followers have fetched.
        until("the record", lambda: cluster.read("t", 1))
        assert cluster.read("t", 1) == [(0, b"moved")]
        assert cluster.read("t", 0) == []


@pytest.mark.slow
def test_an_election_keeps_all_records_if_a_disk_is_lost_too():
    with PoweredCluster(3, CONFIG) as cluster:
        one, two, three = cluster
        (cluster.plugins / "away.lua").write_text(
            "return function() return 1 end")
        cluster.start().wait_in_sync("t", copies=3)
        cluster.produce("t", [b"stays"], index=1)
        cut_power(cluster)
        assert not list(one.data.glob("log/__lanes.t-1/*.log"))
        three.lose_disk()
        cluster.start(one, two)
        cluster.start(three)
        until("the partition waits for an operator", lambda: (
            "t", 1) in folders.elect_for_empty_copies(cluster, three))
        cluster.wait_in_sync("t", copies=3)
        until("the record", lambda: cluster.read("t", 1))
        assert cluster.read("t", 1) == [(0, b"stays")]
