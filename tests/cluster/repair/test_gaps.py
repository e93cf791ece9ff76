"""Accepted losses and compaction take no good record, and raise no alarm."""
import shutil

import cold
import pytest
import slow
from cluster import until
from damage import (ALL, MIB, fill, problems, restart, segments, stored, value,
                    wait_whole)
from placing import create_on, elect
from recovery import conflicts

pytestmark = pytest.mark.slow


def test_accepting_a_loss_keeps_the_repaired_records_before_it(cluster):
    fill(cluster, "t")
    wait_whole(cluster, "t")

    def delete():
        for node in cluster:
            segments(node, "t")[1].unlink()
        segments(cluster[1], "t")[0].unlink()
    restart(cluster, delete)
    until("the offsets are lost", lambda: problems(cluster[1], "lost") == [
        (n.id, "t", 100, 199) for n in cluster])
    cluster[1].cli("cluster", "accept-loss", "t", "--yes")
    wait_whole(cluster, "t")
    assert cluster.read("t") == ALL[:100] + ALL[200:]


def test_a_forced_gap_does_not_outvote_the_copy_with_the_records(cluster):
    fill(cluster, "t")
    wait_whole(cluster, "t")
    one, two, three = cluster
    for node in three, two, one:
        node.stop()
    for node in one, two:
        segments(node, "t")[1].unlink()
    cluster.start(one, two)
    until("both have noticed", lambda: len(problems(one, "damaged")) == 2)
    one.cli("cluster", "accept-loss", "t", "--force", "--yes")
    until("both have the gap", lambda: not problems(one, "damaged"))
    cluster.start().wait_in_sync("t", copies=3)
    one.cli("cluster", "verify")
    wait_whole(cluster, "t")
    assert cluster.read("t") == ALL


def test_an_epoch_that_compaction_removed_is_no_conflict(new_cluster):
    cluster = new_cluster(**{"storage.retention_check": "50ms",
                             "storage.scan_rate": 0}).start()
    one, two, three = cluster
    create_on(one, "t", [1, 2, 3], **{
        "segment.bytes": MIB, "cleanup.policy": "compact",
        "min.cleanable.dirty.ratio": 0.01})
    cluster.wait_in_sync("t", copies=3)
    cluster.produce("t", [b"stays"], key=[b"other"])
    elect(cluster, 2)
    for _ in range(3):
        cluster.produce("t", [b"replaced"], key=[b"k"])
    three.stop()
    elect(cluster, 1)
    for first in range(0, 250, 10):
        cluster.produce("t", [value(first + n) for n in range(10)],
                        key=[b"k"] * 10)
    until("the log is compacted",
          lambda: b"replaced" not in segments(one, "t")[0].read_bytes())
    two.stop()
    shutil.rmtree(two.data / "log/t-0")
    two.slow = slow.SlowDisk(two.folder, read_mb=500)
    two.start(**two.slow.env)
    until("broker 2 is in sync",
          lambda: 2 in cluster.partition("t")["IsrNodes"] and stored(two, "t"))
    elect(cluster, 2)
    before = cluster.read("t")
    with cold.off_loops(two):
        cluster.start(three)
        until("broker 3 is judged", lambda: conflicts(two) or len(
            cluster.partition("t")["IsrNodes"]) == 3)
    assert not conflicts(two)
    assert cluster.read("t") == before
    elect(cluster, 3)
    assert dict(cluster.read("t")).items() >= {before[0], before[-1]}
