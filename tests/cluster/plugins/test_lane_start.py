"""A lane begins only when no replica that could lead next has records that the
lane's leader lacks."""
import network
import pytest
import records
from ask import receive
from cluster import until
from lanes import PARTITIONS, TOPIC
from partitioning import (CONFIG, check_batches, new_splitter, reassign,
                          send_until_stored, write_plugin)
from placing import elect_leaders

TIMED_OUT = 7
NOT_ENOUGH_REPLICAS = 19


def start(new_cluster, lag):
    """Gives the cluster, the leader of lane 0, its successor and the third."""
    cluster = write_plugin(new_cluster(
        3, CONFIG, network=network.cuttable, **{"cluster.replica_lag": lag}))
    first = cluster.start().controller()
    second, third = cluster.others(first)
    reassign(cluster, *[[first.id]] * PARTITIONS)
    reassign(cluster, [first.id, second.id, third.id])
    reassign(cluster, [second.id, first.id, third.id])
    assert cluster.leader(TOPIC) is first
    return cluster, first, second, third


def hand_over(cluster, first, second):
    assert elect_leaders(first, TOPIC)["ErrorCode"] == 0
    until("the leader has changed", lambda: cluster.leader(TOPIC) is second)


def send_briefly(node, data):
    """The error of a Produce that waits for one second."""
    with node.connect() as connection:
        connection.send("Produce", 9, Acks=-1, TimeoutMs=1000, TopicData=[{
            "Name": TOPIC, "PartitionData": [{"Index": 0, "Records": data}]}])
        return receive(connection)["ErrorCode"]


def test_a_lane_waits_for_a_follower_and_then_goes_on_without_it(new_cluster):
    """The partition is idle, so only the lane can make the follower leave."""
    cluster, first, second, third = start(new_cluster, "2s")
    client = new_splitter(first)
    cluster.network.cut(second, third)
    hand_over(cluster, first, second)

    def is_written():
        send_briefly(second, client.batch(0))
        return second.on_disk(TOPIC)

    until("the new leader writes the batch", is_written)
    assert third.id not in cluster.partition(TOPIC, 0, second)["IsrNodes"]
    send_until_stored(cluster, client, range(4))
    check_batches(cluster, 4)


@pytest.mark.slow
def test_a_lane_begins_when_a_cut_off_follower_returns(new_cluster):
    cluster, first, second, third = start(new_cluster, "1h")
    client = new_splitter(first)
    cluster.network.cut(second, third)
    hand_over(cluster, first, second)
    until("the batch times out",
          lambda: send_briefly(second, client.batch(0)) == TIMED_OUT)
    assert second.on_disk(TOPIC) == []
    cluster.network.heal()
    send_until_stored(cluster, client, range(4))
    check_batches(cluster, 4)


@pytest.mark.slow
def test_a_lane_with_too_few_replicas_says_so(new_cluster):
    cluster = write_plugin(new_cluster(3, CONFIG)).start()
    stays, goes = cluster.others(cluster.controller())
    reassign(cluster, [goes.id])
    reassign(cluster, [goes.id, stays.id])
    goes.stop()
    assert cluster.leader(TOPIC) is stays
    data = records.batch([b"s-0-"])
    until("the batch is refused",
          lambda: send_briefly(stays, data) == NOT_ENOUGH_REPLICAS)
    cluster.start()
    assert cluster.produce(TOPIC, [b"s-0-"]) == 0
