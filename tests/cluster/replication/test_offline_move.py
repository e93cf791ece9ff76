"""A move does not keep an offline partition from getting a leader."""
import shutil

import pytest

import placing
from cluster import until
from folders import copy_folder, put_back, values


@pytest.fixture
def five(new_cluster):
    """Brokers 4 and 5 have "t", and the others keep the quorum."""
    cluster = new_cluster(5).start()
    placing.create_on(cluster[1], "t", [4, 5], **{"min.insync.replicas": 1})
    cluster.wait_in_sync("t")
    return cluster


def move_while_offline(cluster, awaits):
    """Broker 5 is down, so the copies cannot be compared yet."""
    until("t-0 is offline", lambda: cluster[1].sql(
        "select leader, awaits, elr from partitions where topic = 't'") == [
            (-1, awaits, "[]")])
    assert placing.reassign(cluster[1], "t", [5, 1]) == 0
    cluster.start()
    until("the move has ended", lambda: not placing.moves(cluster[1]))
    cluster.wait_in_sync("t", copies=2)


def test_the_newest_copy_leads(five):
    five.produce("t", [b"old"])
    five[4].stop()
    copy = copy_folder(five[4])
    five.start().wait_in_sync("t")
    five.produce("t", [b"new"])
    five[5].stop()
    five[4].stop()
    put_back(five[4], copy)
    five.start(five[4])
    move_while_offline(five, "copies")
    assert values(five, "t") == [b"old", b"new"]


@pytest.mark.slow
def test_one_of_the_empty_copies_leads(five):
    five[5].stop()
    five[4].stop()
    shutil.rmtree(five[4].data / "log" / "t-0")
    five.start(five[4])
    move_while_offline(five, None)
    five.produce("t", [b"first"])
    assert values(five, "t") == [b"first"]
