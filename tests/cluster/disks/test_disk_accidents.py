"""A sick disk meets another event. Each accident ends with all records."""

import time

import confluent_kafka
import pytest
from damage import ALL, COUNT, consume, fill, segment_files, wait_whole
from folders import follow_remedy, remedy, said
from metadata import commit_large_offsets, equal_tables
from placing import moves, place, reassign
from sick_disks import (
    start_with_disks,
    wait_stepped_back,
    write_until_slow,
)
from slow import blocking
from volumes import MadeUp
from volumes import fill as fill_volume

from cluster import until

pytestmark = pytest.mark.slow

TRUSTED_S = 1.1  # until then, a broker sends new bytes unseen


@pytest.fixture
def three(new_cluster):
    cluster = new_cluster(3, **{"storage.scan_rate": 0})
    return cluster, start_with_disks(cluster)


def restart(node, disks):
    node.spawn(**disks[node.id].env)
    assert node.serves(), node.told()


def values_of(cluster, topic="t"):
    return [value for _, value in cluster.read(topic)]


def test_a_bad_sector_ends_the_newest_segment(three):
    cluster, disks = three
    fill(cluster, "t")
    cluster[1].stop()
    path = segment_files(cluster[1], "t")[-1]
    disks[1].fail_reads(path, path.stat().st_size - 8192, 4096)
    restart(cluster[1], disks)
    until("it leads again", lambda: cluster.leader("t").id == 1)
    assert consume(cluster, "t", COUNT) == ALL
    wait_whole(cluster, "t")
    assert disks[1].failed_reads() > 0


@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize(
    "name",
    ["flushed-point", "leader-epoch-checkpoint", "0" * 20 + ".index",
     "partition.metadata", "segments"],
)
def test_a_start_names_the_remedy_for_a_small_file(new_cluster, name, size):
    cluster = new_cluster(size)
    disks = start_with_disks(cluster)
    fill(cluster, "t", range(1, size + 1))
    cluster[1].stop()
    path = cluster[1].data / "log/t-0" / name
    disks[1].fail_reads(path)
    cluster[1].spawn(**disks[1].env)
    cluster[1].wait_says("move that file" if size > 1 else "`ddrescue`")
    cluster[1].process.wait(60)
    assert f'could not read "{path}"' in said(cluster[1])
    length = path.stat().st_size
    path.unlink()
    if size == 1:
        path.write_bytes(bytes(length))  # as ddrescue leaves it
    restart(cluster[1], disks)
    until("it leads again", lambda: cluster.leader("t").id == 1)
    assert consume(cluster, "t", COUNT) == ALL


def test_a_new_replica_copies_from_a_leader_with_a_bad_sector(three):
    cluster, disks = three
    fill(cluster, "t", (1, 2))
    time.sleep(TRUSTED_S)
    disks[1].fail_reads(segment_files(cluster[1], "t")[1], 204_800, 4096)
    assert reassign(cluster[1], "t", [1, 3]) == 0
    until("the move ends", lambda: not moves(cluster[1]))
    wait_whole(cluster, "t", [cluster[1], cluster[3]])
    assert consume(cluster, "t", COUNT) == ALL


def test_each_copy_has_another_bad_sector(three):
    cluster, disks = three
    fill(cluster, "t")
    wait_whole(cluster, "t")
    time.sleep(TRUSTED_S)
    for node in cluster:
        path = segment_files(node, "t")[0]
        disks[node.id].fail_reads(path, node.id * 204_800, 4096)
    assert consume(cluster, "t", COUNT) == ALL
    assert disks[1].failed_reads() > 0


def test_a_bad_sector_hides_no_aborted_transaction(three):
    cluster, disks = three
    place(cluster, "t", [1, 2, 3])
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.bootstrap, "transactional.id": "x"}
    )
    producer.init_transactions(60)
    for value in (b"aborted", b"committed"):
        producer.begin_transaction()
        producer.produce("t", value)
        assert producer.flush(60) == 0
        if value == b"aborted":
            producer.abort_transaction(60)
        else:
            producer.commit_transaction(60)
    cluster[1].stop()
    restart(cluster[1], disks)
    until("it leads again", lambda: cluster.leader("t").id == 1)
    disks[1].fail_reads(segment_files(cluster[1], "t", "txnindex")[0])
    assert consume(cluster, "t", 1) == [(2, b"committed")]


