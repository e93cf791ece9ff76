"""Moves keep good copies, obey Kafka's throttles, and respect racks."""
import json
import subprocess

import pytest

from clients import java
from cluster import until
from placing import create_on, moves, reassign

TOPIC, BROKER = 2, 4
SET, DELETE = 0, 1
INVALID_CONFIG, INVALID_REQUEST = 40, 42


def alter(node, kind, name, config, value):
    """Sets a config, or deletes it with None; the error code."""
    return node.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": kind, "ResourceName": str(name), "Configs": [{
            "Name": config, "Value": value,
            "ConfigOperation": DELETE if value is None else SET}]}])[
                "Responses"][0]["ErrorCode"]


def throttles(node):
    """The configs that clients have set for this broker."""
    answer = node.call("DescribeConfigs", 4, Resources=[{
        "ResourceType": BROKER, "ResourceName": str(node.id),
        "ConfigurationKeys": None}])
    return {c["Name"]: c["Value"] for c in answer["Results"][0]["Configs"]
            if c["ConfigSource"] == 2}


def fill(cluster, *topics):
    for topic in topics:
        create_on(cluster[1], topic, [1])
        for _ in range(20):
            cluster.produce(topic, [b"x" * 50_000])


def moving(cluster):
    return {move[0] for node in cluster.running() for move in moves(node)}


def replicas(cluster, topic):
    return [p["ReplicaNodes"] for p in cluster.running()[0].metadata(topic)[
        "Topics"][0]["Partitions"]]


def test_a_move_to_fewer_replicas_waits_for_one_that_is_down(cluster):
    create_on(cluster[1], "t", [1, 2, 3], **{"min.insync.replicas": 1})
    cluster.produce("t", [b"a"])
    cluster[2].kill()
    until("broker 2 is out", lambda: sorted(
        cluster.partition("t").get("IsrNodes")) == [1, 3])
    assert reassign(cluster[1], "t", [1, 2]) == 0
    cluster.produce("t", [b"b"])
    assert moves(cluster[1]) == [("t", [1, 2, 3], [], [3])]
    assert len(cluster[3].on_disk("t")) == 2
    cluster.start()
    until("the move is complete", lambda: not moving(cluster))
    assert cluster[2].on_disk("t") == cluster[1].on_disk("t")
    until("broker 3 has deleted its copy",
          lambda: not (cluster[3].data / "log" / "t-0").exists())


@pytest.mark.parametrize("side, broker, listed", [
    ("leader", 1, "0:1"), ("follower", 2, "*")])
def test_a_throttle_holds_back_only_its_replicas(shared, side, broker, listed):
    slow, fast = f"slow-{side}", f"fast-{side}"
    rate = f"{side}.replication.throttled.rate"
    fill(shared, slow, fast)
    assert alter(shared[3], TOPIC, slow,
                 f"{side}.replication.throttled.replicas", listed) == 0
    assert alter(shared[broker], BROKER, broker, rate, "10") == 0
    assert throttles(shared[broker]) == {rate: "10"}
    assert reassign(shared[1], slow, [1, 2]) == 0
    until("the first batch arrives", lambda: shared[2].on_disk(slow))
    assert reassign(shared[1], fast, [1, 2]) == 0
    until("only the throttled move is left", lambda: moving(shared) == {slow})
    assert len(shared[2].on_disk(slow)) == 1
    assert alter(shared[broker], BROKER, broker, rate, "100000000") == 0
    until("the higher rate ends the move", lambda: not moving(shared))
    assert shared[2].on_disk(slow) == shared[1].on_disk(slow)
    assert alter(shared[broker], BROKER, broker, rate, None) == 0
    assert throttles(shared[broker]) == {}


def test_bad_throttles_are_refused(shared):
    rate = "leader.replication.throttled.rate"
    shared.create("bad")
    for value in ("0", "-5", "fast"):
        assert alter(shared[1], BROKER, 1, rate, value) == INVALID_CONFIG
    for name in ("", "9"):
        assert alter(shared[1], BROKER, name, rate, "5") == INVALID_REQUEST
        assert alter(shared[1], BROKER, name, rate, None) == 0
    listed = "leader.replication.throttled.replicas"
    assert alter(shared[1], TOPIC, "bad", listed, "0-1") == INVALID_CONFIG


def test_kafkas_tool_throttles_a_move_and_clears_the_throttle(
        cluster, tmp_path):
    def tool(*args):
        return subprocess.run(
            java("org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
                 "--bootstrap-server", cluster[3].bootstrap,
                 "--reassignment-json-file", str(plan), *args),
            text=True, capture_output=True, timeout=120, check=True).stdout

    fill(cluster, "t")
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": "t", "partition": 0, "replicas": [2]}]}))
    assert "Successfully started" in tool("--execute", "--throttle", "10")
    cluster[1].stop()
    cluster.start()
    assert throttles(cluster[1])["leader.replication.throttled.rate"] == "10"
    assert moving(cluster) == {"t"}
    tool("--execute", "--additional", "--throttle", "100000000")
    until("the move is complete", lambda: not moving(cluster))
    assert "t-0 is completed" in tool("--verify")
    assert cluster[3].sql("select * from broker_configs") == []
    assert cluster[3].sql("select * from topic_configs") == []
    assert len(cluster.read("t")) == 20


def test_balance_and_leave_keep_each_partition_in_two_racks(new_cluster):
    cluster = new_cluster(4)
    racks = {1: "a", 2: "a", 3: "b", 4: "b"}
    for node in cluster:
        node.settings["node.rack"] = racks[node.id]
    cluster.start()

    def spread():
        return all({racks[i] for i in ids} == {"a", "b"}
                   for topic in ("t", "one-rack")
                   for ids in replicas(cluster, topic))

    cluster.create("t", 8, factor=2)
    create_on(cluster[1], "one-rack", [1, 2])
    cluster[1].cli("cluster", "balance", "--yes")
    assert spread()
    cluster[1].cli("cluster", "leave", 4, "--yes")
    assert spread()
    assert "The cluster is balanced" in cluster[1].cli(
        "cluster", "balance", "--yes").stdout
    assert spread()
