"""Changes of config.lua, and a plugin that one broker cannot load."""
import json

import pytest

from cluster import Broker, Cluster, until

SIGNED = """return { api = 1, options = { key = { type = "secret" } },
    partition = function() return 2 end }"""
KEY = "key = secret 'env:PLUGIN_KEY'"


def reload(node):
    before = node.log.read_text().count(" again: ")
    node.reload()
    until("the reload", lambda: node.log.read_text().count(" again: ") > before)


def start(node: Broker, patch: pytest.MonkeyPatch, has_key: bool) -> None:
    """The command line always has the key."""
    with patch.context() as inner:
        if not has_key:
            inner.delenv("PLUGIN_KEY")
        node.spawn()


def declare(cluster: Cluster, partitioner: str) -> None:
    cluster.configure(
        f"topics = {{ t = {{ partitions = 3, partitioner = {partitioner} }} }}")


def states(node: Broker) -> list[tuple[str, str]]:
    listed = node.cli("plugin", "list", "--json").stdout
    rows = map(json.loads, listed.splitlines())
    return sorted({(r["plugin"], r["state"]) for r in rows if r["topic"]})


def without_key_on_3(cluster: Cluster, patch: pytest.MonkeyPatch) -> Cluster:
    """Starts it, attaches `one`, and declares `signed` in its place."""
    patch.setenv("PLUGIN_KEY", "k")
    (cluster.plugins / "signed.lua").write_text(SIGNED)
    (cluster.plugins / "one.lua").write_text("return function() return 1 end")
    for node in cluster:
        start(node, patch, node.id != 3)
    for node in cluster:
        assert node.serves(60), node.told()
    cluster.wait_brokers()
    declare(cluster, "'one'")
    cluster[1].cli("apply", "--yes")
    assert states(cluster[1]) == [("one", "works")]
    declare(cluster, f"{{ 'signed', {KEY} }}")
    return cluster
