"""A read that fails is noticed at once, without the background scan."""

import time

import calls
import pytest
import records
from damage import (
    ALL,
    COUNT,
    consume,
    fill,
    overwrite,
    problems,
    segment_files,
    wait_whole,
)
from folders import said
from reports import status
from sick_disks import start_with_disks
from slow import evict

from cluster import until

NO_SCAN = {"storage.scan_rate": 0}
TRUSTED_S = 1.1  # until then, a broker sends new bytes unseen


def start(new_cluster, replicas, topic="t", **configs):
    cluster = new_cluster(len(replicas), **NO_SCAN)
    disk = start_with_disks(cluster)[1]
    fill(cluster, topic, replicas, **configs)
    time.sleep(TRUSTED_S)
    return cluster, disk


def verify(node):
    return node.cli("cluster", "verify", status=1)


@pytest.mark.parametrize("segment", [0, -1], ids=["oldest", "active"])
def test_consumers_get_all_records_despite_a_bad_sector(new_cluster, segment):
    cluster, disk = start(new_cluster, (1, 2, 3), "a-b")
    disk.fail_reads(segment_files(cluster[1], "a-b")[segment], 204_800, 4096)
    assert consume(cluster, "a-b", COUNT) == ALL
    assert "Input/output error; look for errors of the disk" in said(cluster[1])
    wait_whole(cluster, "a-b")
    assert "steps back" not in said(cluster[1])
    assert disk.failed_reads() < 1000  # each can take a real disk seconds
    until("it leads again", lambda: cluster.leader("a-b").id == 1)
    assert cluster.read("a-b") == ALL


def test_the_only_copy_loses_only_the_batch_of_a_bad_sector(new_cluster):
    cluster, disk = start(new_cluster, (1,))
    disk.fail_reads(segment_files(cluster[1], "t")[0], 250_000, 4096)
    assert consume(cluster, "t", 20) == ALL[:20]
    until(
        "the status names the batch",
        lambda: problems(cluster[1], "lost") == [(1, "t", 20, 29)],
    )
    assert cluster.read("t", offset=30) == ALL[30:]
    cluster[1].stop()
    cluster[1].spawn(**disk.env)  # a start reads the damaged segment again
    assert cluster[1].serves(), cluster[1].told()
    assert cluster.read("t", offset=30) == ALL[30:]
    disk.mend()
    verify(cluster[1])  # that start has not seen the batch's producers
    assert problems(cluster[1], "lost") == [(1, "t", 20, 29)]
    assert "and a restart" in str(status(cluster[1])["problem"])
    assert "checksum" not in said(cluster[1])
    cluster[1].stop()
    assert cluster.start().read("t") == ALL


def test_an_error_may_pass_after_a_skipped_sector_is_gone(new_cluster):
    cluster, disk = start(new_cluster, (1,))
    node = cluster[1]
    oldest, second, *_ = segment_files(node, "t")
    disk.fail_reads(oldest, 250_000, 4096)
    verify(node)
    node.stop()
    node.start(**disk.env)
    with node.connect() as connection:
        calls.delete_records(connection, "t", int(second.stem))
    until("the damage is gone", lambda: not problems(node, "lost"))
    disk.fail_reads(second, 250_000, 4096)
    verify(node)
    disk.mend()
    until("it is read", lambda: not node.cli(
        "cluster", "verify", status=None).returncode)


def test_a_sector_that_returns_with_wrong_bytes_is_read_once(new_cluster):
    cluster, disk = start(new_cluster, (1,))
    path = segment_files(cluster[1], "t")[0]
    disk.fail_reads(path, 250_000, 4096)
    verify(cluster[1])
    overwrite(path, 250_000, 1)
    disk.mend()
    until("the cause changes", lambda: verify(cluster[1]) and
          "may pass" not in str(status(cluster[1])["problem"]))
    rebuilds = said(cluster[1]).count("readable again")
    verify(cluster[1])
    verify(cluster[1])
    assert said(cluster[1]).count("readable again") == rebuilds
    assert problems(cluster[1], "lost") == [(1, "t", 20, 29)]


@pytest.mark.slow
def test_a_long_search_for_one_bad_sector_is_not_a_failing_disk(new_cluster):
    """The consumer's retries fail until the verification has got there."""
    cluster, disk = start(new_cluster, (1, 2, 3), **{"segment.bytes": 8 << 20})
    (path,) = segment_files(cluster[1], "t")
    disk.fail_reads(path, path.stat().st_size - 20_000, 4096)
    evict([path])
    disk.set(read_mb=0.5)

    def has_read():
        with cluster.leader("t").connect() as connection:
            return calls.fetch(connection, "t", COUNT - 1)["Records"]

    until("the last batch is read", has_read, pause=0.2)
    assert "steps back" not in said(cluster[1])


@pytest.mark.parametrize("segment", [0, -1], ids=["oldest", "active"])
def test_an_error_that_passes_loses_nothing(new_cluster, segment):
    cluster, disk = start(new_cluster, (1,))
    path = segment_files(cluster[1], "t")[segment]
    first = int(path.stem)

    def wait_lost(*starts):
        wanted = [(1, "t", first + n, first + n + 9) for n in starts]

        def is_reported():
            with cluster[1].connect() as connection:
                calls.fetch(connection, "t", first)
            return problems(cluster[1], "lost") == wanted

        until(f"{wanted} is lost", is_reported, pause=0.5)

    disk.fail_reads(path, 150_000, 4096)
    disk.fail_reads(path, 350_000, 4096)
    wait_lost(10, 30)
    disk.mend()
    disk.fail_reads(path, 350_000, 4096)
    wait_lost(30)
    disk.mend()
    wait_lost()
    cluster.produce("t", [b"new"])
    assert cluster.read("t") == [*ALL, (COUNT, b"new")]


def test_a_start_rebuilds_lost_epochs_past_a_bad_sector(new_cluster):
    cluster, disk = start(new_cluster, (1, 2, 3))
    cluster[1].stop()
    (cluster[1].data / "log/t-0/leader-epoch-checkpoint").unlink()
    disk.fail_reads(segment_files(cluster[1], "t")[0], 0, 4096)
    cluster[1].spawn(**disk.env)
    assert cluster[1].serves(), cluster[1].told()
    wait_whole(cluster, "t")
    until("it leads again", lambda: cluster.leader("t").id == 1)
    assert cluster.read("t") == ALL


@pytest.mark.parametrize("suffix", ["index", "timeindex"])
def test_an_unreadable_index_is_rebuilt(new_cluster, suffix):
    cluster, disk = start(new_cluster, (1,))
    cluster[1].stop()
    cluster[1].spawn(**disk.env)  # now the indexes are only in their files
    assert cluster[1].serves(), cluster[1].told()
    with cluster[1].connect() as connection:
        part = calls.fetch(connection, "t", 150, part_high=1)
    stamp = next(iter(records.batches(part["Records"]))).max_timestamp
    for path in segment_files(cluster[1], "t", suffix)[:-1]:
        disk.fail_reads(path)

    def is_rebuilt():
        with cluster[1].connect() as connection:
            calls.fetch(connection, "t", 150)
            connection.call("ListOffsets", 4, ReplicaId=-1, Topics=[{
                "Name": "t",
                "Partitions": [{"PartitionIndex": 0, "Timestamp": stamp}]}])
        return "rebuilt" in said(cluster[1])

    until("the index is rebuilt", is_rebuilt)
    assert cluster.read("t", offset=150) == ALL[150:]
    assert not problems(cluster[1], "lost")
