"""A leader lacks committed records: its followers keep theirs."""
import pytest
import records
from cluster import until
from folders import said
from lanes import TOPIC
from partitioning import start_by_key
from placing import create_on, moves, reassign
from producers import Client
from recovery import (FIRST, LATER, OTHER, conflicts, fork, roll_back, save,
                      stop_all, stored_anywhere, values, write_and_stop)
from retention import trim


def wait_equal(cluster, topic):
    cluster.wait_in_sync(topic, copies=3)
    until("the copies are equal", lambda: len(
        {tuple(node.on_disk(topic)) for node in cluster}) == 1)


@pytest.mark.parametrize("configs", [
    {}, pytest.param({"min.insync.replicas": 1}, marks=pytest.mark.slow),
    pytest.param({"tidemark.flush": "async"}, marks=pytest.mark.slow)])
def test_a_leader_with_an_old_partition_gives_way(cluster, configs):
    write_and_stop(cluster, **configs)
    roll_back(cluster[1], "t-0")
    cluster.start()
    wait_equal(cluster, "t")
    assert values(cluster, "t") == [*FIRST, *LATER, b"last"]
    assert "it gives up the leadership" in said(cluster[1])
    assert not list(cluster.folder.rglob("*.cut"))
    assert "All copies are in sync." in cluster[2].cli(
        "cluster", "status").stdout


@pytest.mark.slow
def test_a_leader_with_an_old_journal_gives_way(new_cluster):
    cluster = start_by_key(new_cluster)
    leader, journal = cluster.leader(TOPIC), f"__lanes.{TOPIC}-0"
    client = Client(cluster)
    client.send((b"0", b"a"), (b"1", b"b"))
    save(leader, journal)
    client.send((b"0", b"c"), (b"1", b"d"))
    client.send((b"0", b"e"), (b"1", b"f"))
    stop_all(cluster, last=leader)
    roll_back(leader, journal)
    cluster.start()
    client.send((b"0", b"g"), (b"1", b"h"))
    assert values(cluster, TOPIC, 1) == [b"b", b"d", b"f", b"h"]
    assert "it gives up the leadership" in said(leader)
    assert not conflicts(leader)


@pytest.mark.parametrize("winner", [3, pytest.param(1, marks=pytest.mark.slow)])
def test_two_histories_are_kept_until_an_operator_chooses(cluster, winner):
    one, two, three = cluster
    before = fork(cluster)
    found = until("the status shows the conflict", lambda: conflicts(two))
    assert "offsets 3 to " in found[0]["text"]
    assert "broker 3 has other committed records" in found[0]["text"]
    assert "cluster elect t --partition 0" in found[0]["remedy"]
    one.cli("cluster", "status", status=1)
    assert cluster.produce("t", [b"more"]) == 6
    assert reassign(one, "t", [1, 2]) == 0
    assert moves(one) == [("t", [1, 2, 3], [], [3])]
    assert reassign(one, "t", None) == 0
    assert three.on_disk("t") == before

    assert "two histories" in one.cli(
        "cluster", "elect", "t", "--partition", 0, "--broker", winner,
        "--yes").stderr
    wait_equal(cluster, "t")
    kept, lost = [*LATER, b"last"], [*OTHER, b"more"]
    if winner == 1:
        kept, lost = lost, kept
    assert values(cluster, "t") == FIRST + kept
    assert stored_anywhere(one if winner == 3 else three) >= set(lost)
    assert not conflicts(two)


@pytest.mark.slow
def test_a_conflict_outlasts_restarts_and_a_raised_start(cluster):
    one, _, three = cluster
    before = fork(cluster)
    until("the status shows the conflict", lambda: conflicts(one))
    three.stop()
    cluster.produce("t", OTHER)
    assert trim(cluster, "t", 0) == 9
    stop_all(cluster, last=one)
    cluster.start()
    assert cluster.produce("t", OTHER) == 9
    assert conflicts(three)
    assert three.on_disk("t") == before
    one.cli("cluster", "elect", "t", "--partition", 0, "--broker", 1, "--yes")
    cluster.wait_in_sync("t", copies=3)
    assert stored_anywhere(three) >= set(LATER)


@pytest.mark.slow
def test_async_topics_accept_the_loss_and_save_the_records(cluster):
    fork(cluster, **{"tidemark.flush": "async"})
    wait_equal(cluster, "t")
    assert values(cluster, "t") == FIRST + OTHER
    assert stored_anywhere(cluster[3]) >= set(LATER)
    assert not conflicts(cluster[1])


@pytest.mark.slow
def test_a_follower_that_missed_an_election_obeys_it(cluster):
    one, two, three = cluster
    create_on(one, "t", [1, 2], **{"min.insync.replicas": 1,
                                   "segment.bytes": 6 << 20})
    cluster.wait_in_sync("t")
    cluster.produce("t", FIRST)
    cluster.produce("t", LATER)
    two.stop()
    for i in range(12):  # several pieces of several segments
        cluster.produce("t", [bytes([i]) * 900_000])
    one.stop()
    lost = one.on_disk("t")[2:]
    cluster.start(two)
    three.cli("cluster", "elect", "t", "--partition", 0, "--broker", 2, "--yes")
    cluster.start(one).wait_in_sync("t")
    assert values(cluster, "t") == FIRST + LATER
    cut, = (one.data / "log" / "t-0").glob("*.cut")
    assert cut.name == f"{5:020}.cut"
    assert [(b.base, b.epoch, b.crc)
            for b in records.batches(cut.read_bytes())] == lost
    assert not conflicts(three)
