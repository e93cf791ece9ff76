"""A view on three brokers has the leaders and offsets of its source."""
import json

import calls
from cluster import until
from consumers import Consumer, assignment, rebalance
from two_configs import apply

CONFIG = """
topics = { orders = { partitions = 3 } }
views = { eu = { from = "orders", where = { key = "eu" } } }
groups = { g = { assignor = "behind" } }
"""
# Fails for a wrong lag. The member then keeps the leader's plan.
BEHIND = """return { api = 1, assign = function(group, topics)
  local plan = {}
  for _, p in ipairs(tm.assign.each(group, topics)) do
    assert(p.lag == (p.id == 1 and 3 or 2))
    tm.assign.give(plan, group.members[1], p)
  end
  return plan
end }"""


def lag(node):
    return [tuple(json.loads(line).values()) for line in node.cli(
        "sql", "--data", node.data, "--json",
        "select topic, partition, lag, behind_ms > 0 from lag order by 2"
        ).stdout.splitlines()]


def test_a_view_follows_the_leaders_of_its_source(new_cluster, tmp_path):
    cluster = new_cluster(
        config="coordinator = { initial_rebalance_delay = '0ms' }")
    cluster.start()
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins" / "behind.lua").write_text(BEHIND)
    apply(tmp_path, cluster[1].data, CONFIG)
    cluster.wait_in_sync("orders")
    for index in range(3):
        cluster.produce("orders", [b"a", b"b", b"c"], index)

    with cluster.controller().connect() as raw:
        for index in 0, 2:
            until("the commit", lambda at=index: calls.commit(
                raw, "g", "eu", 1, at) == 0)
        member = Consumer(raw, "g", ["eu"])
        until("the assignor's plan", lambda: (
            rebalance([member], assignment({"eu": [1]})) and
            member.owned == {"eu": [0, 1, 2]}))
    wanted = [("eu", 0, 2, 1), ("eu", 1, 3, 1), ("eu", 2, 2, 1)]
    until("the lag", lambda: lag(cluster[2]) == wanted)

    old = cluster.leader("eu")
    assert old is cluster.leader("orders")
    old.stop()
    new = cluster.leader("eu")
    assert new is cluster.leader("orders")
    assert cluster.at_leader("eu", 0, lambda raw: raw.call(
        "ListOffsets", 4, ReplicaId=-1, Topics=[{"Name": "eu", "Partitions": [
            {"PartitionIndex": 0, "Timestamp": -1}]}]
        )["Topics"][0]["Partitions"][0])["Offset"] == 3

    # The stopped broker misses the deletion, and a topic takes the name.
    with new.connect() as raw:
        calls.delete(raw, "eu")
    cluster.create("eu", factor=2)
    cluster.start()
    until("the topic", lambda: old.sql(
        "select partitions, view_of from topics where name = 'eu'") == [
            (1, None)])
    assert old.sql("select * from offsets") == []
