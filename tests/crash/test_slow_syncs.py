"""On a slow disk, partitions and loops share their syncs under any load."""

import contextlib
import itertools
import random
import threading
import time

import pytest
import slow
from ask import read_all
from calls import create
from confluent_kafka import Producer
from records import on_disk
from waiting import until
from wide import Wide, serve_metrics, wal_count

PARTITIONS = 40
SYNC_MS = 20
WINDOW = 2000  # records


def start(node, loops, **how):
    disk = slow.SlowDisk(node.folder)
    node.settings["limits.loops"] = loops
    node.settings["limits.disk_threads"] = 4  # so that few partitions queue
    serve_metrics(node).start(**disk.env, **how)
    return disk


class Rush:
    """Default librdkafka producers that never wait for an answer, so each
    partition gets its next append before its sync has ended."""

    def __init__(self, node):
        with node.connect() as connection:
            create(connection, "t", PARTITIONS)
        self.producers = [
            Producer({"bootstrap.servers": node.bootstrap}) for _ in range(4)
        ]
        self.acked = []  # partition, offset, value
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.send)
        self.thread.start()

    def report(self, error, message):
        if error is None:
            self.acked.append(
                (message.partition(), message.offset(), message.value())
            )

    def send(self):
        numbers = itertools.count()
        while not self.is_over.wait(0.005):
            for producer in self.producers * 2:
                value = b"%d" % next(numbers)
                producer.produce("t", value, value, on_delivery=self.report)
                producer.poll(0)

    def close(self):
        self.is_over.set()
        self.thread.join()
        for producer in self.producers:
            producer.poll(0)
        self.producers.clear()

    def wait_acked(self, records):
        wanted = len(self.acked) + records
        until(lambda: len(self.acked) >= wanted, 120, pause=0.01)

    def wait_until_shared(self, disk):
        """Until a window of records passes without the sync of a segment."""
        for _ in range(10):
            since = slow.now()
            self.wait_acked(WINDOW)
            direct = [
                call for call in disk.syncs(since) if call.path.endswith(".log")
            ]
            if not direct:
                return
        pytest.fail(
            f"{WINDOW} records still need {len(direct)} syncs of segments"
        )

    def check(self, node):
        with node.connect() as connection:
            stored = {
                (p, offset, value)
                for p in range(PARTITIONS)
                for offset, value in read_all(connection, "t", p)
            }
        assert not set(self.acked) - stored


def burst(node, _disk):
    """Batches that are too large for the write-ahead log."""
    producer = Producer({"bootstrap.servers": node.bootstrap})
    for partition in range(PARTITIONS):
        producer.produce("t", bytes(140_000), partition=partition)
    assert producer.flush(120) == 0


def stall(_node, disk):
    """Long enough for the write-ahead log to seem idle."""
    disk.set(6000)
    time.sleep(6)
    disk.set(SYNC_MS)


def checkpoint(node, _disk):
    before = wal_count(node, "checkpoints")
    with node.connect() as connection:
        wide = Wide.create(connection, size=40_000)
    wide.write_until(node, lambda: wal_count(node, "checkpoints") > before)


def crash(node, disk):
    node.kill()
    node.start(120, **disk.env)


@pytest.mark.parametrize(
    "event",
    (burst, stall, pytest.param(checkpoint, marks=pytest.mark.slow), crash),
)
def test_partitions_share_syncs_after_a_sudden_start_and_after(node, event):
    disk = start(node, 2)
    disk.set(SYNC_MS)
    with contextlib.closing(Rush(node)) as rush:
        rush.wait_until_shared(disk)
        event(node, disk)
        rush.wait_until_shared(disk)
    rush.check(node)


@pytest.mark.parametrize("how", ("nothing", "some"))
def test_appends_that_waited_for_a_sync_survive_a_power_cut(node, how):
    disk = start(node, 4, journal=True)
    disk.set(SYNC_MS)
    with contextlib.closing(Rush(node)) as rush:
        rush.wait_until_shared(disk)
        node.kill()
    node.restore(node.power_cut().left(how, random.Random(1)))
    if how == "nothing":
        assert len(rush.acked) > sum(
            batch.last_delta + 1
            for p in range(PARTITIONS)
            for batch in on_disk(node.data / "log", "t", p)
        )
    rush.check(node.start())


@pytest.mark.parametrize("loops, partitions", ((8, 30), (8, 8), (16, 48)))
def test_a_request_needs_at_most_two_syncs_with_many_loops(
    node, loops, partitions
):
    disk = start(node, loops)
    with node.connect(timeout=60) as connection:
        wide = Wide.create(connection, partitions=partitions)
        disk.set(SYNC_MS)
        wide.fill_wal(node)
        counts = []
        for _ in range(60):
            before, numbers = disk.sync_count(), list(wide.acked)
            wide.receive(connection, wide.send(connection, numbers), numbers)
            counts.append(disk.sync_count() - before)
    # The median, because the flushed points of the first writes follow later.
    assert 1 <= sorted(counts)[len(counts) // 2] <= 2, counts
    wide.check(node)
