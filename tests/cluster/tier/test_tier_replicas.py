"""Tiered partitions on three brokers: failovers, new disks and elections."""
import contextlib
import shutil
import time

import pytest

import calls
import records
import tiering
import txn
from cluster import until
from config_calls import alter
from placing import create_on, elect, moves, reassign
from s3_mock import S3Mock
from tier_records import batch, value
from tiering import TIERED, await_offloaded, starts

KEPT = TIERED | {"local.retention.ms": "-1"}


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def tiered(new_cluster, store):
    return new_cluster(**tiering.folder_store(store)).start()


def fill(cluster, first, end):
    for at in range(first, end, 10):
        part = cluster.at_leader(
            "t", 0, lambda c, at=at: calls.produce(c, "t", batch(at)))
        assert part["BaseOffset"] == at


def numbered(end):
    return [(n, value(n)) for n in range(end)]


def await_uploaded(cluster, end):
    until("it is uploaded", lambda: all(
        (starts(node.data, "t") or [0])[-1] >= end
        for node in cluster.running()))


def set_config(cluster, name, text):
    with cluster.running()[0].connect() as raw:
        alter(raw, "t", name, text)


def force(node):
    until("it is elected", lambda: not node.cli(
        "cluster", "elect", "t", "--partition", 0, "--broker", node.id,
        "--yes", status=None).returncode)


def test_each_leader_serves_the_history_and_goes_on_uploading(tiered):
    create_on(tiered[1], "t", [1, 2, 3], **TIERED)
    epochs = []
    for first in 0, 250, 500:
        fill(tiered, first, first + 250)
        epochs.append(tiered.partition("t")["LeaderEpoch"])
        leader = tiered.leader("t")
        leader.kill()
        assert tiered.read("t") == numbered(first + 250)
        tiered.start(leader).wait_in_sync("t")
    for node in tiered:
        await_offloaded(node.data, "t", 750)
    assert tiered.read("t") == numbered(750)
    for epoch, end in zip(epochs, (250, 500, 750), strict=True):
        part = tiered.at_leader("t", 0, lambda c, epoch=epoch: c.call(
            "OffsetForLeaderEpoch", 3, ReplicaId=-1, Topics=[{
                "Topic": "t", "Partitions": [
                    {"CurrentLeaderEpoch": -1, "LeaderEpoch": epoch}]}]
        )["Topics"][0]["Partitions"][0])
        assert (part["LeaderEpoch"], part["EndOffset"]) == (epoch, end)


def test_new_replicas_copy_no_history_and_cast_no_vote_against_it(tiered):
    one, two, three = tiered
    create_on(one, "t", [1], **TIERED)
    fill(tiered, 0, 300)
    await_offloaded(one.data, "t", 300)
    set_config(tiered, "local.retention.ms", "-1")
    fill(tiered, 300, 350)
    assert reassign(one, "t", [2, 3]) == 0
    until("it has moved", lambda: not moves(one))
    two.lose_disk()
    tiered.start(two).wait_in_sync("t")
    elect(tiered, 2)
    assert [node.on_disk("t")[0][0] for node in (two, three)] == [300, 300]
    assert tiered.read("t") == numbered(350)
    assert starts(two.data, "t") == (0, 300, 300)


def test_uploads_wait_for_a_broker_that_sees_another_folder(
        new_cluster, store, tmp_path):
    cluster = new_cluster(**tiering.folder_store(store))
    three = cluster[3]
    three.settings |= tiering.folder_store(tmp_path / "own")
    cluster.start()
    create_on(cluster[1], "t", [1, 2, 3], **TIERED)
    fill(cluster, 0, 300)
    until("a broker finds no owner", lambda: "is away" in cluster.told())
    assert starts(cluster[1].data, "t") == (0, 0, 0)
    three.stop()
    for path in (tmp_path / "own").glob("owner"):  # it was the controller
        shutil.copy(path, store)
    three.settings |= tiering.folder_store(store)
    cluster.start()
    await_offloaded(three.data, "t", 300)


def test_dropped_objects_of_a_segment_count_for_nothing(new_cluster):
    """Each election ends an object, and the fourth one cannot be uploaded."""
    with S3Mock() as s3:
        cluster = new_cluster(**s3.settings(), **{
            "storage.retention_check": "200ms"}).start()
        create_on(cluster[1], "t", [1, 2], **KEPT | {"segment.bytes": 4050000})
        s3.fail("slow-down", method="PUT", match=f"/t-0/{300:020}-")
        for first, leader in (0, 2), (100, 1), (200, 2):
            fill(cluster, first, first + 100)
            elect(cluster, leader)
        fill(cluster, 300, 410)
        await_uploaded(cluster, 300)
        set_config(cluster, "retention.bytes", "2500000")
        until("it drops", lambda: starts(cluster[1].data, "t")[0] > 0)
        time.sleep(1)  # five rounds of retention
        assert starts(cluster[1].data, "t") == (100, 100, 300)


def test_a_missing_object_that_no_replica_has_can_be_given_up(tiered, store):
    one = tiered[1]
    create_on(one, "t", [1], **KEPT)
    fill(tiered, 0, 250)
    await_uploaded(tiered, 200)
    one.stop()
    shutil.rmtree(one.data / "log/t-0")
    (store / tiering.object_names(one.data, "t")[0]).unlink()
    tiered.start(one)
    until("the local start has risen",
          lambda: starts(one.data, "t") == (0, 200, 200))
    one.cli("cluster", "verify", status=1)
    one.cli("cluster", "accept-loss", "t", "--yes")
    until("it is lost", lambda: tiering.object_names(one.data, "t", 0, "lost"))


