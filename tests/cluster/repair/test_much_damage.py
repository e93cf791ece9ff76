"""Hundreds of damaged ranges in one partition: each is listed exactly, and the
good batches between them are served."""
import calls
import pytest
from cluster import Cluster, until
from damage import consume, overwrite, problems, restart, segments, wait_whole
from placing import create_on
from records import batch

COUNT = 800


def value(number: int) -> bytes:
    return b"<%d>" % number


def fill(cluster: Cluster, replicas: list[int]) -> None:
    """One batch for each record."""
    create_on(cluster[1], "t", replicas)
    cluster.produce("t", [value(0)])
    with cluster.leader("t").connect() as connection:
        for number in range(1, COUNT):
            answer = calls.produce(connection, "t", batch([value(number)]))
            assert answer["ErrorCode"] == 0


def flip_all(cluster: Cluster) -> None:
    """Broker n loses each fourth batch, from the n-th on."""
    for node in cluster:
        path, = segments(node, "t")
        data = path.read_bytes()
        for number in range(node.id, COUNT, 4):
            overwrite(path, data.index(value(number)), 1)


def test_the_only_replica_loses_only_its_200_bad_batches(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster.start()[1]
    fill(cluster, [1])
    restart(cluster, lambda: flip_all(cluster))
    node.cli("cluster", "verify", status=1)
    lost = [(1, "t", n, n) for n in range(1, COUNT, 4)]
    until("each is lost", lambda: problems(node, "lost") == lost)
    restart(cluster, lambda: None)
    until("each is still lost", lambda: problems(node, "lost") == lost)
    node.cli("cluster", "accept-loss", "t", "--yes")
    good = [(n, value(n)) for n in range(COUNT) if n % 4 != 1]
    assert consume(cluster, "t", len(good)) == good
    node.cli("cluster", "verify")


@pytest.mark.slow
def test_three_replicas_with_200_bad_batches_each_lose_nothing(cluster):
    fill(cluster, [1, 2, 3])
    restart(cluster, lambda: flip_all(cluster))
    cluster[1].cli("cluster", "verify", status=None)
    wait_whole(cluster, "t")
    assert consume(cluster, "t", COUNT) == [(n, value(n)) for n in range(COUNT)]
    assert not any("are lost" in node.log.read_text() for node in cluster)
