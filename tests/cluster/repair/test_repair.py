"""Damaged copies are repaired from other copies; offsets that no copy has are
reported as lost until an operator accepts that."""
import json
import os
import shutil

import calls
import folders
import pytest
import records
from cluster import RETRIABLE, until
from damage import (ALL, COUNT, MIB, consume, fill, flip, overwrite, problems,
                    restart, segments, stored, value, wait_whole)
from partitioning import BY_KEY, BY_NUMBER
from mirror_round import commit
from placing import create_on, moves, reassign
from reports import get

OUT_OF_RANGE, STORAGE_ERROR = 1, 56


def fetch_error(cluster, topic, offset):
    with cluster.leader(topic).connect() as connection:
        return calls.fetch(connection, topic, offset)["ErrorCode"]


def test_a_flipped_bit_on_the_leader_stops_no_consumer(new_cluster):
    cluster = new_cluster()
    cluster[1].settings |= {"listeners.2.bind": cluster.network.address(),
                            "listeners.2.http": "true"}
    fill(cluster.start(), "t")
    restart(cluster, lambda: flip(cluster[1], "t", 125))
    until("broker 1 leads", lambda: cluster.leader("t") is cluster[1])
    assert consume(cluster, "t", COUNT) == ALL
    wait_whole(cluster, "t")
    repaired = "repaired 10 of the offsets 120 to 129 of t-0"
    cluster[1].wait_says(repaired)
    assert cluster[1].log.read_text().count(repaired) == 1
    page = get(cluster[1], "/metrics")[1]
    for line in ("damaged_ranges_total 1", "repaired_ranges_total 1",
                 'problems{kind="damaged"} 0'):
        assert f"\ntidemark_{line}\n" in page


@pytest.mark.slow
def test_a_missing_segment_is_fetched_and_no_other_copy_loses_it(cluster):
    places = {"oldest": 0, "middle": 1, "newest": -1}
    for topic in places:
        fill(cluster, topic)

    def delete():
        for topic, place in places.items():
            segments(cluster[1], topic)[place].unlink()
    restart(cluster, delete)
    for topic in places:
        cluster.produce(topic, [value(COUNT)])
        wait_whole(cluster, topic)
        assert cluster.read(topic) == [*ALL, (COUNT, value(COUNT))]


def test_three_copies_with_different_damage_lose_nothing(cluster):
    for topic in "bits", "files":
        fill(cluster, topic)
    fill(cluster, "compacted", **{"cleanup.policy": "compact"})

    def damage():
        for node in cluster:
            segments(node, "files")[node.id - 1].unlink()
            for topic in "bits", "compacted":
                segments(node, topic)[1].with_suffix(".index").unlink()
                for number in {1: (125, 135), 2: (135, 145),
                               3: (125, 145)}[node.id]:
                    flip(node, topic, number)
    restart(cluster, damage)
    for topic in "bits", "files", "compacted":
        wait_whole(cluster, topic)
        assert cluster.read(topic) == ALL


def test_offsets_that_no_copy_has_are_lost_until_that_is_accepted(cluster):
    fill(cluster, "t")
    for node in reversed(cluster.nodes):
        node.stop()
        segments(node, "t")[1].unlink()
    one = cluster[1]
    cluster.start(one, cluster[2])
    until("both wait for broker 3", lambda: one.cli(
        "cluster", "status", status=None).stdout.count(
            "100 to 199 of t-0 (a segment file is missing): waiting for "
            "broker 3") == 2)
    assert not problems(one, "lost")
    refusal = one.cli("cluster", "accept-loss", "t", "--yes", status=1)
    assert "waiting for broker 3" in refusal.stderr

    cluster.start()
    until("the offsets are lost", lambda: problems(one, "lost") == [
        (n.id, "t", 100, 199) for n in cluster])
    status = one.cli("cluster", "status", status=1).stdout
    assert status.count("offsets 100 to 199 of t-0 are lost") == 1
    assert "`tidemark cluster accept-loss t --partition 0`" in status
    assert fetch_error(cluster, "t", 100) == STORAGE_ERROR
    assert cluster.read("t", offset=200) == ALL[200:]
    cluster.produce("t", [value(COUNT)])
    cluster[3].lose_disk()
    cluster.start()
    until("the new disk is at the gap",
          lambda: len(stored(cluster[3], "t")) == 10)
    one.cli("cluster", "accept-loss", "t", "--dry-run", status=None)
    assert fetch_error(cluster, "t", 100) == STORAGE_ERROR

    for group, offset in ("inside", 150), ("past", 200):
        commit(cluster.controller(), group, "t", offset)
    until("broker 3 has the offsets", lambda: len(
        cluster[3].sql("select 1 from offsets")) == 2)
    done = cluster[3].cli("cluster", "accept-loss", "t", "--yes", "--json")
    assert '"inside" will skip up to 50 records' in done.stderr
    assert json.loads(done.stdout) == {
        "topic": "t", "partition": 0, "first_offset": 100, "last_offset": 199,
        "readers": [{"group": "inside", "skipped": 50}]}
    wait_whole(cluster, "t")
    restart(cluster, lambda: None)
    assert consume(cluster, "t", 251) == [
        *ALL[:100], *ALL[200:], (COUNT, value(COUNT))]
    wait_whole(cluster, "t")


