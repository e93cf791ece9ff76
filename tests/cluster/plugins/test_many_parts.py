"""Batches that split into so many parts that parts and receipts linger."""
from collections.abc import Iterator

import pytest

from ask import new_producer, receive, send
from cluster import Cluster
from records import batch

PARTITIONS, WINDOW = 12, 5
TOPICS = ("plain", "idempotent", "advised", "spread")
CONFIG = "topics = {}\n" + "\n".join(
    f'topics.{topic} = {{ partitions = {PARTITIONS}, partitioner = "placed" }}'
    for topic in TOPICS)
SCRIPT = """return function(_, _, _, record)
  return tonumber(record.value:match("^%d+"))
end"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(3, CONFIG, **{"cluster.replica_lag": "30s"}) as one:
        (one.plugins / "placed.lua").write_text(SCRIPT)
        one.start()
        for topic in TOPICS:
            one.wait_in_sync(topic, copies=3)
        yield one


def produce(cluster: Cluster, topic: str, lane: int,
            homes: list[list[int]], is_idempotent: bool) -> list[bytes]:
    """Sends a batch for each list of homes. Returns all values in order."""
    sent: list[bytes] = []
    cluster.read(topic, lane)  # waits until the leader serves
    with cluster.leader(topic, lane).connect() as connection:
        producer = new_producer(connection)
        for first in range(0, len(homes), WINDOW):
            flight = []
            for some in homes[first:first + WINDOW]:
                values = [b"%d %d" % (home, len(sent) + i)
                          for i, home in enumerate(some)]
                more = {"producer": (*producer, len(sent))} if (
                    is_idempotent) else {}
                flight.append(send(connection, topic, batch(values, **more),
                                   partition=lane))
                sent += values
            for correlation in flight:
                assert receive(connection, correlation)["ErrorCode"] == 0
    return sent


@pytest.mark.parametrize("topic", ["plain", "idempotent"])
def test_no_batch_passes_the_part_for_its_lane(cluster: Cluster,
                                               topic: str) -> None:
    wide, whole, narrow = list(range(PARTITIONS)), [0], [0, 1]
    sent = produce(cluster, topic, 0, [wide, whole, wide, narrow] * 20,
                   topic == "idempotent")
    for home in range(PARTITIONS):
        assert [value for _, value in cluster.read(topic, home)] == [
            value for value in sent if value.startswith(b"%d " % home)]


def test_the_advice_of_several_brokers_is_shown_once(cluster: Cluster) -> None:
    lanes = {cluster.leader("advised", lane): lane
             for lane in range(PARTITIONS)}
    assert len(lanes) == 3
    for lane in lanes.values():
        produce(cluster, "advised", lane, [list(range(PARTITIONS))] * 90, False)
    node = cluster.running()[0]
    for command in (["plugin", "stats"], ["doctor"]):
        text = node.cli(*command, "--server", node.bootstrap).stdout
        assert text.count('topic "advised"') == 1, text
        assert "(and on 2 more)" in text


def test_narrow_is_advised_even_if_records_stay(cluster: Cluster) -> None:
    leaders = [cluster.leader("spread", lane) for lane in range(PARTITIONS)]
    node = leaders[0]
    own = [lane for lane, leader in enumerate(leaders) if leader is node]
    data = batch([b"%d" % home for home in range(PARTITIONS)])
    for lane in own:
        cluster.read("spread", lane)
    with node.connect() as connection:
        for lane in own * 30:
            send(connection, "spread", data, partition=lane)
            assert receive(connection)["ErrorCode"] == 0
    doctor = ("doctor", "--server", node.bootstrap)
    assert node.cli(*doctor).stdout.count('"spread-producer"') == 1
    cluster.produce("spread", [b"stays"],
                    leaders.index(cluster.others(node)[0]))
    assert node.cli(*doctor).stdout.count('"spread-producer"') == 1
