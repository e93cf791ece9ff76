"""Every live broker loads a plugin before the change counts."""
import json
from typing import Any

import pytest

from cluster import Broker, Cluster, until

SIGNED = """return { api = 1, options = { key = { type = "secret" } },
    partition = function() return 2 end }"""
KEY = "key = secret 'env:PLUGIN_KEY'"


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


def test_a_secret_that_one_of_three_brokers_lacks(
        new_cluster: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = without_key_on_3(new_cluster(3), monkeypatch)
    first, third = cluster[1], cluster[3]
    reason = "cannot load the partitioner signed: plugins/signed.lua: cannot"
    assert f"broker 3 {reason}" in first.cli("apply", "--yes", status=1).stderr
    first.reload()
    until("the reload is refused",
          lambda: "1 error, nothing was changed" in first.log.read_text())
    assert f"broker 3 {reason}" in first.log.read_text()
    assert states(first) == [("one", "works")]

    third.kill()  # and the others may not know it yet
    cluster.controller()
    done = first.cli("apply", "--yes")
    assert "warning: broker 3 is down" in done.stderr
    assert states(first) == [("signed", "works")]

    cluster.configure()
    start(third, monkeypatch, False)
    assert third.serves(60), third.told()
    cluster.wait_brokers()
    declare(cluster, f"{{ 'signed', {KEY} }}")
    missing = "signed is not loaded on broker 3: plugins/signed.lua: cannot"
    assert missing in first.cli("plan", status=2).stdout
    assert missing in first.cli("doctor", "--server", first.bootstrap,
                                status=1).stdout
    assert f"broker 3 {reason}" in first.cli("apply", "--yes", status=1).stderr


@pytest.mark.slow
def test_a_broker_that_hangs_does_not_hold_up_an_apply(
        new_cluster: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = without_key_on_3(new_cluster(3), monkeypatch)
    cluster[3].pause()
    cluster.controller()
    done = cluster[1].cli("apply", "--yes")
    assert "warning: broker 3 is down" in done.stderr


@pytest.mark.slow
def test_apply_loads_a_plugin_again_on_another_broker(
        cluster: Cluster) -> None:
    secret = cluster.folder / "key"
    secret.write_text("k")
    (cluster.plugins / "signed.lua").write_text(SIGNED)
    partitioner = f"{{ 'signed', key = secret 'file:{secret}' }}"
    declare(cluster, partitioner)
    cluster[1].cli("apply", "--yes")
    secret.unlink()
    cluster.configure()
    cluster[2].kill()
    cluster.start()
    secret.write_text("k")
    declare(cluster, partitioner)
    assert "not loaded on broker 2" in cluster[1].cli("plan", status=2).stdout
    cluster[1].cli("apply", "--yes")
    assert states(cluster[1]) == [("signed", "works")]
    cluster[1].cli("plan")
