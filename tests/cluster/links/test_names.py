"""Host names in cluster.peers, with a name server that fails or changes."""
import os
import socket
import struct
import threading

import pytest

from network import Namespaces, ip

__test__ = os.environ["OWN_NETWORK"] == "1"
FAMILIES = {1: socket.AF_INET, 28: socket.AF_INET6}  # by the type of a record


class Named(Namespaces):
    """Broker N is bN.test. `names` has the addresses that the name server
    gives."""

    def __init__(self):
        super().__init__()
        self.names = {}
        self.is_silent = False
        self.server = socket.socket(type=socket.SOCK_DGRAM)
        self.server.bind((f"{self.net}.254", 53))
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def place(self, node):
        place = super().place(node)
        self.names[f"b{node.id}"] = [f"{self.net}.{node.id}"]
        (node.folder / "nsswitch.conf").write_text("hosts: dns\n")
        (node.folder / "resolv.conf").write_text(
            f"nameserver {self.net}.254\noptions timeout:30 attempts:5\n")
        place.peers = f"b{node.id}.test:9094"
        place.enter += ("unshare", "-m", "sh", "-ec", f"""
            mount --bind {node.folder}/nsswitch.conf /etc/nsswitch.conf
            mount --bind {node.folder}/resolv.conf /etc/resolv.conf
            exec "$@" """, "sh")
        return place

    def answer(self, query):
        end = query.index(0, 12) + 5
        kind = query[end - 3]
        known = self.names.get(query[13:13 + query[12]].decode(), [])
        found = [socket.inet_pton(FAMILIES[kind], address) for address in known
                 if (":" in address) == (kind == 28)]
        head = struct.pack(">5H", 0x8180 if known else 0x8183,
                           1, len(found), 0, 0)
        return query[:2] + head + query[12:end] + b"".join(
            struct.pack(">3HIH", 0xc00c, kind, 1, 0, len(a)) + a for a in found)

    def serve(self):
        while True:
            query, client = self.server.recvfrom(512)
            if not query:
                return
            if not self.is_silent:
                self.server.sendto(self.answer(query), client)

    def close(self):
        self.server.sendto(b"", self.server.getsockname())
        self.thread.join()
        self.server.close()
        super().close()


def threads(node):
    return len(os.listdir(f"/proc/{node.process.pid}/task"))


@pytest.mark.parametrize("is_silent", [True, False])
def test_a_failover_needs_no_name_server(new_cluster, is_silent):
    cluster = new_cluster(network=Named).start()
    cluster.produce(cluster.create("t"), [b"a"])
    leader = cluster.leader("t")
    before = {node: threads(node) for node in cluster.others(leader)}
    cluster.network.is_silent = is_silent
    cluster.network.names.clear()
    leader.kill()
    cluster.produce("t", [b"b"])
    for node, count in before.items():
        node.wait_says("using its last known address")
        assert threads(node) <= count + 8
    cluster.running()[0].stop()


def test_names_may_come_late_and_have_only_ipv6_addresses(new_cluster):
    cluster = new_cluster(network=Named)
    cluster.network.names.clear()
    for node in cluster:
        ip(f"address add fd00::{node.id}/64 dev eth0 nodad\n", node.place.enter)
        node.spawn()
    for node in cluster:
        node.wait_says("could not resolve the name")
    cluster.network.names |= {f"b{n.id}": [f"fd00::{n.id}"] for n in cluster}
    cluster.wait_brokers()
    cluster.produce(cluster.create("t"), [b"a"])


@pytest.mark.parametrize("is_taken", [False, True])
def test_a_broker_comes_back_at_another_address(new_cluster, is_taken):
    """Its old address is silent. Or it is another broker's, and the name server
    lists it before the new one."""
    cluster = new_cluster(network=Named).start()
    cluster.create("t", 3)
    network, moved = cluster.network, cluster[3]
    old, new = f"{network.net}.3", f"{network.net}.103"
    moved.stop()
    ip(f"address flush dev eth0\naddress add {new}/24 dev eth0\n",
       moved.place.enter)
    if is_taken:
        ip(f"address add {old}/24 dev eth0\n", cluster[2].place.enter)
        ip("neighbour flush dev eth0\n", cluster[1].place.enter)
        cluster[1].wait_says("dialled node 3 and reached node 2")
    moved.bootstrap = moved.settings["listeners.1.bind"] = f"{new}:9092"
    network.names["b3"] = [old, new] if is_taken else [new]
    cluster.start()
    for index in range(3):
        cluster.produce("t", [b"a"], index)
    cluster.wait_in_sync()


def test_a_follower_logs_why_it_does_not_fetch(new_cluster):
    cluster = new_cluster(network=Named).start()
    leader, follower = cluster.others(cluster.controller())
    network, name = cluster.network, f"b{leader.id}"
    network.names[name] = [f"{network.net}.254"]
    cluster.create("t", 3)
    follower.wait_says(f"cannot fetch from broker {leader.id} at "
                       f"{name}.test:9094, will retry: Connection refused")
    network.names[name] = [f"{network.net}.{leader.id}"]
    follower.wait_says(f"fetching from broker {leader.id} again")
