"""What brokers report: commands, SQL, HTTP pages and logs."""
import collections
import contextlib
import http.client
import json
import re

from cluster import until
from node import free_port

QUICK = {"coordinator.initial_rebalance_delay": "0",
         "cluster.replica_lag": "30s"}

ALARMS = ("out of the in-sync replicas", "fenced broker", "replica ended at",
          "lost their data", "gives up")


def rows(node, *args, **more):
    done = node.cli(*args, "--json", "--server", node.bootstrap, **more)
    return [json.loads(line) for line in done.stdout.splitlines()]


def sql(node, query):
    return [tuple(row.values()) for row in rows(node, "sql", query)]


def status(node, code=None):
    """The rows of `cluster status`, by their kind."""
    kinds = collections.defaultdict(list)
    for row in rows(node, "cluster", "status", status=code):
        kinds[row["kind"]].append(row)
    return kinds


def get(node, path):
    with contextlib.closing(http.client.HTTPConnection(
            node.settings["listeners.2.bind"], timeout=60)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def wait_said(text, *nodes):
    until(text, lambda: any(text in node.log.read_text() for node in nodes))


def partition_states(cluster):
    """The leader, its epoch and the ISR of each partition of "t"."""
    return {p["PartitionIndex"]: (p["LeaderId"], p["LeaderEpoch"],
                                  sorted(p["IsrNodes"]))
            for p in cluster[1].metadata("t")["Topics"][0]["Partitions"]}


def alarms(cluster):
    return [line for node in cluster
            for line in node.log.read_text().splitlines()
            if any(alarm in line for alarm in ALARMS)]


def terms(cluster):
    """A follower that has missed heartbeats logs the same term again."""
    return {term for node in cluster for term in re.findall(
        r"is the controller, in term (\d+)", node.log.read_text())}


def listen_for_prometheus(cluster):
    """Gives each broker an HTTP listener from its next start on, and returns
    their addresses."""
    targets = []
    for node in cluster:
        host = node.bootstrap.rpartition(":")[0]
        targets.append(f"{host}:{free_port(host)}")
        node.settings |= {"listeners.2.name": "ADMIN",
                          "listeners.2.bind": targets[-1],
                          "listeners.2.http": "true"}
    return targets