def test_the_only_replica_says_which_offsets_are_lost(new_cluster):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster.start()[1]
    for topic in "freed", "found", "gone":
        fill(cluster, topic, [1])
    found = segments(node, "found")[1]
    saved = found.read_bytes()

    def delete():
        segments(node, "freed")[0].unlink()
        found.unlink()
        segments(node, "gone")[1].unlink()
    restart(cluster, delete)
    until("all are lost", lambda: problems(node, "lost") == [
        (1, "found", 100, 199), (1, "freed", 0, 99), (1, "gone", 100, 199)])
    assert fetch_error(cluster, "freed", 0) == OUT_OF_RANGE
    assert consume(cluster, "freed", 250) == ALL[100:]

    restart(cluster, lambda: found.write_bytes(saved))
    assert cluster.read("found") == ALL
    until("two are still lost", lambda: len(problems(node, "lost")) == 2)
    for topic in "freed", "gone":
        node.cli("cluster", "accept-loss", topic, "--yes")
    restart(cluster, lambda: None)
    node.cli("cluster", "status")
    assert consume(cluster, "gone", 250) == ALL[:100] + ALL[200:]
    assert "No offsets" in node.cli("cluster", "accept-loss", "gone").stdout


@pytest.mark.slow
def test_a_lost_tail_that_was_never_replicated_is_accepted(cluster):
    leader, follower = cluster.others(cluster.controller())
    fill(cluster, "t", [leader.id, follower.id], **{"min.insync.replicas": 2})
    last = segments(leader, "t")[-1]
    committed = last.stat().st_size
    follower.kill()
    cluster.at_leader("t", 0, lambda connection: calls.produce(
        connection, "t", records.batch([b"tail"]), acks=1))
    os.truncate(last, committed + 10)
    cluster.start()
    row, = until("the tail is lost",
                 lambda: folders.accept_lost_tails(cluster, leader))
    assert (row["first_offset"], row["last_offset"]) == (COUNT, COUNT)
    wait_whole(cluster, "t", [leader, follower])
    assert cluster.read("t") == ALL


@pytest.mark.slow
def test_a_new_disk_and_a_move_wait_for_the_only_good_copy(cluster):
    fill(cluster, "t", **{"min.insync.replicas": 1})
    wait_whole(cluster, "t")
    one, two, three = cluster
    three.stop()
    two.stop()
    one.stop()
    segments(one, "t")[1].unlink()
    shutil.rmtree(two.data / "log/t-0")
    cluster.start(one, two)
    until("broker 2 is at the gap", lambda: len(stored(two, "t")) == 10)
    assert reassign(one, "t", [1]) == 0
    assert fetch_error(cluster, "t", 100) == STORAGE_ERROR
    assert moves(one) == [("t", [1, 2, 3], [], [2, 3])]
    assert reassign(one, "t", [1, 2]) == 0
    assert len(stored(two, "t")) == 10
    cluster.start()
    until("the move has ended", lambda: not moves(one))
    wait_whole(cluster, "t", [one, two])
    assert cluster.read("t") == ALL