def fall_behind(cluster, write):
    """Only broker 1 has the records of write(); then broker 3 must lead."""
    one, two, three = cluster
    create_on(one, "t", [1, 3], **KEPT, **{"min.insync.replicas": 1})
    fill(cluster, 0, 50)
    three.stop()
    write()
    one.kill()
    cluster.start(three)
    until("the partition is offline",
          lambda: cluster.partition("t", node=two)["LeaderId"] < 0)
    force(three)


def test_a_leader_that_lacks_stored_records_goes_on_behind_them(tiered):
    def write():
        fill(tiered, 50, 250)
        await_uploaded(tiered, 200)
    fall_behind(tiered, write)
    fill(tiered, 200, 220)
    assert tiered.read("t") == numbered(220)
    tiered.start().wait_in_sync("t")
    until("the local start has risen",
          lambda: starts(tiered[3].data, "t") == (0, 200, 200))
    elect(tiered, 1)
    assert tiered.read("t") == numbered(220)


def test_the_others_keep_those_records_until_the_store_is_checked(
        tiered, store):
    def write():
        fill(tiered, 50, 250)
        await_uploaded(tiered, 200)
        stack.enter_context(tiering.away(store))
    with contextlib.ExitStack() as stack:
        fall_behind(tiered, write)
        fill(tiered, 200, 220)
        tiered.start()
        until("it sees no store", lambda: "is away" in tiered[1].told())
        assert "once it has checked the store" in tiered[3].told()
        assert starts(tiered[1].data, "t") == (0, 0, 200)
        assert tiered[1].on_disk("t")[0][0] == 0
    tiered.wait_in_sync("t")
    await_offloaded(tiered[1].data, "t", 200)
    assert tiered.read("t") == numbered(220)


def test_it_ends_the_transactions_that_span_the_stored_records(tiered):
    def write():
        with txn.Producer(tiered[2].bootstrap, "a") as kept, \
                txn.Producer(tiered[2].bootstrap, "b") as aborted:
            kept.init().send("t", b"kept")
            aborted.init().send("t", b"aborted")
            fill(tiered, 52, 132)
            kept.commit().await_markers()
            aborted.abort().await_markers()
        await_uploaded(tiered, 102)
    fall_behind(tiered, write)
    tiered.produce("t", [b"later"])
    assert [txn.marker(b) for b in records.on_disk(
        tiered[3].data / "log", "t")] == ["commit", "abort", None]
    with tiered[3].connect() as raw:
        assert txn.read(raw, "t", until=102) == [
            *map(value, range(50)), b"kept", *map(value, range(52, 102)),
            b"later"]


def test_a_leader_with_other_records_keeps_them_in_cut_files(tiered):
    one, two, three = tiered
    create_on(one, "t", [3, 1], **KEPT, **{"min.insync.replicas": 1})
    fill(tiered, 0, 50)
    one.stop()
    for _ in range(30):
        tiered.produce("t", [b"other"] * 10)

    def replace(old, new):
        old.kill()
        tiered.start(new)
        until("the partition is offline",
              lambda: tiered.partition("t", node=two)["LeaderId"] < 0)
        force(new)
    replace(three, one)
    fill(tiered, 50, 250)
    await_uploaded(tiered, 200)
    replace(one, three)
    fill(tiered, 200, 210)
    assert tiered.read("t") == numbered(210)
    cut, = (three.data / "log/t-0").glob("*.cut")
    assert cut.read_bytes().count(b"other") == 300


def test_another_leader_uploads_a_missing_object_again(tiered, store):
    """Its segments end elsewhere, so the object spans two of them."""
    one, two, three = tiered
    create_on(one, "t", [1], **KEPT | {"segment.bytes": str(3 << 20)})
    fill(tiered, 0, 350)
    await_uploaded(tiered, 310)
    set_config(tiered, "segment.bytes", str(1 << 20))
    assert reassign(one, "t", [2, 3]) == 0
    until("it has moved", lambda: not moves(one))
    path = store / tiering.object_names(one.data, "t")[0]
    whole = path.read_bytes()
    path.unlink()
    set_config(tiered, "local.retention.ms", "1")
    for node in two, three:
        await_offloaded(node.data, "t", 350)
    assert path.read_bytes() == whole


def lose_an_object_that_the_leader_lacks(cluster, store):
    def write():
        fill(cluster, 50, 250)
        await_uploaded(cluster, 200)
        (store / tiering.object_names(cluster[1].data, "t")[0]).unlink()
    fall_behind(cluster, write)
    fill(cluster, 200, 220)
    cluster.start()
    until("it is reported", lambda: "out of sync may still have them" in
          cluster[2].cli("cluster", "status", status=None).stdout)
    assert "is missing; see" in cluster[3].told()
    assert cluster[1].on_disk("t")[0][0] == 0


def test_a_missing_object_that_the_leader_lacks_can_be_given_up(tiered, store):
    lose_an_object_that_the_leader_lacks(tiered, store)
    tiered[2].cli("cluster", "accept-loss", "t", "--yes")
    tiered.wait_in_sync("t")
    assert tiered.read("t") == numbered(220)[100:]


def test_switching_off_trims_to_the_start_of_that_leader(tiered, store):
    lose_an_object_that_the_leader_lacks(tiered, store)
    set_config(tiered, "min.insync.replicas", "2")
    words = ("topic", "alter", "t", "--server", tiered[2].bootstrap,
             "--config", "remote.storage.enable=false",
             "--config", "remote.log.delete.on.disable=true")
    assert "delete 200 records" in tiered[2].cli(*words, "--dry-run").stderr
    tiered[2].cli(*words, "--allow-delete")
    tiered.wait_in_sync("t")
    assert tiered.read("t", offset=200) == numbered(220)[200:]
