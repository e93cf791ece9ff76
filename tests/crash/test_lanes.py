"""Batches that a plugin splits over partitions, on a broker that is hurt: each
record is stored once, where the plugin said when the batch first came, and in
order there."""
import collections
import itertools
import signal
import struct
import threading
import time

import crc32c
import pytest

import lanes
from ask import new_producer, receive, send
from calls import append, create, delete
from lanes import (ELSEWHERE, Splitter, batches_asked, numbers, read_homes,
                   reload)
from records import batch
from short_run import ShortRun, serves_or_ended
from syncs import Watched, synced
from waiting import until

JOURNAL = "/log/__lanes.orders-0/"
RECORDS = 10_000  # of a batch whose receipt is long
UNKNOWN_TOPIC, NOT_LEADER, TIMED_OUT = 3, 6, 7
SEGMENT = "00000000000000000000.log"
JOURNAL_FILE = JOURNAL + SEGMENT


class LanesRun(ShortRun):
    """A short run of batches that are split."""
    LOAD = lanes.Lanes
    FILES = {"lane": "/log/orders-0/", "journal": JOURNAL,
             "homes": "/log/orders-1/:/log/orders-2/"}

    def __init__(self, node, *how):
        lanes.configure(node)
        super().__init__(node, *how)


@pytest.fixture
def split(node):
    """A node whose topic has the plugin."""
    lanes.configure(node)
    return node.start()


@pytest.mark.parametrize("file", LanesRun.FILES)
def test_killed_before_each_write_and_sync(each, file):
    for run, status in each(file, "kill", "write,sync", kind=LanesRun):
        assert status == -9
        run.live_on("nothing")


@pytest.mark.parametrize("file", LanesRun.FILES)
def test_each_sync_that_fails_ends_the_process(each, file):
    for run, status in each(file, "eio", "sync", kind=LanesRun):
        assert status > 0, run.node.told()
        run.live_on("nothing")


@pytest.mark.parametrize("file", LanesRun.FILES)
def test_a_disk_that_is_full_for_a_moment(each, file):
    for run, _ in each(file, "enospc", "write", serves_or_ended, times=3,
                       kind=LanesRun):
        run.live_on("nothing")


def test_a_clean_stop_with_five_in_flight(split):
    with split.connect() as connection:
        producer = Splitter(new_producer(connection))
    for turn in range(1, 6):
        with split.connect() as connection:
            for index in range(producer.first, producer.first + 5):
                producer.send(connection, index)
            split.stop()
        split.start()
        producer.run(split, 5 * turn)
    with split.connect() as connection:
        producer.check_all(read_homes(connection))


@pytest.mark.parametrize("acks", (0, 1, -1))
def test_without_idempotence_records_are_placed_too(split, acks):
    with split.connect() as connection:
        for i in range(100):
            send(connection, lanes.TOPIC, batch(
                [b"p-%d-" % n for n in range(4 * i, 4 * i + 4)]), acks=acks)
        for i in range(100 if acks else 0):
            part = receive(connection, connection.correlation - 99 + i)
            assert part["ErrorCode"] == 0
        homes = read_homes(connection)
        while sum(map(len, homes)) < 400 and not acks:
            homes = read_homes(connection)
    for partition, values in enumerate(homes):
        assert numbers(values, "p") == [
            n for n in range(400) if lanes.home(n) == partition]


def test_cut_connections_lose_and_double_nothing(split):
    """Each time after some more answers, with five batches in flight."""
    with split.connect() as connection:
        producer = Splitter(new_producer(connection))
    for turn in range(60):
        with split.connect() as connection:
            flight = collections.deque(
                producer.send(connection, producer.first + i)
                for i in range(5))
            for _ in range(turn % 5):
                assert producer.take(connection, flight)
    producer.run(split, producer.sent)
    with split.connect() as connection:
        producer.check_all(read_homes(connection))


def written(events, part, since, until):
    return [e for e in events if part in e.where and e.name == "write"
            and since < e.began < until]


def test_an_answer_follows_the_receipt_and_all_parts(node):
    """Too few appends to turn the write-ahead log on; see test_wal_order.py."""
    lanes.configure(node, "return function(key, all, available, record) "
                          "return tonumber(record.value) end")
    watched = Watched(node)
    with watched.connection as connection:
        producer = new_producer(connection)
        for i in range(7):
            send(connection, lanes.TOPIC, batch(
                [b"0", b"1", b"2", b"1"], producer=(*producer, 4 * i)))
            assert receive(connection)["ErrorCode"] == 0
        events = watched.events()
    answers = [e.began for e in watched.sends(events)][-8:]
    for before, answer in itertools.pairwise(answers):
        receipt, = written(events, JOURNAL_FILE, before, answer)
        for home in range(3):
            file = f"/log/orders-{home}/{SEGMENT}"
            part, = written(events, file, before, answer)
            assert (synced(events, JOURNAL_FILE, part.began)
                    >= synced(events, JOURNAL_FILE, before) + receipt.result)
            assert (synced(events, file, answer)
                    >= synced(events, file, before) + part.result)


def await_stored(node, producer):
    """All that was sent is at its home."""
    with node.connect() as connection:
        until(lambda: sum(map(len, read_homes(connection)))
              == producer.sent * lanes.EACH, pause=0.01)


