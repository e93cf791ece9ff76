"""Kafka's own command-line tools, started at brokers that are not the
controller."""
import json
import re
import subprocess

import pytest

import calls
from clients import java
from cluster import until
from placing import create_on, moves


@pytest.fixture
def tool(shared):
    def run(name, *args):
        node = shared.others(shared.controller())[0]
        done = subprocess.run(
            java(f"org.apache.kafka.tools.{name}", "--bootstrap-server",
                 node.bootstrap, *map(str, args)),
            text=True, capture_output=True, timeout=120)
        assert done.returncode == 0, done
        return done.stdout
    return run


def test_tools_move_a_partition_elect_its_leader_and_show_it(
        shared, tool, tmp_path):
    create_on(shared[1], "t", [1, 2])
    shared.produce("t", [b"a"])
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": "t", "partition": 0, "replicas": [3, 1]}]}))
    move = ("reassign.ReassignPartitionsCommand", "--reassignment-json-file",
            plan)
    assert "Successfully started" in tool(*move, "--execute")
    until("the move is complete", lambda: not any(map(moves, shared)))
    assert "t-0 is completed" in tool(*move, "--verify")
    assert "t-0" in tool("LeaderElectionCommand", "--election-type",
                         "preferred", "--topic", "t", "--partition", 0)
    assert re.search(r"Leader: 3\tReplicas: 3,1\tIsr: (3,1|1,3)",
                     tool("TopicCommand", "--describe", "--topic", "t"))
    assert shared.read("t") == [(0, b"a")]


def test_kafka_metadata_quorum_shows_three_voters(shared, tool):
    lines = tool("MetadataQuorumCommand", "describe", "--replication")
    rows = [line.split() for line in lines.splitlines()[1:]]
    assert sorted(row[0] for row in rows) == ["1", "2", "3"]
    assert [row[-1] for row in rows] == ["Leader", "Follower", "Follower"]


def test_kafka_consumer_groups_shows_the_lag_at_all_leaders(shared, tool):
    shared.create("lag", 3)
    for index in range(3):
        shared.produce("lag", [b"a"] * 5, index)
        until("the commit", lambda i=index: calls.commit(
            shared.controller(), "g", "lag", i, partition=i) == 0)
    lines = tool("consumer.group.ConsumerGroupCommand", "--describe",
                 "--all-groups", "--timeout", 100_000)
    assert sorted(re.findall(r"g +lag +(\d) +\d +5 +(\d)", lines)) == [
        ("0", "5"), ("1", "4"), ("2", "3")]
