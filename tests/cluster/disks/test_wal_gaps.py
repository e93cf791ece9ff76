"""Brokers lack a partition's folder after a power cut."""
import shutil

from folders import said
from gaps import dangling_link, follow_remedies
from placing import moves, reassign
from wide import wal_files

from cluster import until
from power_cuts import check, create, cut_power, start


def filled(new_cluster, replicas):
    cluster = start(new_cluster)
    wide = create(cluster, replicas, partitions=12)
    wide.fill_wal(cluster[replicas[0]], *(cluster[n] for n in replicas))
    wide.run(cluster[replicas[0]], 2)
    return cluster, wide


def unmount(node):
    folder = node.data / "log/wide-0"
    folder.rename(node.folder / "away")
    folder.mkdir()


def mount(node):
    shutil.rmtree(node.data / "log/wide-0")
    (node.folder / "away").rename(node.data / "log/wide-0")


def test_all_brokers_mount_the_volume_late(new_cluster):
    cluster, wide = filled(new_cluster, [1, 2, 3])
    cut_power(*cluster)
    for node in cluster:
        unmount(node)
        node.spawn()
    until("one broker keeps its files", lambda: [
        node for node in cluster
        if "gone for good" in said(node) and not node.alive()])
    for node in cluster:
        node.kill()
        mount(node)
    check(cluster.start(), wide)


def test_a_leader_that_returns_at_once_fetches_the_records(new_cluster):
    cluster, wide = filled(new_cluster, [1, 2, 3])
    cut_power(*cluster)
    unmount(cluster[1])
    check(cluster.start(), wide)
    assert "another replica has them" in said(cluster[1])
    assert list(cluster[1].data.glob("log/*.wal.cut"))


def test_the_only_replica_is_gone_for_good(new_cluster):
    cluster, wide = filled(new_cluster, [1])
    one = cluster[1]
    cut_power(one)
    unmount(one)
    one.spawn()
    assert not one.serves() and wal_files(one)
    follow_remedies(said(one))
    last = wide.acked[0] - 1
    until("the last record", lambda: cluster.start().read(
        "wide", 0, last) == [(last, wide.value(0, last))])


def test_a_dangling_link_blocks_until_the_partition_has_moved(new_cluster):
    cluster, wide = filled(new_cluster, [2, 1, 3])
    one, two, _ = cluster
    cut_power(one)
    folder = one.data / "log/wide-0"
    dangling_link(folder, folder.rename(one.folder / "away"))
    one.spawn()
    assert not one.serves() and wal_files(one)
    reassign(two, "wide", [2, 3])
    until("the move", lambda: not moves(two))
    cluster.start()
    assert "deleted or moved away" in said(one)
    wide.check_partition(0, cluster.read("wide"))
