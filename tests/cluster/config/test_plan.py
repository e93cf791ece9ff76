"""`tidemark plan` asks the cluster, not the file or one broker."""
import json
import time

import calls
from cluster import until

TOPICS = """topics = { all = { replication_factor = 3 },
  spread = { partitions = %d, replication_factor = 1, %s } }
"""


def test_a_file_of_topics_is_planned_against_all_brokers(cluster, tmp_path):
    node = cluster[1]
    config = tmp_path / "topics.lua"
    where = ("--config", config, "--data", node.data)

    def plan(text, status):
        config.write_text(text)
        out = node.cli("plan", *where, "--json", status=status).stdout
        return [json.loads(line) for line in out.splitlines()]

    config.write_text(TOPICS % (3, ""))
    node.cli("apply", *where, "--yes")
    cluster.wait_in_sync("all", copies=3)
    assert len({cluster.leader("spread", i) for i in range(3)}) == 3
    for index in range(3):
        cluster.produce("spread", [b"v"] * 10, index, key=b"k",
                        timestamp=int(time.time() - 7200) * 1000)

    def commit():
        with cluster.controller().connect() as connection:
            return calls.commit(connection, "g", "spread", 4) == 0
    until("a commit", commit)

    retention, keys, setting = plan(
        TOPICS % (3, "config = { ['retention.ms'] = '1h' },"
                     "partitioner = inline 'return function() return 0 end'")
        + "limits = { groups = 7 }", 2)
    assert retention["deletes"].pop("freed_bytes") > 0
    assert retention["deletes"] == {
        "held_bytes": 0, "records": 30, "at_once": 30, "exact": True,
        "topic": "spread", "unread": [{"group": "g", "records": 26}]}
    assert (keys["keys"], keys["keys_moved"]) == (30, 20)
    assert (setting["name"], setting["brokers"]) == ("limits.groups", [1, 2, 3])

    # Nobody can count the records of a partition without a leader.
    next(other for other in cluster.others(node)
         if other is not cluster.controller()).stop()
    row, = plan(TOPICS % (3, "config = { ['retention.ms'] = '1h' }"), 2)
    assert (row["deletes"]["records"], row["deletes"]["exact"]) == (20, False)


def test_a_declared_minimum_survives_more_replicas(cluster, tmp_path):
    config = tmp_path / "topics.lua"
    where = ("--config", config, "--data", cluster[1].data)
    for topic in ("replication_factor = 1", "replication_factor = 3, "
                  "config = { ['min.insync.replicas'] = 1 }"):
        config.write_text("topics = { grows = { " + topic + " } }")
        cluster[1].cli("apply", *where, "--yes")
    cluster[1].cli("plan", *where, status=0)


def test_brokers_with_different_defaults_are_named(new_cluster, tmp_path):
    """From level 9 on, all use the same ones: see test_defaults.py."""
    cluster = new_cluster(**{"cluster.max_feature_level": 8})
    cluster[3].settings["log.retention.ms"] = 86400000
    cluster.start()
    config = tmp_path / "topics.lua"
    config.write_text("topics = {}")

    def plan():
        return cluster[1].cli("plan", "--config", config, "--data",
                              cluster[1].data).stdout
    until("the plan names broker 3", lambda: (
        "broker 3 runs with 1d; the brokers have different defaults" in plan()))


def test_fewer_replicas_are_a_loss(cluster, tmp_path):
    node = cluster[1]
    config = tmp_path / "topics.lua"
    where = ("--config", config, "--data", node.data)
    config.write_text("topics = { free = {}, t = { replication_factor = 3 } }")
    node.cli("apply", *where, "--yes")
    assert ("free = { partitions = 1 },\n"
            "  t = { partitions = 1, replication_factor = 3 },"
            ) in node.cli("export", *where).stdout

    config.write_text("topics = { free = { replication_factor = 1 }, t = {} }")
    done = node.cli("apply", *where, "--yes", status=1)
    assert "warning: this would delete 2 of 3 replicas" in done.stdout
    assert "with --allow-delete" in done.stderr
    node.cli("apply", *where, "--yes", "--allow-delete")
    assert "replication_factor = 1" in node.cli("export", *where).stdout
