"""A broker that must read a bad sector to recover from a crash."""

import slow

import folders


def crash_with_a_bad_sector(cluster, node, **topic):
    disk = slow.SlowDisk(node.folder, logs=False)
    cluster.start().create("t", **topic)
    for value in b"a", b"b":
        cluster.produce("t", [value])
    node.kill()
    disk.fail_segments(node.data, 0, 4096, "t-0")
    node.spawn(**disk.env)
    assert node.ended() == 1
    assert "Input/output error" in node.told()
    return disk


def test_the_remedy_brings_the_broker_and_its_records_back(new_cluster):
    cluster = new_cluster()
    node = cluster[2]
    disk = crash_with_a_bad_sector(cluster, node)
    path = folders.unreadable_file(node)
    assert path, node.told()
    path.rename(node.folder / path.name)
    node.start(**disk.env)
    folders.wait_equal(cluster, "t")
    assert folders.values(cluster, "t") == [b"a", b"b"]


def test_nobody_is_told_to_give_up_the_only_copy(new_cluster):
    cluster = new_cluster(1)
    crash_with_a_bad_sector(cluster, cluster[1])
    assert not folders.unreadable_file(cluster[1])
