"""Listeners on [::] and 0.0.0.0, in the tests' own network."""
import contextlib
import os
import socket
import subprocess
import urllib.request

import pytest

import acls
import calls
from cluster import until
from network import Loopback, Namespaces, ip
from wire import Connection

__test__ = os.environ["OWN_NETWORK"] == "1"


def single(new_cluster, *binds, config="", network=Namespaces, **more):
    """A broker without peers, which is not started."""
    cluster = new_cluster(1, network=network)
    cluster.configure(config, peers=[])
    for number, bind in enumerate(binds, 1):
        cluster[1].settings |= {f"listeners.{number}.bind": bind,
                                f"listeners.{number}.allow_insecure": "true"}
    cluster[1].settings |= more
    return cluster[1]


def told(address):
    with Connection(address) as raw:
        return raw.call("Metadata", 12, Topics=[])["Brokers"][0]["Host"]


def inside(node, *args):
    return subprocess.run([*node.place.enter, *map(str, args)], cwd=node.folder,
                          capture_output=True, text=True, timeout=60)


def test_an_ipv4_client_counts_as_ipv4(new_cluster):
    node = single(
        new_cluster, "[::]:9092", "[::]:9100",
        config='security = { mode = "enforce" }',
        **{"listeners.2.http": "true", "limits.connections_per_ip": 8}).start()
    host, client = f"{node.network.net}.1", f"{node.network.net}.254"
    assert told(node.bootstrap) == host
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://{host}:9100/health", timeout=60) as answer:
        assert answer.status == 200
    node.cli("acl", "allow", "User:ANONYMOUS", "all", "--topic", "t",
             "--host", client)
    with node.connect() as raw:
        calls.create(raw, "t", 1)
        [other] = node.metadata("u")["Topics"]
        assert other["ErrorCode"] == acls.DENIED[acls.TOPIC]
        for table in "connections", "audit":
            until(table, lambda table=table: f"\n{client}" in node.cli(
                "sql", "--csv", f"select address from {table}").stdout)
    with contextlib.ExitStack() as stack:
        for _ in range(9):
            stack.enter_context(node.connect())
        node.wait_says("connections_per_ip")
    assert "ffff:" not in node.told()


@pytest.mark.parametrize("host, has_ipv6", [
    ("::", True), ("::", False), ("::1", True)])
def test_the_commands_find_such_a_broker(new_cluster, host, has_ipv6):
    node = single(new_cluster, f"[{host}]:9092")
    if not has_ipv6:
        ip("address delete ::1/128 dev lo\n", node.place.enter)
    node.spawn()
    until("it runs", lambda: inside(
        node, node.program, "topic", "create", "t",
        "--data", node.data).returncode == 0)
    done = inside(node, node.program, "doctor", "--data", node.data)
    assert done.returncode == 0, done
    assert f"[{host}]:9092" in node.cli("cluster", "status").stdout


def test_an_ipv4_listener_keeps_its_port(new_cluster):
    node = single(new_cluster, "[::]:9092", "0.0.0.0:9092",
                  **{"listeners.2.advertise": "v4.test"}).start()
    assert told(node.bootstrap) == "v4.test"


def test_another_program_keeps_its_ipv4_port(new_cluster):
    with socket.create_server(("0.0.0.0", 0)) as other:
        port = other.getsockname()[1]
        node = single(new_cluster, f"[::]:{port}", network=Loopback)
        node.bootstrap = f"::1:{port}"
        node.start().wait_says("serves only IPv6")
        assert told(node.bootstrap) == "::1"


def test_peers_on_ipv4_loopback_need_no_tls(new_cluster):
    cluster = new_cluster(2)
    for node in cluster:
        port = 9200 + node.id  # other tests take ports from 10000 on
        node.place.peers = f"127.0.0.1:{port}"
        node.settings["cluster.bind"] = f"[::]:{port}"
    cluster.configure()
    cluster.start()


def test_overlapping_listeners_are_named(new_cluster):
    node = single(new_cluster, "0.0.0.0:9092", "127.0.0.1:9092")
    node.spawn()
    assert node.ended() != 0
    assert "listener 1 has the same address, 0.0.0.0:9092" in node.told()


def test_an_ipv4_listener_among_ipv6_peers_is_named(new_cluster):
    cluster = new_cluster(1, network=Namespaces)
    node = cluster[1]
    node.place.peers = "[::1]:9094"
    node.settings["listeners.1.bind"] = "0.0.0.0:9092"
    cluster.configure()
    node.start().wait_says("takes only IPv4")
    assert "takes only IPv4" in node.cli("cluster", "status").stdout


def test_ports_that_a_container_publishes_are_not_a_problem(new_cluster):
    cluster = new_cluster(network=Namespaces)
    for node in cluster:
        node.settings |= {
            "listeners.1.bind": "[::]:9092", "listeners.2.bind": "0.0.0.0:9095",
            "listeners.2.name": "OUTSIDE", "listeners.2.allow_insecure": "true",
            "listeners.2.advertise": f"localhost:{node.id}9092"}
    node = cluster.start()[1]
    assert "OUTSIDE" not in node.cli("cluster", "status").stdout
    assert "OUTSIDE" not in cluster.told()
    done = inside(node, node.program, "doctor", "--data", node.data)
    assert done.stdout.count(": that works") == 3
    assert done.returncode == 0 and "OUTSIDE was not checked" in done.stdout


def test_a_further_listener_on_loopback_is_not_a_problem(new_cluster):
    cluster = new_cluster(network=Namespaces)
    for node in cluster:
        node.settings |= {"listeners.2.bind": "127.0.0.1:9099",
                          "listeners.2.name": "LOCAL"}
    node = cluster.start()[2]
    node.cli("cluster", "status")
    done = inside(node, node.program, "doctor", "--data", node.data)
    assert done.returncode == 0, done


def test_the_doctor_skips_a_port_that_only_the_host_has(new_cluster):
    node = single(new_cluster, "0.0.0.0:9092", **{
        "listeners.1.sasl": "true", "listeners.1.advertise": "localhost:19092"})
    node.spawn()
    node.wait_says("serves at")
    done = inside(node, node.program, "doctor", "--data", node.data)
    assert done.returncode == 0 and "container" in done.stdout, done
