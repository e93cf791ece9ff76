"""A broker at one of its limits: the commands and the status name it."""
import contextlib
import json
import os
import resource
import sqlite3

import pytest

import calls
from cluster import until
from network import Namespaces
from node import Closed
from securing import add_secure_listener
from slow import blocking


def single(new_cluster, **more):
    cluster = new_cluster(1, **more)
    cluster.configure(peers=[])
    return cluster[1]


@contextlib.contextmanager
def crowded(node):
    """Holds connections, and opens more until the broker refuses one."""
    with contextlib.ExitStack() as stack:
        def is_refused():
            try:
                stack.enter_context(node.connect()).call("ApiVersions", 0)
            except (Closed, OSError):
                return True
            return False
        until("a connection is refused", is_refused, pause=0)
        yield


def refusals(node):
    """{cause: text and remedy}"""
    lines = node.cli("cluster", "status", "--json").stdout.splitlines()
    return {row["cause"]: f"{row['text']} -> {row['remedy']}"
            for row in map(json.loads, lines)
            if row.get("problem") == "connections"}


def test_commands_name_the_limit_of_connections(new_cluster):
    node = single(new_cluster, **{"limits.connections": 8}).start()
    assert not refusals(node)
    with crowded(node):
        server = ("--server", node.bootstrap)
        for command in ("doctor",), ("topic", "list"), ("cluster", "status"):
            done = node.cli(*command, *server, status=1)
            assert "limits.connections" in done.stdout + done.stderr
            assert "Kafka broker" not in done.stdout + done.stderr
        said = node.cli("doctor", "--data", node.data, status=1).stdout
        assert "8 are allowed (limits.connections)" in said
        assert "use this address" not in said
        assert node.cli("sql", "--csv", "select count(*) from connections",
                        "--data", node.data).stdout.split()[1] == "8"
        assert "raise limits.connections" in refusals(node)["limit"]


def test_commands_name_the_limit_at_a_secure_listener(new_cluster):
    node = single(new_cluster, **{"limits.connections": 8})
    add_secure_listener(node)
    node.start()
    until("the CA is there", (node.data / "ca.crt").exists)
    with crowded(node):
        said = node.cli("topic", "list", "--server", node.secure, status=1)
        assert "limits.connections" in said.stderr
        said = node.cli("doctor", status=1).stdout
        assert "limits.connections" in said and "advertise" not in said


def test_the_status_names_a_low_limit_of_open_files(new_cluster):
    node = single(new_cluster).start(before=("prlimit", "--nofile=200:200"))
    with crowded(node):
        assert "100 are allowed (half of ulimit -n)" in refusals(node)["files"]


def test_the_status_names_a_lack_of_descriptors(new_cluster):
    node = single(new_cluster).start()
    pid = node.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE,
                     (len(os.listdir(f"/proc/{pid}/fd")) + 8, limits[1]))
    with crowded(node):
        said = node.cli("doctor", "--server", node.bootstrap, status=1).stdout
        assert "ulimit -n" in said and "Kafka broker" not in said
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    assert "ulimit -n" in refusals(node)["descriptors"]


if os.environ["OWN_NETWORK"] == "1":  # connections from loopback do not count
    def test_the_status_names_an_address_at_its_limit(new_cluster):
        node = single(new_cluster, network=Namespaces,
                      **{"limits.connections_per_ip": 4}).start()
        with crowded(node):
            rows = calls.ask(node.data / "admin.sock",
                             {"verb": "live.problems"})
        text, = [row["text"] for row in rows if row.get("cause") == "address"]
        assert f"{node.network.net}.254" in text
        assert "limits.connections_per_ip" in text


def refusal_of_backlog(node):
    """Commits until the rows for meta.db fill their memory. Returns the
    message with which the broker then refuses a change."""
    with node.connect() as connection:
        until("a commit is refused", lambda: connection.call(
            "OffsetCommit", 7, GroupId="g", Topics=[{
                "Name": "t", "Partitions": [
                    {"PartitionIndex": 0, "CommittedOffset": 1,
                     "CommittedMetadata": "x" * 30000}] * 30}])["Topics"][0][
                         "Partitions"][0]["ErrorCode"], pause=0)
        return connection.call("CreateTopics", 7, timeoutMs=15000, Topics=[{
            "Name": "u", "NumPartitions": 1, "ReplicationFactor": 1
            }])["Topics"][0]["ErrorMessage"]


@pytest.mark.parametrize("is_locked", [False, True])
def test_a_full_backlog_blames_a_lock_only_if_there_is_one(new_cluster,
                                                           is_locked):
    node = single(new_cluster, **{"coordinator.offset_metadata": "32KiB"})
    node.start(**blocking(node, 120, "write", "/meta.db"))
    with node.connect() as connection:
        calls.create(connection, "t", 1)
    with contextlib.closing(sqlite3.connect(node.data / "meta.db",
                                            timeout=60)) as shell:
        if is_locked:
            shell.execute("begin immediate")
        else:
            (node.folder / "arm").touch()
        said = refusal_of_backlog(node)
        if is_locked:
            node.wait_says("trying again")
            said = refusal_of_backlog(node)
    assert ("holds its lock" if is_locked else "faster than") in said
