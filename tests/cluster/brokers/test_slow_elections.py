"""Brokers elect a controller and register while their syncs take seconds."""

import placing
import pytest
from folders import said
from slow import blocking

from cluster import until


def start(cluster, seconds):
    """A broker's term is slow once its folder has the file `arm`. Returns the
    controller, the broker that campaigns first, and the third broker."""
    for node in cluster:
        node.spawn(**blocking(node, seconds, "sync", "quorum/term", 1000))
    for node in cluster:
        assert node.serves(60), node.told()
    cluster.wait_brokers()
    controller = cluster.controller()
    first, third = cluster.others(controller)
    placing.create_on(first, "t", [first.id, third.id, controller.id])
    cluster.produce("t", [b"before"])
    cluster.wait_in_sync()
    return controller, first, third


def test_a_candidate_whose_disk_hangs_says_so_and_is_fenced(new_cluster):
    cluster = new_cluster(3)
    controller, hung, third = start(cluster, 300)
    before = len(said(hung))
    (hung.folder / "arm").touch()
    controller.kill()
    hung.wait_says("is stuck or full")
    hung.wait_says("its disk is too slow for the election")
    log = said(hung)[before:]
    assert "network" not in log and "cluster recover" not in log

    controller.spawn()
    until(
        "another broker leads",
        lambda: cluster.partition("t", node=third)["LeaderId"]
        in (controller.id, third.id),
    )
    assert "keeps up" not in said(hung)[before:]
    hung.kill()
    cluster.start()
    assert cluster.produce("t", [b"after"]) > 0


@pytest.mark.parametrize(
    "slow",
    [
        pytest.param([1], id="voter"),
        pytest.param([0], id="candidate", marks=pytest.mark.slow),
        pytest.param([0, 1], id="both", marks=pytest.mark.slow),
    ],
)
def test_two_brokers_elect_with_syncs_beyond_the_timeout(new_cluster, slow):
    cluster = new_cluster(3)
    controller, *others = start(cluster, 1.5)
    for index in slow:
        (others[index].folder / "arm").touch()
    controller.kill()
    cluster.wait_brokers()  # only a controller can fence the killed broker
    assert cluster.produce("t", [b"after"]) > 0


def test_a_broker_joins_although_its_disk_record_takes_seconds(cluster):
    """The write outlasts the broker's links, so it must register again."""
    node = cluster.others(cluster.controller())[0]
    node.kill()
    (node.folder / "arm").touch()
    node.start(60, **blocking(node, 4.5, "sync", "log/.disk", 1000))
    cluster.wait_brokers()
