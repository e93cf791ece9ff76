"""A cluster that goes on from old folders gives no lost schema id out again."""
import calls
import pytest
from folders import copy_folder, put_back
from registries import LISTENERS, at, has_skipped, record

from cluster import until
from recovery import kill_all


def register(node, number):
    return at(node).register("s", record(a=("int", number)))


@pytest.fixture
def cluster(new_cluster):
    started = new_cluster(**LISTENERS).start()
    assert register(started[1], 1) == 1
    return started


def test_a_lost_disk_and_a_crash_of_all_skip_nothing(cluster):
    kill_all(cluster)
    cluster[1].lose_disk()
    assert [register(node, 1 + node.id) for node in cluster.start()] == [
        2, 3, 4]


@pytest.mark.slow
def test_all_folders_are_put_back_to_different_runs(cluster):
    kill_all(cluster)
    copies = [copy_folder(cluster[1]), copy_folder(cluster[2])]
    cluster.start()[3].stop()
    copies.append(copy_folder(cluster[3]))
    assert register(cluster[1], 2) == 2
    kill_all(cluster)
    for node, copy in zip(cluster, copies, strict=True):
        put_back(node, copy)
    assert has_skipped(register(cluster.start()[3], 3), 1, skips=6)


def test_a_broker_returns_with_schemas_that_the_cluster_lacks(cluster):
    node, behind, complete = cluster
    kill_all(cluster)
    copy = copy_folder(node)
    cluster.start(node, complete)
    assert register(complete, 2) == 2
    complete.stop()
    kill_all(cluster)
    put_back(node, copy)
    cluster.start(node, behind)
    assert register(node, 1) == register(behind, 1) == 1
    complete.spawn()
    # The skip waits for the next heartbeat, so the registration comes first.
    warned = until("a broker knows", lambda: [
        one for one in (node, behind) if "broker 3 has changes" in str(
            calls.ask(f"{one.data}/admin.sock", {"verb": "live.problems"}))],
        pause=0.001)
    assert register(warned[0], 3) > 100_000