@pytest.mark.parametrize("killed", (False, True))
def test_a_retry_is_answered_from_the_receipt(split, killed):
    """The plugin that came in between is not asked, but for what is new."""
    with split.connect() as connection:
        producer = Splitter(new_producer(connection))
        for index in range(5):
            producer.send(connection, index)
        await_stored(split, producer)
    reload(split, ELSEWHERE)
    if killed:
        split.kill()
        split.start()
    producer.run(split, 5)
    with split.connect() as connection:
        producer.check_all(read_homes(connection))
        assert batches_asked(split) == 0
        producer.send(connection, 5)
        assert receive(connection)["ErrorCode"] == 0
        assert len(read_homes(connection)[3]) == lanes.EACH
        assert batches_asked(split) == 1


def await_running(node):
    """How many requests run, once that does not change any more."""
    seen = [0]
    while len(seen) < 10 or len(set(seen[-10:])) > 1 or not seen[-1]:
        before = len(node.log.read_text(errors="replace"))
        node.process.send_signal(signal.SIGUSR1)
        time.sleep(0.05)
        seen.append(node.log.read_text(errors="replace")[before:].count(
            "Produce version"))
        assert len(seen) < 600, seen
    return seen[-1]


def test_a_full_lane_is_read_no_more(node):
    """A home's disk stands still: lanes take 16 MiB, in which records count
    twice, and no more is read from their client. Others are served."""
    lanes.configure(node, "return function() return 1 end")
    node.settings["limits.memory"] = "2GiB"
    node.start(FAULT_PATHS="/log/orders-1/", FAULT_CALLS="sync",
               FAULT_HOW="slow", FAULT_MS=600_000, FAULT_AT=1)
    value = b"x" * 1_000_000
    with node.connect() as connection, node.connect() as other:
        producer = new_producer(other)
        sender = threading.Thread(daemon=True, target=send_until_closed, args=(
            connection, [batch([value], producer=(*producer, i))
                         for i in range(150)]))
        sender.start()
        count = await_running(node)
        assert 6 < count < 12
        create(other, "other")
        append(other, "other", batch([value]))
        node.kill()
        sender.join()


def test_clients_leave_before_their_batches_are_written(node):
    """The receipt of the first batch takes longer to the disk than its client
    waits. Behind it waits a batch that stays whole."""
    arm = node.folder / "arm"
    lanes.configure(node)
    node.start(FAULT_PATHS=JOURNAL, FAULT_CALLS="sync", FAULT_HOW="slow",
               FAULT_MS=4000, FAULT_AT=1, FAULT_ARM=arm)
    with node.connect() as connection:
        producer = Splitter(new_producer(connection))
        producer.run(node, 3)
        arm.touch()
        sent = [send(connection, lanes.TOPIC, producer.batch(index),
                     timeout_ms=1000) for index in (3, 4)]
        producer.sent = 5
        assert [receive(connection, one)["ErrorCode"]
                for one in sent] == [TIMED_OUT, TIMED_OUT]
        producer.run(node, 8)
        producer.check_all(read_homes(connection))


def send_until_closed(connection, batches):
    try:
        for one in batches:
            send(connection, lanes.TOPIC, one)
    except OSError:
        pass


def renumbered(data, sequence):
    """The same batch, with the client's next sequence."""
    tail = bytearray(data[21:])
    struct.pack_into(">i", tail, 32, sequence)
    return data[:17] + struct.pack(">I", crc32c.crc32c(tail)) + tail


def test_a_retry_is_answered_behind_a_trimmed_journal(split):
    """Receipts of others fill it until a note takes their place."""
    with split.connect() as connection:
        producer = Splitter(new_producer(connection))
        for index in range(5):
            producer.send(connection, index)
        await_stored(split, producer)
        reload(split, "return function(key, all, available, record) "
                      "return 4 + #record.value % 2 end")
    with split.connect() as connection:
        other = new_producer(connection)
        one = batch([b"x" * (i % 2) for i in range(RECORDS)],
                    producer=(*other, 0))
        journal = split.data / "log/__lanes.orders-0"
        for turn in range(1000):
            if (journal / "log-start").exists():
                break
            send(connection, lanes.TOPIC, renumbered(one, turn * RECORDS))
            assert receive(connection)["ErrorCode"] == 0
        assert 0 < turn < 999
    reload(split, ELSEWHERE)
    split.kill()
    split.start()
    producer.run(split, 5)
    with split.connect() as connection:
        producer.check_all(read_homes(connection))
    assert batches_asked(split) == 0


SLOW = """
return function(key, all)
  local x = 0
  for i = 1, 100000 do x = x + i end
  return x % 2
end
"""


def test_a_topic_is_deleted_with_batches_at_its_plugin(node):
    """Each gets an answer, and another topic of that name begins anew."""
    lanes.configure(node, SLOW)
    node.start()
    with node.connect() as connection, node.connect() as other:
        for i in range(250):
            send(connection, lanes.TOPIC, batch([b"%d" % i]))
        delete(other, lanes.TOPIC)
        codes = {receive(connection, connection.correlation - 249 + i)
                 ["ErrorCode"] for i in range(250)}
    assert codes <= {0, UNKNOWN_TOPIC, NOT_LEADER} and UNKNOWN_TOPIC in codes
    node.stop()