def test_a_broker_catches_up_from_a_controller_with_a_bad_sector(three):
    cluster, disks = three
    sick = cluster.controller()
    late = cluster.others(sick)[0]
    late.stop()
    topic = cluster.create("read", partitions=12, factor=2)
    for _ in range(7):  # a controller keeps the newest 4 MiB in memory
        commit_large_offsets(sick, topic)
    time.sleep(TRUSTED_S)
    (path,) = sick.data.glob("quorum/log/*.log")
    disks[sick.id].fail_reads(path, 204_800, 4096)
    restart(late, disks)
    cluster.produce(cluster.create("t", factor=2), [b"v"])
    sick.process.wait(60)
    assert "Input/output error" in said(sick) and remedy(sick)
    sick.spawn(**disks[sick.id].env)
    sick.process.wait(60)
    assert f'could not read "{path}"' in said(sick).rpartition("tidemark: ")[2]
    follow_remedy(sick)
    restart(sick, disks)
    equal_tables(cluster)
    assert values_of(cluster) == [b"v"]


def test_only_the_volume_of_the_partitions_hangs(new_cluster):
    cluster = new_cluster(3)
    cluster[1].spawn(**blocking(cluster[1], 30, "sync", "/log/", times=1000))
    cluster.start()
    place(cluster, "t", [1, 2, 3])
    place(cluster, "idle", [1, 2, 3])
    (cluster[1].folder / "arm").touch()
    cluster.produce("t", [b"v"], producer=(7, 0, 0))
    wait_stepped_back(cluster[2], {1: "slow"})
    until("it leads nothing", lambda: cluster.leader("idle").id != 1)
    assert values_of(cluster) == [b"v"]


def test_a_healthy_disk_is_lost_while_another_has_stepped_back(three):
    cluster, disks = three
    place(cluster, "t", [1, 2, 3])
    values = write_until_slow(cluster, disks, 3)
    cluster.produce("t", [b"on two disks"])
    cluster[1].kill()
    cluster[1].lose_disk()
    cluster.produce("t", [b"with the slow disk"])
    cluster.start(cluster[1])
    assert values_of(cluster) == [
        *values, b"on two disks", b"with the slow disk"]


def test_a_rolling_restart_passes_a_slow_disk(three):
    cluster, disks = three
    place(cluster, "t", [1, 2, 3])
    values = write_until_slow(cluster, disks, 2)
    for node in cluster:
        node.stop()
        values.append(b"without %d" % node.id)
        cluster.produce("t", values[-1:], producer=(7, 0, len(values) - 1))
        restart(node, disks)
        until("it is in sync", lambda n=node: n.id in cluster.partition(
            "t")["IsrNodes"])
    assert values_of(cluster) == values


def test_a_broker_that_has_stepped_back_can_leave(new_cluster):
    cluster = new_cluster(4)
    disks = start_with_disks(cluster)
    place(cluster, "t", [4, 1, 2])
    values = write_until_slow(cluster, disks, 4)
    cluster[1].cli("cluster", "leave", 4, "--yes", "--data", cluster[1].data)
    until("it has ended", lambda: not cluster[4].alive())
    cluster.wait_in_sync("t", copies=3)
    assert values_of(cluster) == values


def test_a_dead_broker_can_leave_beside_a_sick_one(new_cluster):
    cluster = new_cluster(4)
    disks = start_with_disks(cluster)
    place(cluster, "t", [3, 1, 2])
    place(cluster, "three", [1, 2, 4])
    write_until_slow(cluster, disks, 3)
    cluster[4].kill()
    cluster.wait_brokers()
    cluster[1].cli("cluster", "leave", 4, "--yes", "--data", cluster[1].data)
    assert sorted(cluster.partition("three")["ReplicaNodes"]) == [1, 2, 3]


def test_the_only_healthy_broker_can_leave(new_cluster):
    cluster = new_cluster(2)
    disks = start_with_disks(cluster)
    place(cluster, "t", [1, 2])
    values = write_until_slow(cluster, disks, 2)
    cluster[2].cli("cluster", "leave", 1, "--yes", "--force", "--data",
                   cluster[2].data)
    until("it has ended", lambda: not cluster[1].alive())
    assert said(cluster[2]).count("is the controller") < 10
    wait_stepped_back(cluster[2], {})
    assert values_of(cluster) == values


def test_two_disks_fill_and_the_first_is_freed(new_cluster):
    cluster = new_cluster(3)
    volumes = {node.id: MadeUp(node.disk) for node in cluster}
    for node in cluster:
        node.spawn(**volumes[node.id].start)
    assert all(node.serves() for node in cluster)
    cluster.wait_brokers()
    place(cluster, "t", [1, 2, 3])
    fill_volume(volumes[1], but=2 << 20)
    wait_stepped_back(cluster[3], {1: "full"})
    cluster.produce("t", [b"one is full"], producer=(7, 0, 0))
    fill_volume(volumes[2], but=2 << 20)
    (volumes[1].seen / "filler").unlink()
    cluster.produce("t", [b"two is full"], producer=(7, 0, 1))
    wait_stepped_back(cluster[3], {2: "full"})
    assert values_of(cluster) == [b"one is full", b"two is full"]
