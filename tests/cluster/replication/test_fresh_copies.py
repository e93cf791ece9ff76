"""A copy that starts empty after records were deleted knows their producers,
so they go on when it leads."""
import contextlib

import calls
import letters
import pytest
import records
import txn
from ask import new_producer
from cluster import until
from folders import delete_producer_states
from lanes import TOPIC
from partitioning import reassign, start_by_key
from placing import create_on
from producers import Client
from retention import trim
from sifting import write_plugins


def values(cluster, topic, index, offset):
    return [value for _, value in cluster.read(topic, index, offset)]


def replace_disks(cluster):
    for node in cluster:
        node.lose_disk()
        cluster.start(node).wait_in_sync(copies=3)


def test_a_split_batch_is_deleted_and_its_partitions_move(new_cluster):
    cluster = start_by_key(new_cluster)
    reassign(cluster, [1], [1])
    client = Client(cluster)
    client.send((b"0", b"a"), (b"1", b"b"))
    assert [trim(cluster, TOPIC, index) for index in (0, 1)] == [1, 1]
    reassign(cluster, [2], [3])
    cluster[2].kill()
    cluster.start()
    client.send((b"0", b"c"), (b"1", b"d"))
    assert [values(cluster, TOPIC, index, 1) for index in (0, 1)] == [
        [b"c"], [b"d"]]


@pytest.mark.slow
def test_a_batch_with_dead_letters_is_deleted_and_moves(new_cluster):
    cluster = new_cluster(3, letters.CONFIG % (1, ""))
    write_plugins(cluster.plugins, sift=letters.script(stamp=""))
    cluster.start().wait_in_sync(TOPIC, copies=3)
    reassign(cluster, [1])
    client = Client(cluster)
    client.send((None, b"s-0-"), (None, b"s-1-"))  # kept, and a dead letter
    assert trim(cluster, TOPIC, 0) == 1
    reassign(cluster, [2])
    client.send((None, b"s-4-"))
    assert values(cluster, TOPIC, 0, 1) == [b"s-4-"]
    assert values(cluster, letters.DLQ, 0, 0) == [b"s-1-"]


@pytest.mark.slow
@pytest.mark.parametrize("keys", [(b"1",), (b"0", b"1")])
def test_all_disks_are_replaced_in_turn(new_cluster, keys):
    cluster = start_by_key(new_cluster)
    client = Client(cluster)
    client.send(*((key, b"old") for key in keys))
    starts = [trim(cluster, TOPIC, index) for index in (0, 1)]
    replace_disks(cluster)
    client.send((b"0", b"c"), (b"1", b"d"))
    assert [values(cluster, TOPIC, index, starts[index])
            for index in (0, 1)] == [[b"c"], [b"d"]]


def test_retries_are_recognised_when_the_start_is_inside_a_batch(cluster):
    cluster.create(TOPIC)
    reassign(cluster, [1])
    with cluster[1].connect() as connection:
        producers = [new_producer(connection) for _ in range(2)]
    batches = [records.batch([b"a", b"b"], producer=(*producer, 0))
               for producer in producers]

    def offsets():
        return [cluster.at_leader(TOPIC, 0, lambda c, data=data: calls.produce(
            c, TOPIC, data))["BaseOffset"] for data in batches]

    assert offsets() == [0, 2]
    assert trim(cluster, TOPIC, 0, before=3) == 3
    reassign(cluster, [2])
    assert offsets() == [0, 2]


@contextlib.contextmanager
def losing(cluster, node):
    """The node is stopped afterwards. Its partition 0 lacks the batches that
    were written meanwhile, and has no stored producers. Gives its folder."""
    cluster.wait_in_sync(TOPIC, copies=3)
    folder = node.data / f"log/{TOPIC}-0"
    segment, = folder.glob("*.log")
    older = segment.read_bytes()
    yield folder
    node.stop()
    segment.write_bytes(older)
    delete_producer_states(folder)


def start_behind_damage(cluster, folder):
    cluster.start().wait_in_sync(TOPIC, copies=3)
    until("the damaged copy has stored its start",
          (folder / "log-start").exists)


def test_a_damaged_copy_knows_the_producers_of_deleted_damage(cluster):
    """Its lost batch is deleted everywhere, so no repair can bring it."""
    leader, damaged, _ = cluster
    create_on(leader, TOPIC, [node.id for node in cluster])
    client = Client(cluster)
    client.send((b"0", b"kept"))
    with losing(cluster, damaged) as folder:
        client.send((b"0", b"lost"))
    assert trim(cluster, TOPIC, 0) == 2
    start_behind_damage(cluster, folder)
    reassign(cluster, [damaged.id])
    client.send((b"0", b"next"))
    assert values(cluster, TOPIC, 0, 2) == [b"next"]


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_damaged_copy_knows_a_transactional_producer(cluster, is_deleted):
    leader, damaged, _ = cluster
    create_on(leader, TOPIC, [node.id for node in cluster])
    with txn.Producer(leader.bootstrap, "writer").init() as producer:
        producer.send(TOPIC, b"kept").commit().await_markers()
        with losing(cluster, damaged) as folder:
            producer.send(TOPIC, b"lost").commit().await_markers()
        if is_deleted:
            assert trim(cluster, TOPIC, 0) == 4
            start_behind_damage(cluster, folder)
        else:
            cluster.start().wait_in_sync(TOPIC, copies=3)
        reassign(cluster, [damaged.id])
        producer.close()
        producer.send(TOPIC, b"next").commit().await_markers()
        assert txn.read(producer.leader(TOPIC), TOPIC, offset=4) == [b"next"]


@pytest.mark.slow
def test_a_home_that_has_lost_a_marker_stores_the_next_part(new_cluster):
    """Parts count from 0 in each transaction, so it looks like a retry."""
    cluster = start_by_key(new_cluster)
    leader, damaged, _ = sorted(cluster, key=lambda node: (
        node.id != cluster.partition(TOPIC, 0)["LeaderId"]))
    with txn.Producer(leader.bootstrap, "writer").init() as producer:
        def move(value):
            producer.send(TOPIC, value, partition=1, key=b"0")

        move(b"old")
        with losing(cluster, damaged) as folder:
            producer.commit().await_markers()
        assert trim(cluster, TOPIC, 0) == 2
        start_behind_damage(cluster, folder)
        producer.close()
        producer.succeed(producer.add_partitions, (TOPIC, 0))
        reassign(cluster, [damaged.id])
        producer.close()
        move(b"next")
        producer.commit().await_markers()
        assert txn.read(producer.leader(TOPIC), TOPIC, offset=2) == [b"next"]
