"""The syncs that many small partitions cost, from the first write to a stop."""
import collections
import random
import re
import socket
import subprocess
import time

from ask import append_to_all, offsets
from calls import create, produce
from records import batch
from syncs import stored_point
from waiting import until

COUNT = 40
ALL = range(COUNT)


def fill(node):
    with node.connect(timeout=60) as connection:
        create(connection, "t", partitions=COUNT)
        append_to_all(connection, "t", batch([b"x"]), ALL)
    until(lambda: all(stored_point(node.data / f"log/t-{i}") == 1
                      for i in ALL), 60, pause=0.1)


def syncs(calls):
    """How often each kind of file below log/ was synced."""
    return collections.Counter(
        re.sub(r"\d+", "N", path) for path in
        re.findall(r"sync .*/data/(log(?:/t-.*)?)$", calls.read_text(), re.M))


def test_a_small_partition_costs_few_syncs(node):
    threads = node.settings["limits.disk_threads"] = 4
    calls = node.folder / "calls"
    node.start(FAULT_LOG=calls)
    before = syncs(calls)["log"]
    fill(node)
    node.stop()
    found = syncs(calls)
    assert 1 <= found.pop("log") - before <= threads  # each may begin one
    assert found.pop("log/t-N/flushed-point") <= 3 * COUNT
    assert found == {"log/t-N": 2 * COUNT,
                     "log/t-N/N.log": COUNT,
                     "log/t-N/partition.metadata": COUNT,
                     "log/t-N/leader-epoch-checkpoint.tmp": COUNT,
                     "log/t-N/N.producers.tmp": COUNT}


def test_a_start_makes_again_what_a_stop_did_not_sync(node):
    """As after a power cut, each partition lacks another one of these files."""
    data = batch([b"x" * 5000], producer=(7, 0, 0))
    losses = [(suffix, size) for size in (None, 0, "zeros")
              for suffix in ("index", "timeindex")]
    losses += [("producers", None), ("snapshot", None)]
    some = range(len(losses))
    node.start()
    with node.connect() as connection:
        create(connection, "t", partitions=len(losses))
        for more in (batch([b"y" * 5000]), data):
            append_to_all(connection, "t", more, some)
    node.stop()
    for index, (suffix, size) in enumerate(losses):
        path, = node.data.glob(f"log/t-{index}/*.{suffix}")
        if size is None:
            path.unlink()
        else:
            path.write_bytes(bytes(size and path.stat().st_size))
    node.start()
    with node.connect() as connection:
        append_to_all(connection, "t", data, some)  # a retry
        assert offsets(connection, "t", partitions=some) == [2] * len(losses)
        found = offsets(connection, "t", 1, some)  # by time
        assert found == [0] * len(losses)
    node.stop()
    check = subprocess.run([node.program, "log", "check", node.data / "log"],
                           capture_output=True, text=True, check=False)
    assert check.returncode == 0, check.stdout
    assert "damage" not in node.log.read_text()


def test_a_power_cut_after_a_stop_loses_no_producer_and_no_time(node):
    """An earlier stop has left shorter indexes and an older producer state."""
    some = range(8)
    now = time.time_ns() // 1_000_000
    sent = [batch([b"x" * 5000], producer=(7, 0, n), timestamp=now + n)
            for n in range(7)]
    with node.start().connect() as connection:
        create(connection, "t", partitions=len(some))
        for data in sent[:3]:
            append_to_all(connection, "t", data, some)
    node.stop()
    with node.start(journal=True).connect() as connection:
        for data in sent[3:]:
            append_to_all(connection, "t", data, some)
    node.stop()
    cut = node.power_cut()
    left = cut.left("nothing")["data"]
    assert ".clean" in left
    assert f"{len(sent):020}.producers" not in left["log"]["t-0"]
    for seed, how in enumerate(("nothing", "some", "some", "some")):
        node.restore(cut.left(how, random.Random(seed)))
        with node.start().connect() as connection:
            for n, data in enumerate(sent):
                assert set(offsets(connection, "t", now + n, some)) == {n}
                for index in some if n >= len(sent) - 5 else ():  # retries
                    part = produce(connection, "t", data, partition=index)
                    assert (part["ErrorCode"], part["BaseOffset"]) == (0, n)
        node.kill()
    assert "damage" not in node.log.read_text()


def test_under_systemd_a_slow_stop_asks_for_time_and_seals_all(node):
    node.settings["limits.disk_threads"] = 4
    arm = node.folder / "arm"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("")  # a free abstract name
        node.start(NOTIFY_SOCKET="@" + manager.getsockname()[1:].decode(),
                   FAULT_CALLS="sync", FAULT_HOW="slow", FAULT_MS=500,
                   FAULT_PATHS="/data/log/t-", FAULT_AT=1, FAULT_TIMES=10**9,
                   FAULT_ARM=arm)
        fill(node)
        arm.touch()
        node.stop(120)
        assert "tidemark stopped; the data is in" in node.told()
        manager.settimeout(60)
        while not manager.recv(4096).startswith(b"EXTEND_TIMEOUT_USEC="):
            pass
