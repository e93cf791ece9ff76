"""A stop that is in a hurry: a disk on which every sync takes long, or does
not come back."""
import re

import pytest

from ask import append_to_all, offsets, read_all
from calls import create
from records import batch
from syncs import stored_point
from waiting import until

PARTITIONS = 100  # too few to share syncs of the volume
ALL = range(PARTITIONS)
SYNC_MS = 300  # two or more for each partition that is sealed
STOP_S = 15  # the broker promises 10 s


@pytest.mark.timeout(200)
def test_a_stop_ends_in_time_though_the_disk_is_slow(node):
    arm = node.folder / "arm"
    node.start(60, FAULT_CALLS="sync", FAULT_HOW="slow", FAULT_MS=SYNC_MS,
               FAULT_AT=1, FAULT_TIMES=10**9, FAULT_ARM=arm)
    with node.connect(timeout=60) as connection:
        create(connection, "t", partitions=PARTITIONS)
        append_to_all(connection, "t", batch([b"here"]), ALL)
    arm.touch()
    node.stop(STOP_S)
    assert "partitions not sealed: the next start recovers" in node.told()
    # Which it does; and in its turn seals them all, now that syncs are quick.
    node.start(120)
    with node.connect(timeout=60) as connection:
        assert offsets(connection, "t", partitions=ALL) == [1] * PARTITIONS
        assert [v for _, v in read_all(connection, "t")] == [b"here"]
    node.stop()
    assert node.told().rstrip().splitlines()[-1].startswith(
        "tidemark stopped; the data is in")


def trace(node, calls):
    """Starts it under a strace of such calls."""
    node.start(before=("strace", "-D", "-f", "-y", "-s", "0", "-o",
                       str(node.folder / "strace"), "-e", f"trace={calls}"))


def traced(node):
    """The folders of partitions that the calls were about."""
    calls = (node.folder / "strace").read_text()
    return set(re.findall(r"/data/log/([^/>\"]+)", calls))


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_partitions_that_nobody_writes_to_cost_no_write(node, end):
    """Neither a start nor a stop, however the one before ended."""
    node.start()
    with node.connect() as connection:
        create(connection, "empty", partitions=20)
        create(connection, "full", partitions=20)
        append_to_all(connection, "full", batch([b"x" * 9000]), range(20))
        until(lambda: all(stored_point(node.data / f"log/full-{i}") == 1
                          for i in range(20)), 60, pause=0.1)
    getattr(node, end)()
    for _ in range(2):
        trace(node, "fsync,fdatasync,rename,unlink,ftruncate,pwrite64,pwritev")
        with node.connect() as connection:
            assert offsets(connection, "full", partitions=range(20)) == [1] * 20
        node.stop()
        assert traced(node) == set()
    trace(node, "fsync,fdatasync")
    with node.connect() as connection:
        append_to_all(connection, "full", batch([b"x"]), [3])
    node.stop()
    assert traced(node) == {"full-3"}


def test_a_stop_ends_in_time_though_its_loop_hangs(node):
    """In the sync of the last file, which no timer of the loop interrupts."""
    node.start(FAULT_PATHS="/data/.clean", FAULT_CALLS="sync",
               FAULT_HOW="slow", FAULT_MS=60_000, FAULT_AT=1,
               FAULT_TIMES=10**9)
    with node.connect() as connection:
        create(connection, "t")
        append_to_all(connection, "t", batch([b"here"]), [0])
    node.stop(STOP_S)
    assert "tidemark stopped after 9 s: the disk does not answer; the next " \
        "start recovers" in node.told()
    node.start()
    with node.connect() as connection:
        assert [v for _, v in read_all(connection, "t")] == [b"here"]