def test_a_follower_tells_its_leader_of_bad_bytes(cluster):
    """The leader wrote these bytes itself, and has not checked them since."""
    places = {"value": 1000, "offset": 6, "length": 9, "epoch": 15}
    for topic in places:
        fill(cluster, topic)
        wait_whole(cluster, topic)
    cluster[3].lose_disk()
    for topic, at in places.items():
        overwrite(segments(cluster[1], topic)[1], at, 0x10)
    cluster.start()
    for topic in places:
        wait_whole(cluster, topic)
        assert cluster.read(topic) == ALL


def test_a_lane_waits_for_the_repair_of_its_journal(new_cluster):
    cluster = new_cluster(3, BY_KEY)
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    cluster.start().wait_in_sync("orders", copies=3)
    journal = "__lanes.orders"
    with cluster[1].connect(timeout=60) as connection:
        producer = calls.producer_id(connection)

    def send(number):
        cluster.produce("orders", [b"a%d" % number, b"b%d" % number],
                        key=[b"0", b"1"], producer=(producer, 0, 2 * number))
    for number in range(3):
        send(number)
    wait_whole(cluster, "orders")
    one, two, three = cluster
    for node in three, two, one:
        node.stop()
    for node in one, two:
        path = segments(node, journal)[0]
        overwrite(path, path.stat().st_size - 2, 1)
    cluster.start(one, two)
    retry = records.batch([b"a2", b"b2"], key=[b"0", b"1"],
                          producer=(producer, 0, 4))

    def waits():
        with cluster.leader("orders").connect() as connection:
            answer = connection.call("Produce", 9, **calls.to_produce(
                "orders", retry, timeout_ms=100))
        assert answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"] in (
            RETRIABLE)
        return len(problems(one, "damaged")) == 2
    until("both journals wait for broker 3", waits)
    cluster.start()
    send(2)
    send(3)
    assert [[v for _, v in cluster.read("orders", i)] for i in (0, 1)] == [
        [b"a0", b"a1", b"a2", b"a3"], [b"b0", b"b1", b"b2", b"b3"]]
    until("the journals are equal", lambda: all(
        stored(n, journal) == stored(three, journal) for n in cluster))


@pytest.mark.slow
def test_the_last_eligible_copy_does_not_lead_without_its_journal(new_cluster):
    cluster = new_cluster(3, BY_KEY.replace(
        "partitions = 2",
        'partitions = 2, config = { ["min.insync.replicas"] = "1" }'))
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    cluster.start().wait_in_sync("orders", copies=3)
    with cluster[1].connect(timeout=60) as connection:
        producer = calls.producer_id(connection)
    cluster.produce("orders", [b"a", b"b"], key=[b"0", b"1"],
                    producer=(producer, 0, 0))
    wait_whole(cluster, "__lanes.orders")
    one, two, _ = cluster
    receipts = stored(two, "__lanes.orders")
    restart(cluster, lambda: shutil.rmtree(one.data / "log/__lanes.orders-0"))
    assert cluster.partition("orders")["LeaderId"] == -1
    assert stored(two, "__lanes.orders") == receipts != []


def test_a_folder_that_is_deleted_under_a_broker_comes_back(cluster):
    owners = {"leader": cluster[1], "follower": cluster[2]}
    for topic, node in owners.items():
        fill(cluster, topic)
        wait_whole(cluster, topic)
        shutil.rmtree(node.data / f"log/{topic}-0")
    for topic, node in owners.items():
        def is_back(topic=topic, node=node):
            cluster.produce(topic, [b"more"])
            return segments(node, topic)
        until("the folder is back", is_back)
        wait_whole(cluster, topic)
        assert cluster.read(topic)[:COUNT] == ALL


@pytest.mark.slow
def test_at_level_7_a_damaged_copy_is_cut_and_fetched_again(new_cluster):
    cluster = new_cluster(**{"cluster.max_feature_level": 7}).start()
    for topic in "bit", "oldest":
        fill(cluster, topic)

    def damage():
        flip(cluster[1], "bit", 125)
        segments(cluster[1], "oldest")[0].unlink()
    restart(cluster, damage)
    until("broker 1 leads", lambda: cluster.leader("bit") is cluster[1])
    for topic in "bit", "oldest":
        assert cluster.read(topic) == ALL

        def is_equal(topic=topic):
            return stored(cluster[1], topic) == stored(cluster[2], topic)
        until("broker 1 has fetched the records again", is_equal)


