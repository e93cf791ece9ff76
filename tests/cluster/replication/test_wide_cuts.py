"""A broker returns, and must shorten the logs of many partitions."""
import copy
import random
import shutil
import struct

import pytest
import slow
from records import batch

from cluster import until
from power_cuts import copies, create
from syncs import VOLUME, cuts_in

SERIES_MAX = 50
CUT = "this replica ended at offset"


def leaders(node):
    return {p["LeaderId"]
            for p in node.metadata("wide")["Topics"][0]["Partitions"]}


def write(cluster, wide):
    """Each partition gets more batches, wherever its leader is."""
    end = max(wide.sent) + 1

    def is_written():
        for leader in leaders(cluster[2]) & {n.id for n in cluster.running()}:
            wide.run(cluster[leader], 1)
        return min(wide.acked) >= end
    until("the records are written", is_written)


def lose_leader(new_cluster, count, loops):
    """Broker 1 has died with an uncommitted batch in each partition."""
    cluster = new_cluster(**{"limits.loops": loops, "storage.scan_rate": 0})
    wide = create(cluster.start(), [1, 2, 3], partitions=count)
    wide.size = 9000
    write(cluster, wide)
    cluster.wait_in_sync("wide")
    old = cluster[1]
    old.kill()
    for p in wide.partitions:
        offset, epoch, _ = old.on_disk("wide", p)[-1]
        data = bytearray(batch([b"uncommitted"]))
        struct.pack_into(">q", data, 0, offset + 1)
        struct.pack_into(">i", data, 12, epoch)
        with (old.data / f"log/wide-{p}/{0:020}.log").open("ab") as file:
            file.write(data)
    until("others lead", lambda: leaders(cluster[2]) <= {2, 3})
    return cluster, wide


def trim(cluster, wide):
    """The other brokers go on, and delete all that broker 1 has."""
    write(cluster, wide)
    cluster[2].cli("topic", "trim", "wide", "--before", "end", "--yes",
                   "--server", cluster[2].bootstrap)


def wait_cut(cluster, wide):
    until("the cuts", lambda: cluster[1].log.read_text().count(CUT) >= len(
        wide.partitions), 120)
    cluster.wait_in_sync("wide")


def check(cluster, wide):
    cluster.wait_in_sync("wide")
    write(cluster, wide)
    until("the copies end alike", lambda: all(
        own and all(a == b for a, b in zip(own[::-1], other[::-1],
                                           strict=False))
        for own, other in zip(copies(cluster[1], wide),
                              copies(cluster[2], wide), strict=True)))
    assert "damage" not in cluster[1].log.read_text()


def of_logs(calls, prefix=""):
    return [call for call in calls if "/data/log" + prefix in call.path]


@pytest.mark.timeout(400)
@pytest.mark.parametrize(("count", "loops", "trims"), [
    (30, 1, False), (150, 8, False), (30, 2, True),
    pytest.param(600, 8, False, marks=pytest.mark.slow),
    pytest.param(300, 1, True, marks=pytest.mark.slow)])
def test_cuts_share_syncs_and_block_no_loop(new_cluster, count, loops, trims):
    cluster, wide = lose_leader(new_cluster, count, loops)
    old = cluster[1]
    if trims:
        trim(cluster, wide)
    disk = slow.SlowDisk(old.folder, sync_ms=20)
    old.start(120, **disk.env)
    serves = slow.now()
    wait_cut(cluster, wide)
    series = slow.in_series(of_logs(disk.syncs(serves)))
    assert not slow.on_loops(of_logs(disk.syncs(), "/wide-"))
    # Other programs can make a sync of the volume too slow to wait for.
    assert series < SERIES_MAX or "volume is slow" in old.log.read_text()
    assert trims or len(list(old.data.glob("log/wide-*/*.cut"))) >= count
    disk.set()
    check(cluster, wide)


@pytest.mark.slow
def test_new_copies_of_purged_logs_block_no_loop(new_cluster):
    cluster = new_cluster().start()
    wide = create(cluster, [1, 2, 3], partitions=12)
    write(cluster, wide)
    text = "version: 0\nend_offset: 2\n"
    for node in cluster:
        node.stop(60)
        for folder in node.data.glob("log/wide-*"):
            (folder / "purged").write_text(text)
    new = cluster[1]
    for folder in new.data.glob("log/wide-*"):
        shutil.rmtree(folder)
    cluster.start(cluster[2], cluster[3])
    disk = slow.SlowDisk(new.folder)
    new.start(120, journal=True, **disk.env)
    check(cluster, wide)
    assert not [s for s in slow.on_loops(disk.syncs()) if "purged" in s.path]
    new.restore(new.power_cut().left("nothing"))
    assert [path.read_text()
            for path in new.data.glob("log/wide-*/purged")] == [text] * 12


def test_a_cut_reads_nothing_cold_on_a_loop(new_cluster):
    """The files leave the page cache during the first sync of the cuts."""
    cluster, wide = lose_leader(new_cluster, 10, 1)
    old = cluster[1]
    disk = slow.SlowDisk(old.folder, read_mb=1000)
    old.start(120, **disk.env, FAULT_CALLS="sync", FAULT_HOW="slow",
              FAULT_MS=700, FAULT_AT=1, FAULT_TIMES=10**9,
              FAULT_PATHS=VOLUME + ":.cut")
    # A .cut file exists before the loop has copied the loaded records into it.
    until("the records are kept",
          lambda: old.log.read_text().count("and kept in") >= 10, pause=0.005)
    old.pause()
    slow.evict(old.data.glob("log/wide-*/*"))
    evicted = slow.now()
    old.resume()
    wait_cut(cluster, wide)
    cold = of_logs(disk.cold_reads(evicted), "/wide-")
    assert cold
    assert not slow.on_loops(cold)


@pytest.mark.timeout(900)
@pytest.mark.slow
@pytest.mark.parametrize("trims", [False, True])
def test_the_power_goes_during_the_cuts(new_cluster, trims):
    cluster, wide = lose_leader(new_cluster, 12, 2)
    old = cluster[1]
    if trims:
        trim(cluster, wide)
    old.start(120, journal=True)
    begin = old.journal.stat().st_size
    wait_cut(cluster, wide)
    old.kill()
    wanted = copies(old, wide)
    for seed, data in enumerate(reversed(cuts_in(old.journal, begin, 5))):
        disk = copy.deepcopy(old.before)
        old.journal.write_bytes(data)
        disk.play(old.journal)
        old.restore(disk.left("some" if seed else "nothing",
                              random.Random(seed)))
        assert seed or copies(old, wide) == wanted
        check(cluster.start(old), wide)
        old.kill()
