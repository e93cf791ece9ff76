"""Three brokers choose the same groups for /metrics, and any of them deletes
the unused ones."""

import re

import calls
import slow
from unused_groups import add_member, add_unused

from cluster import until
from reports import QUICK, get, sql, status


def serve_metrics(cluster, node):
    node.settings |= {
        "listeners.2.bind": cluster.network.address(),
        "listeners.2.name": "ADMIN",
        "listeners.2.http": "true",
    }


def by_group(node, name):
    found = re.findall(
        rf'^tidemark_group_{name}{{group="(.*?)",topic="t"}} (\S+)',
        get(node, "/metrics")[1],
        re.MULTILINE,
    )
    return {group: float(number) for group, number in found}


def test_sums_are_right_beside_unused_groups(new_cluster):
    cluster = new_cluster(3, **QUICK)
    for node in cluster:
        serve_metrics(cluster, node)
    cluster.start()
    cluster.create("t", 3, 1)
    for index in range(3):
        cluster.produce("t", [b"x"] * 5, index)
    controller = cluster.controller()
    follower = cluster.others(controller)[0]
    with controller.connect() as raw:
        add_member(raw, "with-member", "t")
        add_unused(controller.data, 20000, "t", 3)
        for index in range(3):
            assert calls.commit(raw, "with-assign", "t", 1, index) == 0
    for node in cluster:
        node.sql("select 1")  # it has applied all commands

    lags = [by_group(node, "lag_records") for node in cluster]
    assert len(lags[0]) == 10000
    assert set(lags[0]) == set(lags[1]) == set(lags[2])
    assert sum(lag["with-member"] for lag in lags) == 5
    assert sum(lag["with-assign"] for lag in lags) == 12
    # Only the leader of its one partition knows the age.
    knowing = [
        n for n in cluster if "with-member" in by_group(n, "lag_seconds")
    ]
    assert knowing == [cluster.leader("t", 0)]
    [problem] = status(follower, 0)["problem"]
    assert "--unused" in problem["remedy"]

    done = follower.cli(
        "group", "delete", "--unused", "1ms", "--yes", "--data", follower.data
    )
    assert "deleted 20,001 groups" in done.stdout
    for node in cluster:
        assert sql(node, "select group_id from groups") == [("with-member",)]
    assert status(follower, 0)["problem"] == []

    # Zero would hide the partition that has lost its leader.
    with controller.connect() as raw:
        for index in range(3):
            assert calls.commit(raw, "done", "t", 5, index) == 0
    assert by_group(controller, "lag_seconds")["done"] == 0
    follower.kill()
    until(
        "the age is unknown",
        lambda: "done" not in by_group(controller, "lag_seconds"),
    )


def test_a_page_gives_up_on_a_slow_disk(new_cluster):
    """The reads would take two minutes."""
    cluster = new_cluster(1, **{"storage.scan_rate": 0})
    node = cluster[1]
    disk = slow.SlowDisk(node.folder, read_mb=500)
    cluster.configure(peers=[])
    serve_metrics(cluster, node)
    node.spawn(**disk.env, SLOW_FORGETS=1)
    cluster.start()
    cluster.create("t", 1, 1)
    cluster.produce("t", [b"x" * 900_000])
    add_unused(node.data, 140, "t")
    node.stop()
    slow.evict(node.data.glob("log/t-0/*.log"))
    node.spawn(**disk.env, SLOW_FORGETS=1)
    cluster.start()
    until("the age is known", lambda: by_group(node, "lag_seconds"))
    disk.set(read_mb=1)
    assert len(by_group(node, "lag_records")) == 140
    ages = by_group(node, "lag_seconds")
    assert len(ages) < 140 and 0 not in ages.values()
