"""A broker whose disk is slow, full or failing steps back, and returns."""

import time

import pytest
from damage import ALL, COUNT, consume, fill
from folders import said
from lanes import PARTITIONS, TOPIC
from partitioning import CONFIG, producing, write_plugin
from placing import elect_leaders, moves, place, reassign
from reports import get, listen_for_prometheus, rows, status
from sick_disks import (
    start_with_disks,
    stepped_back,
    wait_stepped_back,
    write_until_slow,
)
from volumes import MadeUp
from volumes import fill as fill_volume

from cluster import until

PREFERRED_LEADER_NOT_AVAILABLE = 80
VERDICT_S = 12  # a slow disk has stepped back by then


def roles(node, broker):
    """The topics that it leads, and those in whose ISR it is."""
    found = node.sql("select topic, leader, isr from partitions")
    return (
        {topic for topic, leader, _ in found if leader == broker.id},
        {topic for topic, _, isr in found if str(broker.id) in isr},
    )


def wait_roles(node, broker, leads, in_sync):
    until(
        f"broker {broker.id} leads {leads} and is in sync for {in_sync}",
        lambda: roles(node, broker) == (leads, in_sync),
    )


def test_a_slow_controller_steps_back_but_helps_when_needed(new_cluster):
    cluster = write_plugin(new_cluster(3, CONFIG))
    listen_for_prometheus(cluster)
    disks = start_with_disks(cluster)
    cluster.wait_in_sync(TOPIC, copies=3)
    sick = cluster.controller()
    good, other = cluster.others(sick)
    place(cluster, "alone", [sick.id])
    place(cluster, "all", [sick.id, good.id, other.id],
          **{"min.insync.replicas": "3"})
    with producing(cluster) as wait_progress:
        disks[sick.id].set(sync_ms=300)
        wait_stepped_back(good, {sick.id: "slow"})
        wait_roles(good, sick, {"alone"}, {"alone", "all"})
        sick.wait_says("another broker took over as controller")
        assert cluster.controller() is not sick
        report = status(good, code=0)
        assert [b["id"] for b in report["broker"]
                if b["state"] == "stepped-back"] == [sick.id]
        assert (f"broker {sick.id} has stepped back, because its disk is slow"
                in report["problem"][0]["text"])
        assert "stepped back: see above" in report["problem"][1]["remedy"]
        assert "because this broker's disk is slow" in said(sick)
        for words in (
            ("join", sick.id, "--timeout", "1s"),
            ("elect", TOPIC, "--partition", 0, "--broker", sick.id, "--yes"),
        ):
            done = good.cli("cluster", *words, "--data", good.data, status=1)
            assert "has stepped back because of its disk" in done.stderr
        assert "tidemark_stepped_back 1" in get(sick, "/metrics")[1]
        assert (elect_leaders(good, "all")["ErrorCode"] ==
                PREFERRED_LEADER_NOT_AVAILABLE)
        cluster.create("new", 6, factor=2)
        assert "new" not in roles(good, sick)[1]

        # Its leaders do not even propose it.
        query = "select sum(partition_epoch) from partitions where topic = ?"
        epochs = good.sql(query, TOPIC)
        time.sleep(2)
        wait_progress()
        assert good.sql(query, TOPIC) == epochs

        other.stop()
        wait_progress()
        assert TOPIC in roles(good, sick)[1]
        cluster.start(other)
        wait_roles(good, sick, {"alone"}, {"alone", "all"})

        assert reassign(good, "new", [sick.id, good.id]) == 0
        until("a move to it ends", lambda: not moves(good))
        assert cluster.leader("new") is good

        disks[sick.id].set()
        wait_stepped_back(good, {})
        cluster.wait_in_sync(TOPIC, copies=3)
        until("it leads again", lambda: any(
            cluster.leader(TOPIC, i) is sick for i in range(PARTITIONS)))
        wait_progress()
    assert said(good).count("steps back") == 1
    assert said(good).count(f"broker {sick.id} returns to full service") == 1


def test_moves_avoid_a_sick_disk(new_cluster):
    cluster = new_cluster(4)
    disks = start_with_disks(cluster)
    good = cluster[1]
    place(cluster, "alone", [1], [1], [1], [4], [4], [4])
    place(cluster, "t", [3, 1, 2])
    place(cluster, "three", [4, 1, 2])
    write_until_slow(cluster, disks, 3)
    wait_stepped_back(good, {3: "slow"})
    balance = "cluster", "balance", "--yes", "--data", good.data
    assert "broker 3 has stepped back" in good.cli(*balance, status=1).stderr
    listed = rows(good, "broker", "list")
    assert [row["broker"] for row in listed if row["problem"]] == [3]
    assert "disk is slow" in listed[2]["problem"]

    leave = "cluster", "leave", 4, "--yes", "--data", good.data
    refusal = good.cli(*leave, status=1).stderr
    assert 'would get a replica of "three"' in refusal
    assert "--force" in refusal
    assert not moves(good)
    good.cli(*leave, "--force")
    until("broker 3 has only the replicas that no other can take", lambda: {
        topic for topic, replicas in good.sql(
            "select topic, replicas from partitions") if "3" in replicas
    } == {"t", "three"})

    disks[3].set()
    wait_stepped_back(good, {})
    good.cli(*balance)
    assert "alone" in roles(good, cluster[3])[1]


def test_nobody_steps_back_if_all_disks_are_slow(new_cluster):
    """Only broker 1 has work, so only probes show the speed of the others."""
    cluster = new_cluster(3)
    disks = start_with_disks(cluster)
    place(cluster, "t", [1])
    for disk in disks.values():
        disk.set(sync_ms=200)
    end = time.monotonic() + VERDICT_S + 3
    while time.monotonic() < end:
        cluster.produce("t", [b"v"])
    assert "steps back" not in "".join(map(said, cluster))
    assert all((node.data / "log/.probe").exists() for node in cluster)


def test_a_full_disk_steps_back_before_any_write_waits(new_cluster):
    cluster = new_cluster(3)
    sick, good = cluster[1], cluster[2]
    volume = MadeUp(sick.disk)
    sick.spawn(**volume.start)
    cluster.start().wait_brokers()
    place(cluster, "t", [1, 2, 3])
    cluster.produce("t", [b"before"])
    fill_volume(volume, but=2 << 20)
    wait_stepped_back(good, {1: "full"})
    wait_roles(good, sick, set(), set())
    cluster.produce("t", [b"meanwhile"])
    told = good.cli("cluster", "balance", "--yes").stdout
    assert "Broker 1 has stepped back" in told and "The cluster is" not in told
    good.stop()  # its meta.db must give the same state
    cluster.start(good)
    assert stepped_back(good) == {1: "full"}
    (volume.seen / "filler").unlink()
    wait_roles(good, sick, {"t"}, {"t"})
    assert cluster.read("t") == [(0, b"before"), (1, b"meanwhile")]


@pytest.mark.slow
def test_a_disk_that_keeps_failing_reads_steps_back(new_cluster):
    cluster = new_cluster(3)
    disks = start_with_disks(cluster)
    topics = [f"t{i}" for i in range(5)]
    for topic in topics:
        fill(cluster, topic)
    place(cluster, "idle", [1, 2, 3])
    disks[1].fail_segments(cluster[1].data)
    for topic in topics:
        time.sleep(1)
        assert consume(cluster, topic, COUNT) == ALL
    wait_stepped_back(cluster[2], {1: "failing"})
    wait_roles(cluster[2], cluster[1], set(), set())
    wait_stepped_back(cluster[2], {})
    cluster.wait_in_sync()
