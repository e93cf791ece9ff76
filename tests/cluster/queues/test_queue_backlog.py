"""Queues without workers show their backlog."""
import json

import pytest

import share
from cluster import until
from damage import restart


def wait_queues(node, *wanted):
    query = "select partition, backlog, workers from queues order by 1"
    until(f"the queues are {wanted}", lambda: wanted == tuple(
        tuple(json.loads(line).values())
        for line in node.cli("sql", "--json", query).stdout.splitlines()))


def doctor(node):
    return node.cli("doctor", "--data", node.data, status=None).stdout


@pytest.mark.parametrize("brokers", [
    pytest.param(1, marks=pytest.mark.slow), 3])
def test_jobs_show_while_no_worker_runs(new_cluster, brokers):
    cluster = new_cluster(brokers).start()
    node = cluster[brokers]
    cluster.leader(cluster.create("jobs"))
    with share.Member(node.bootstrap, "mail", "jobs") as member:
        until("the queue has its start", lambda: member.fetch() or node.sql(
            "select 1 from queue_positions"))
        cluster.produce("jobs", [b"a", b"b", b"c"])
        member.acknowledge(member.take(3)[:1])
        wait_queues(node, (0, 2, 1))
        assert "no worker" not in doctor(node)
    cluster.produce("jobs", [b"d"] * 3998)
    wait_queues(node, (0, 4000, 0))

    restart(cluster, lambda: None)
    until("the doctor tells", lambda: 'group "mail" has no worker for topic '
          '"jobs": 4,000 jobs wait' in doctor(node))
    node.cli("topic", "alter", "jobs", "--partitions", 2, "--yes",
             "--server", node.bootstrap)
    cluster.produce("jobs", [b"e"], 1)
    node.cli("topic", "trim", "jobs", "--partition", 0, "--before", 3001,
             "--yes", "--server", node.bootstrap)
    wait_queues(node, (0, 1000, 0), (1, 1, 0))

    node.cli("group", "delete", "mail", "--yes")
    wait_queues(node)
    assert "no worker" not in doctor(node)
