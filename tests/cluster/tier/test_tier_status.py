"""The status of a cluster whose store is not shared, hangs, or replaces lost
files; and the room for a move of a tiered partition."""
import os
import shutil

import pytest

import calls
import mirrors
import tiering
import txn
from cluster import until
from config_calls import alter
from damage import ALL, COUNT, fill, flip, problems, restart
from placing import create_on, moves, reassign
from reports import rows
from sick_disks import stepped_back
from volumes import BYTES, RESERVE, Shared

CONFIG = "tier = { folder = 'store' } storage = { retention_check = '200ms' }"


def start(new_cluster, count, sharing):
    """These brokers share the store. The others have an empty folder."""
    cluster = new_cluster(count, CONFIG)
    (cluster.folder / "store").mkdir()
    for node in cluster:
        if node.id in sharing:
            (node.folder / "store").symlink_to(cluster.folder / "store")
        else:
            (node.folder / "store").mkdir()
    return cluster


def causes(node):
    return {row["cause"]: row["text"] for row in calls.ask(
        node.data / "admin.sock", {"verb": "live.problems"})
        if row.get("problem") == "store"}


def test_a_hanging_store_only_holds_back_uploads(new_cluster):
    cluster = start(new_cluster, 3, sharing=(1, 2))
    one, _, three = cluster
    os.mkfifo(three.folder / "store/owner")  # opening it blocks
    cluster.start()
    if cluster.controller() is three:  # only the controller creates `owner`
        three.stop()
        until("the store exists", (cluster.folder / "store/owner").exists)
        cluster.start(three)
    fill(cluster, "t", **tiering.TIERED)
    until("broker 3 gives up", lambda: "away" in causes(three))
    assert "broker 3" in until("uploads wait",
                               lambda: causes(one).get("stranger"))
    cluster.wait_in_sync("t")
    assert not stepped_back(one)
    assert one.cli("cluster", "status").stdout.endswith("are in sync.\n")
    three.cli("health")

    three.kill()
    cluster.configure()
    cluster.start(three)
    assert "has no `tier`" in causes(three)["unset"]
    three.kill()
    tiering.await_offloaded(one.data, "t", COUNT)


def test_a_move_counts_and_copies_only_local_bytes(new_cluster):
    cluster = start(new_cluster, 3, sharing=(1, 2, 3)).start()
    one, _, three = cluster
    fill(cluster, "t", (1, 2), **tiering.TIERED)
    tiering.await_offloaded(one.data, "t", COUNT)
    (plan,) = [row for row in rows(one, "cluster", "leave", "2", "--dry-run")
               if "disks" in row]
    assert sum(disk["copied_bytes"] for disk in plan["disks"]) == 0
    one.cli("cluster", "leave", "2", "--yes")
    assert not three.on_disk("t")
    assert cluster.read("t") == ALL


def test_the_store_makes_lost_files_a_smaller_loss(new_cluster):
    cluster = start(new_cluster, 1, sharing=(1,)).start()
    (one,) = cluster
    kept = {"remote.storage.enable": "true", "retention.ms": "-1"}
    fill(cluster, "t", (1,), **kept)
    until("three objects",
          lambda: len(tiering.object_names(one.data, "t")) == 3)
    with tiering.away(cluster.folder / "store"):
        flip(one, "t", 5)
        told = one.cli("cluster", "verify", status=1).stdout
        assert "the store does" in told and "lost" not in told
        assert "accept-loss" not in one.cli("cluster", "status").stdout
        assert "may still exist" in one.cli(
            "cluster", "accept-loss", "t", "--force", "--yes", status=1).stderr
        assert "not lost" in calls.ask(one.data / "admin.sock", {
            "verb": "cluster.accept_loss", "topic": "t", "partition": 0,
            "first_offset": 0, "last_offset": 9, "force": True})[-1]["error"]
    until("the damage is passed", lambda: not problems(one, "damaged"))
    assert cluster.read("t") == ALL


