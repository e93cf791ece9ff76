"""A broker cannot read a file of its metadata. It prints a remedy that keeps
its records."""

import pytest
from folders import follow_remedy, remedy, said
from metadata import equal_tables
from recovery import recover, values
from sick_disks import start_with_disks

from cluster import until

FILES = ["meta.db", "quorum/term", "quorum/log/*.log", "quorum/log/flushed-*"]


def start_without(cluster, name):
    """Broker 1 refuses to start. Returns its disk and the unreadable file."""
    disk = start_with_disks(cluster)[1]
    cluster.produce(cluster.create("t"), [b"v"])
    node = cluster[1]
    until("meta.db has the topic", lambda: node.sql("select * from topics"))
    node.kill()
    (path,) = node.data.glob(name)
    disk.fail_reads(path)
    node.spawn(**disk.env)
    assert node.ended(60) == 1
    return disk, path


@pytest.mark.parametrize("name", FILES)
def test_a_member_gets_the_metadata_from_the_others(new_cluster, name):
    cluster = new_cluster(3)
    disk, _ = start_without(cluster, name)
    follow_remedy(cluster[1])
    cluster[1].start(**disk.env)
    equal_tables(cluster)
    assert values(cluster, "t") == [b"v"]


@pytest.mark.parametrize("name", FILES)
def test_a_single_broker_keeps_its_records(new_cluster, name):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster[1]
    disk, path = start_without(cluster, name)
    if name == "meta.db":
        follow_remedy(node)
    else:
        assert "`ddrescue`" in said(node)
        length = path.stat().st_size
        path.unlink()
        path.write_bytes(bytes(length))  # as ddrescue leaves it
    node.spawn(**disk.env)
    if not node.serves(60):
        assert remedy(node)[0].startswith("tidemark cluster recover")
        recover(node, "--yes")
        node.start(**disk.env)
    assert values(cluster, "t") == [b"v"]
