"""kafka-python 3 takes a new producer id after each rejection, while brokers
are killed and its split batches are in flight. No record is stored twice."""
import pytest

from cluster import until
from rejections import BY_KEY, check, producing
from sifting import OBEY, write_plugins

CONFIG = """
topics = { t = { partitions = 3, partitioner = "by-key",
                 serializers = { "obey" } } }
"""
# The client does not retry a batch of its old id; its outcome stays unknown.
UNKNOWN = {"NotLeaderForPartitionError", "NotLeaderOrFollowerError",
           "KafkaConnectionError", "RequestTimedOutError",
           "LeaderNotAvailableError", "NotEnoughReplicasError",
           "NotEnoughReplicasAfterAppendError"}


@pytest.mark.parametrize("env,kills", [
    ("new", 1), pytest.param("newest", 3, marks=pytest.mark.slow)])
def test_rejections_across_a_failover(new_cluster, record_property, env, kills):
    cluster = new_cluster(3, CONFIG)
    write_plugins(cluster.plugins, obey=OBEY, **{"by-key": BY_KEY})
    cluster.start().wait_in_sync("t", copies=3)
    homes = [[], [], []]

    def read(index):
        homes[index] += [value for _, value in
                         cluster.read("t", index, len(homes[index]))]
        return len(homes[index])

    def wait_progress():
        mark = read(0)
        until("new records are stored", lambda: read(0) > mark + 500, 120)

    with producing(env, cluster.bootstrap, "t", 0) as reports:
        for index in range(kills):
            wait_progress()
            leader = cluster.leader("t", index)
            leader.kill()
            wait_progress()
            cluster.start(leader).wait_in_sync("t")
    for index in range(3):
        read(index)
    others = check(reports, homes)
    assert {error.split(":")[0] for error in others.values()} <= UNKNOWN, set(
        others.values())
    found = {value.decode() for home in homes for value in home}
    record_property("told", f"of {len(reports)} records, {len(others)} had an "
                    f"unknown outcome; {len(found & others.keys())} are stored")