def test_deleted_folders_are_reported(new_cluster):
    cluster = start(new_cluster, 3, sharing=(1, 2, 3)).start()
    fill(cluster, "t", **{"remote.storage.enable": "true",
                          "retention.ms": "-1"})
    until("three objects",
          lambda: len(tiering.object_names(cluster[1].data, "t")) == 3)

    def delete():
        for node in cluster:
            shutil.rmtree(node.data / "log/t-0")
    restart(cluster, delete)
    until("the report", lambda: "except those in the store" in cluster[1].cli(
        "cluster", "status", status=None).stdout)
    assert cluster.read("t") == ALL[:300]


def test_a_full_disk_names_the_waiting_uploads(new_cluster):
    cluster = start(new_cluster, 1, sharing=(1,))
    (one,) = cluster
    volume = Shared(one.disk, BYTES, one.folder / "taken")
    one.spawn(**volume.start)
    assert one.serves()
    fill(cluster, "t", (1,), **tiering.TIERED,
         **{"remote.log.copy.disable": "true"})
    volume.fill(but=RESERVE - 4096)
    until("the disk is full", lambda: "there wait for their upload" in one.cli(
        "cluster", "status", status=None).stdout)
    assert "remove remote.log.copy.disable" in one.cli(
        "cluster", "status", status=None).stdout


@pytest.mark.parametrize("has_paused_topic", [False, True])
def test_a_full_disk_names_the_transaction_that_holds_it(new_cluster,
                                                         has_paused_topic):
    (one,) = cluster = start(new_cluster, 1, sharing=(1,))
    volume = Shared(one.disk, BYTES, one.folder / "taken")
    one.spawn(**volume.start)
    assert one.serves()
    create_on(one, "t", [1], **{"remote.storage.enable": "true"})
    cluster.produce("t", [b"before"])
    if has_paused_topic:
        create_on(one, "paused", [1], **{"remote.storage.enable": "true",
                                         "remote.log.copy.disable": "true"})
        for _ in range(3):
            cluster.produce("paused", [bytes(900_000)])
    with txn.Producer(one.bootstrap, "a") as producer:
        producer.init().send("t", b"open")
        for _ in range(3):
            cluster.produce("t", [bytes(900_000)])
        volume.fill(but=RESERVE - 4096)
        until("the status names it", lambda: (
            "an open transaction holds back the uploads of t" in one.cli(
                "cluster", "status", status=None).stdout))
        assert has_paused_topic == ("remove remote.log.copy.disable" in one.cli(
            "cluster", "status", status=None).stdout)
        producer.commit()
    cluster.produce("t", [bytes(900_000)])


def test_a_disk_that_is_almost_full_gives_up_stored_records(new_cluster):
    """Neither local retention nor its next check is due."""
    cluster = start(new_cluster, 1, sharing=(1,))
    (one,) = cluster
    one.settings["storage.retention_check"] = "1h"
    volume = Shared(one.disk, BYTES, one.folder / "taken")
    one.spawn(**volume.start)
    assert one.serves()
    fill(cluster, "t", (1,), **{"remote.storage.enable": "true"})
    volume.fill(but=RESERVE - 4096)
    for _ in range(10):  # more than the broker writes between two looks
        cluster.produce("t", [bytes(100_000)])
    assert tiering.starts(one.data, "t")[1] > 0
    assert cluster.read("t")[:COUNT] == ALL


def test_a_new_leader_makes_room_with_objects_of_another_size(new_cluster):
    """The first object ends behind the new leader's first segment."""
    cluster = start(new_cluster, 2, sharing=(1, 2))
    one, two = cluster
    volume = Shared(two.disk, BYTES, two.folder / "taken")
    two.spawn(**volume.start)
    cluster.start(one)
    assert two.serves()
    create_on(one, "t", [1], **{"remote.storage.enable": "true",
                                "segment.bytes": 3 << 20})
    for _ in range(4):
        cluster.produce("t", [bytes(900_000)])
    until("it is uploaded", lambda: tiering.object_names(one.data, "t"))
    assert tiering.starts(one.data, "t")[2] == 3
    with one.connect() as raw:
        alter(raw, "t", "segment.bytes", str(1 << 20))
    assert reassign(one, "t", [2]) == 0
    until("it has moved", lambda: not moves(one))
    volume.fill(but=2 * RESERVE)
    tiering.await_offloaded(two.data, "t", 3)


