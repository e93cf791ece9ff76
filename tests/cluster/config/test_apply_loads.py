"""Every live broker loads a plugin before the change counts."""
from typing import Any

import pytest

from cluster import Cluster, until
from declaring import KEY, SIGNED, declare, start, states, without_key_on_3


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