@pytest.mark.slow
def test_force_gives_up_offsets_while_a_replica_is_down(cluster):
    fill(cluster, "t")
    for node in reversed(cluster.nodes):
        node.stop()
        flip(node, "t", 125)
    one = cluster[1]
    cluster.start(one, cluster[2])
    until("both copies have noticed", lambda: fetch_error(
        cluster, "t", 120) and len(problems(one, "damaged")) == 2)
    one.cli("cluster", "accept-loss", "t", "--force", "--yes")
    assert consume(cluster, "t", 340) == ALL[:120] + ALL[130:]
    cluster.start()
    one.cli("cluster", "verify", status=None)
    wait_whole(cluster, "t")


@pytest.mark.slow
def test_a_log_that_was_compacted_is_repaired(new_cluster):
    cluster = new_cluster(**{"storage.retention_check": "50ms"}).start()
    create_on(cluster[1], "t", [1, 2, 3], **{
        "segment.bytes": MIB, "cleanup.policy": "compact",
        "min.cleanable.dirty.ratio": 0.01})
    for first in range(0, COUNT, 10):
        numbers = range(first, first + 10)
        cluster.produce("t", [value(n) for n in numbers],
                        key=[b"%d" % (n % 2 * n) for n in numbers])
    until("all copies are compacted", lambda: all(
        value(298) in (data := b"".join(
            p.read_bytes() for p in segments(n, "t")))
        and value(198) not in data for n in cluster))
    before = cluster.read("t")

    def damage():
        segments(cluster[1], "t")[0].unlink()
        flip(cluster[2], "t", 255)
    restart(cluster, damage)
    cluster[1].cli("cluster", "verify", status=None)
    wait_whole(cluster, "t")
    assert cluster.read("t") == before


@pytest.mark.slow
def test_100_partitions_are_repaired_although_the_broker_is_killed(cluster):
    cluster.create("t", 100, 3, **{"tidemark.flush": "async"})
    for index in range(100):
        cluster.produce("t", [value(index)], index)
    cluster.wait_in_sync()
    for node in cluster:
        node.stop()
    for index in range(100):
        for node in cluster:
            if node.id != index % 3 + 1:
                path = node.data / f"log/t-{index}/{0:020}.log"
                overwrite(path, 1000, 1)
                path.with_suffix(".index").unlink()
    cluster.start()
    cluster[1].wait_says("repaired")
    cluster[1].kill()
    cluster.start()
    cluster[1].cli("cluster", "verify", status=None)
    until("all copies are whole", lambda: all(
        [b.intact for b in records.on_disk(n.data / "log", "t", i)] == [True]
        for n in cluster for i in range(100)))
    wait_whole(cluster, "t")
    assert [cluster.read("t", index) for index in range(100)] == [
        [(0, value(index))] for index in range(100)]


@pytest.mark.parametrize("place", [
    "value", pytest.param("header", marks=pytest.mark.slow)])
def test_a_damaged_batch_keeps_its_epoch_when_the_list_is_lost(cluster, place):
    """Otherwise the leader takes the followers' good copies for a fork."""
    create_on(cluster[1], "t", [1, 2, 3])
    cluster.produce("t", [value(0)])
    restart(cluster, lambda: None)
    cluster.wait_in_sync("t")
    cluster.produce("t", [value(1)])
    wait_whole(cluster, "t")
    first, last = (epoch for _, epoch, *_ in stored(cluster[1], "t"))
    assert first < last

    def damage():
        path, = segments(cluster[1], "t")
        second = path.stat().st_size // 2
        overwrite(path, second + (1000 if place == "value" else 16), 64)
        overwrite(cluster[1].data / "log/t-0/leader-epoch-checkpoint", 2, 64)
    restart(cluster, damage)
    wait_whole(cluster, "t")
    assert "are lost" not in cluster[1].told()
    assert consume(cluster, "t", 2) == ALL[:2]
    assert not [p for node in cluster for p in node.data.glob("log/t-0/*.cut")]