def test_a_standby_makes_room_for_its_mirror(new_cluster):
    source = new_cluster(1).start()
    source.create("t")
    source.produce("t", [b"first"])
    copy = new_cluster(1, f"{CONFIG} {mirrors.setting(source.bootstrap)}")
    (one,) = copy
    (one.folder / "store").mkdir()
    volume = Shared(one.disk, 8 << 30, one.folder / "taken")
    one.spawn(**volume.start)
    assert one.serves()
    until("it has the topic", lambda: not one.cli(
        "topic", "alter", "t", "--config", "remote.storage.enable=true",
        "--server", one.bootstrap, status=None).returncode)
    volume.fill(but=(8 << 30) * 15 // 100 + (20 << 20))
    for _ in range(40):
        source.produce("t", [bytes(900_000)])
    until("all is copied", lambda: copy.at_leader(
        "t", 0, lambda c: calls.fetch(c, "t", 0))["HighWatermark"] == 41)
    assert tiering.starts(one.data, "t")[1] > 0


def test_the_status_names_paused_uploads(new_cluster):
    (one,) = start(new_cluster, 1, sharing=(1,)).start()
    for topic, is_paused in ("going", "false"), ("held", "true"):
        create_on(one, topic, [1], **tiering.TIERED,
                  **{"remote.log.copy.disable": is_paused})
    until("it is named", lambda: "remote.log.copy.disable pauses held\n" in
          one.cli("cluster", "status").stdout)


def start_with_small_follower(new_cluster):
    """Producers need the follower, and the leader's disk has room."""
    cluster = start(new_cluster, 2, sharing=(1, 2))
    one, two = cluster
    for node in cluster:
        node.settings["storage.retention_check"] = "1h"
    volume = Shared(two.disk, BYTES, two.folder / "taken")
    two.spawn(**volume.start)
    cluster.start(one)
    assert two.serves()
    create_on(one, "t", [1, 2], **{"remote.storage.enable": "true",
                                   "min.insync.replicas": 2})
    for _ in range(10):
        cluster.produce("t", [bytes(900_000)])
    return cluster, volume


@pytest.mark.parametrize("left", [2 * RESERVE, RESERVE - 4096])
def test_a_follower_that_lacks_room_makes_its_leader_give_way(
        new_cluster, left):
    cluster, volume = start_with_small_follower(new_cluster)
    volume.fill(but=left)
    for _ in range(10):
        cluster.produce("t", [bytes(900_000)])
    assert tiering.starts(cluster[2].data, "t")[1] >= 10
    assert len(cluster.read("t")) >= 20


def test_a_full_follower_copies_the_end_of_a_transaction(new_cluster):
    """Until then, it cannot delete the segment in which that began."""
    cluster, volume = start_with_small_follower(new_cluster)
    with txn.Producer(cluster[1].bootstrap, "a") as producer:
        producer.init().send("t", b"open")
        volume.fill(but=RESERVE - (1 << 19))
        until("the follower is full", lambda: stepped_back(cluster[1]))
        producer.commit().await_markers()
    for _ in range(3):
        cluster.produce("t", [bytes(900_000)])
    assert tiering.starts(cluster[2].data, "t")[1] > 10


def test_a_small_segment_closes_only_for_a_full_disk(new_cluster):
    """Many quiet partitions would otherwise use up the cluster's objects."""
    (one,) = cluster = start(new_cluster, 1, sharing=(1,))
    volume = Shared(one.disk, BYTES, one.folder / "taken")
    one.spawn(**volume.start)
    assert one.serves()
    for topic in "small", "large":
        create_on(one, topic, [1], **{"remote.storage.enable": "true"})
    cluster.produce("small", [b"small"])
    volume.fill(but=3 * RESERVE)
    for _ in range(2):
        cluster.produce("large", [bytes(600_000)])
    tiering.await_offloaded(one.data, "large", 2)
    assert not tiering.object_names(one.data, "small")
    volume.fill(but=RESERVE * 5 // 4)
    tiering.await_offloaded(one.data, "small", 1)
