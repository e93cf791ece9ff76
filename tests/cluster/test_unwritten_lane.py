"""A partition whose journal has records, but which has none itself."""
import random

from ask import new_producer
from chaos_power import PoweredCluster
from cluster import until

CONFIG = 'topics = { t = { partitions = 2, partitioner = "away" } }'


def test_it_has_a_leader_after_a_power_cut():
    with PoweredCluster(3, CONFIG) as cluster:
        (cluster.plugins / "away.lua").write_text(
            "return function() return 1 end")
        cluster.start().wait_in_sync("t", copies=3)
        with cluster[1].connect() as connection:
            producer = new_producer(connection)
        cluster.produce("t", [b"moved"], producer=(*producer, 0))
        for node in cluster:
            node.process.kill()
        for node in cluster:
            node.kill()
            node.lose_unsynced("nothing", random.Random(1))
        cluster.start().wait_in_sync("t", copies=3)
        # The high watermark returns when the followers have fetched.
        until("the record", lambda: cluster.read("t", 1))
        assert cluster.read("t", 1) == [(0, b"moved")]
        assert cluster.read("t", 0) == []
