"""A start or a follower's cut must read a bad sector, and cannot wait for its
repair."""

import calls
import pytest
import records
import txn
from damage import segment_files, wait_whole
from placing import place
from sick_disks import start_with_disks

import folders
from cluster import until

VALUES = [b"%d" % number * 3000 for number in range(6)]


def write(cluster, replicas=(1, 2, 3)):
    place(cluster, "t", list(replicas))
    for number, value in enumerate(VALUES):
        cluster.produce("t", [value], producer=(7, 0, number))
    return segment_files(cluster[1], "t")[0]


@pytest.mark.parametrize(
    "start, length",
    ((0, None), (0, 4096), (16384, 4096), (28672, 4096)),
    ids=("all", "first", "last_common", "uncommitted"),
)
def test_a_former_leader_cuts_its_log(new_cluster, start, length):
    cluster = new_cluster(3)
    disks = start_with_disks(cluster)
    path = write(cluster)
    for follower in 2, 3:
        cluster[follower].pause()
    with cluster[1].connect() as connection:
        for _ in range(5):
            calls.produce(connection, "t", records.batch([b"x" * 3000]), acks=1)
    cluster[1].pause()
    for follower in 2, 3:
        cluster[follower].resume()
    cluster.produce("t", [b"new"], producer=(7, 0, len(VALUES)))
    disks[1].fail_reads(path, start, length)
    cluster[1].resume()
    wait_whole(cluster, "t")
    assert cluster[1].alive()
    values = folders.values(cluster, "t")
    assert len(values) < len(VALUES) + 5, "nothing was cut"
    assert [v for v in values if v[:1] != b"x"] == [*VALUES, b"new"]


def test_a_start_after_a_crash_repairs_flushed_records(new_cluster):
    cluster = new_cluster(3)
    disks = start_with_disks(cluster)
    path = write(cluster)
    cluster[1].kill()
    disks[1].fail_reads(path)
    cluster[1].start(**disks[1].env)
    until("it has repaired its copy", lambda: "repaired" in cluster[1].told())
    wait_whole(cluster, "t")
    assert folders.values(cluster, "t") == VALUES


def crash_with_an_unreadable_tail(cluster):
    disk, node = start_with_disks(cluster)[1], cluster[1]
    path = write(cluster, [n.id for n in cluster])
    node.kill()
    with path.open("ab") as file:
        disk.fail_reads(path, file.tell(), 4096)
        file.write(b"x" * 4096)
    node.spawn(**disk.env)
    assert node.ended() == 1
    assert "Input/output error" in node.told()
    return disk


def test_the_remedy_for_an_unreadable_tail_works(new_cluster):
    cluster = new_cluster(3)
    node, disk = cluster[1], crash_with_an_unreadable_tail(cluster)
    path = folders.unreadable_file(node)
    assert path, node.told()
    path.rename(node.folder / path.name)
    node.start(**disk.env)
    wait_whole(cluster, "t")
    assert folders.values(cluster, "t") == VALUES


def test_nobody_is_told_to_give_up_the_only_copy(new_cluster):
    cluster = new_cluster(1)
    crash_with_an_unreadable_tail(cluster)
    assert not folders.unreadable_file(cluster[1])


def test_a_log_with_transactions_is_repaired_although_its_damage_grows(
        new_cluster):
    """No reader finds the later bad sectors before the repair does."""
    cluster = new_cluster(3, **{"storage.scan_rate": 0})
    disk, one, two = start_with_disks(cluster)[1], cluster[1], cluster[2]
    path = write(cluster, (1, 2))
    with txn.Producer(one.bootstrap, "a") as producer:
        producer.init().send("t", b"last")
        producer.commit().await_markers()
    two.stop()
    disk.fail_reads(path, 0, 4096)
    with one.connect() as connection:
        until("it finds the damage", lambda: calls.fetch(connection, "t", 0)
              and "damage:" in one.told())
    disk.fail_reads(path)
    cluster.start(two)
    until("it has repaired its copy", lambda: "repaired" in one.told())
    wait_whole(cluster, "t", (one, two))
    assert folders.values(cluster, "t")[:len(VALUES)] == VALUES
