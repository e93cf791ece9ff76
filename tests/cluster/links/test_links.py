"""The peer port: the secret, TLS, and connections that do not belong there."""
import socket

import pytest

from cluster import SECRET, until
from network import pair
from traffic import Recorder
from wire import Closed, Connection

TLS = {"cluster.always_tls": "true"}


def lines(node, words):
    return [line for line in node.log.read_text().splitlines() if words in line]


@pytest.mark.parametrize("settings", [{}, TLS], ids=["plain", "tls"])
def test_records_are_copied_and_tls_hides_them(new_cluster, settings):
    cluster = new_cluster(network=Recorder, **settings).start()
    topic = cluster.create("confidential")
    cluster.produce(topic, [b"for our eyes only" * 30_000])
    until("three copies", lambda: all(
        len(node.on_disk(topic)) == 1 for node in cluster))
    for text in (topic, "for our eyes only"):
        assert cluster.network.carried(text) == (settings != TLS)
    assert not cluster.network.carried(SECRET)


@pytest.mark.parametrize("settings", [{}, TLS], ids=["plain", "tls"])
def test_both_sides_name_a_wrong_secret_in_few_lines(new_cluster, settings):
    cluster = new_cluster(2, network=Recorder, **settings)
    cluster[2].settings["cluster.secret"] = "not the secret of the other node"
    for node in cluster:
        node.spawn()
    until("many attempts", lambda: len(cluster.network.streams) > 80)
    for node in cluster:
        for words in (f"cannot connect to node {3 - node.id} at",
                      "refused a connection from"):
            found = until(words, lambda n=node, w=words: lines(n, w))
            assert "give every node the same cluster.secret" in found[0]
            assert len(found) <= 3
    cluster[2].stop()
    del cluster[2].settings["cluster.secret"]
    cluster.start()


def test_a_node_of_another_cluster_is_refused(new_cluster):
    cluster = new_cluster(2)
    cluster.configure(peers=[])
    for node in cluster:
        node.start()
    ids = [node.metadata()["ClusterId"] for node in cluster]
    cluster.configure()
    for node in cluster:
        node.reload()
    for node in cluster:
        found = until("a refusal",
                      lambda n=node: lines(n, "belongs to cluster"))
        assert all(cluster_id in found[0] for cluster_id in ids)
        assert len(node.metadata()["Brokers"]) == 1


def test_a_taken_peer_port_is_named(new_cluster):
    node = new_cluster()[1]
    with socket.create_server(pair(node.place.peers)):
        node.spawn()
        assert node.ended(60) == 1
    assert "choose another port in cluster.peers" in node.told()


def test_a_client_gets_nothing_from_the_peer_port(shared):
    with (Connection(shared[1].place.peers) as client,
          pytest.raises((Closed, ConnectionError))):
        client.call("ApiVersions", 0)
    until("a hint", lambda: lines(shared[1], "are not for clients"))
    shared.produce(shared.create("undisturbed"), [b"x"])


def test_the_secret_is_shown_and_stored_nowhere(shared):
    node = shared[1]
    configs = node.call("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[
        {"ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": None}])
    table = node.cli("sql", "select * from settings").stdout
    for shown in (str(configs), table):
        assert "cluster.secret" in shown and node.place.peers in shown
        assert SECRET not in shown
    for file in (node.log, *node.data.glob("meta.db*"),
                 *node.data.glob("quorum/**/*.log")):
        assert SECRET.encode() not in file.read_bytes()
