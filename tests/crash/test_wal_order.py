"""The writes, syncs and sends of a broker that uses its write-ahead log."""
import collections
import math
import time

import lanes
import pytest
from calls import append, fetch, offsets, producer_id
from records import batch
from syncs import Event
from waiting import until
from wide import (
    PARTITIONS,
    WINDOW,
    Wide,
    serve_metrics,
    wal_count,
    wal_files,
    wal_logs,
)

SYNCS = ("fsync", "fdatasync")
JOURNAL = "__lanes.orders-0"
# Slow syncs of the write-ahead files give an early answer its chance.
SLOW_WAL = {"FAULT_PATHS": ".wal", "FAULT_CALLS": "sync", "FAULT_HOW": "slow",
            "FAULT_MS": 10, "FAULT_AT": 1, "FAULT_TIMES": 1 << 30}


def events(node):
    """Of a broker that has ended."""
    found = []
    for line in (node.folder / "calls").read_text().splitlines():
        began, ended, _, name, _, size, result, where = line.split(" ", 7)
        found.append(Event(int(began), int(ended), name, int(size),
                           int(result), where))
    return sorted(found)


def events_by_file(node):
    by_file = collections.defaultdict(list)
    for event in events(node):
        by_file[event.where].append(event)
    return dict(by_file)


def start(node, **shim):
    node.settings["limits.loops"] = 1
    serve_metrics(node).start(FAULT_LOG=node.folder / "calls", **shim)
    with node.connect() as connection:
        return Wide.create(connection)


def stored_at(by_file, path, write):
    """When a sync of the file ended that began after the write."""
    return min((e.ended for e in by_file[path] if e.name in SYNCS and
                e.result == 0 and e.began >= write.ended), default=math.inf)


def writes(by_file, log):
    """Those to the only segment of a log."""
    path, = (p for p in by_file if f"/{log}/" in p and p.endswith(".log"))
    return [e for e in by_file[path] if e.name == "write"]


def write_of(by_file, log, end):
    """The write that completed the first `end` bytes of a log."""
    for write in writes(by_file, log):
        end -= write.result
        if end <= 0:
            return write
    raise AssertionError("a write is not written down")


def earliest_on_disk(by_file, write):
    """The earliest time at which a write to a segment can have been on disk: in
    that file, or through a later write to a write-ahead file."""
    copies = (next((e for e in calls if e.name == "write" and
                    e.began >= write.ended), None)
              for p, calls in by_file.items() if p.endswith(".wal"))
    return min([stored_at(by_file, write.where, write), *(
        stored_at(by_file, copy.where, copy) for copy in copies if copy)])


def sent_at(by_file, port, position):
    """When the byte at this position of a connection began to leave."""
    for send in by_file[f"socket:{port}"]:
        position -= max(send.result, 0)
        if position < 0:
            return send.began
    raise AssertionError("a send is not written down")


def test_answers_and_fetches_wait_for_the_sync(node):
    wide = start(node, **SLOW_WAL)
    told = []  # port, position in its bytes, partition, end offset
    with node.connect() as producer, node.connect() as consumer:
        ports = [c.socket.getsockname()[1] for c in (producer, consumer)]
        while wal_count(node) < 5 * WINDOW * PARTITIONS:
            first = wide.acked[0]
            window = [[first + i] * PARTITIONS for i in range(WINDOW)]
            sent = [wide.send(producer, numbers) for numbers in window]
            at = first
            while at < first + WINDOW:
                position = consumer.received
                if got := offsets(fetch(consumer, "wide", at, wait=50, low=1)):
                    at = got[-1] + 1
                    told.append((ports[1], position, 0, at))
            for correlation, numbers in zip(sent, window, strict=True):
                told += [(ports[0], producer.received, p, n + 1)
                         for p, n in enumerate(numbers)]
                wide.receive(producer, correlation, numbers)
            assert wide.acked == wide.sent
    node.stop(60)
    by_file = events_by_file(node)
    size = len(batch([wide.value(0, 0)]))
    for port, position, partition, end in told:
        write = write_of(by_file, f"wide-{partition}", end * size)
        assert earliest_on_disk(by_file, write) <= sent_at(
            by_file, port, position), (partition, end)


def test_parts_wait_for_the_receipt_and_the_answer_for_the_parts(node):
    lanes.configure(node, "return function(key, all, available, record) "
                          "return tonumber(record.value) end")
    wide = start(node, **SLOW_WAL)
    homes = [f"orders-{home}" for home in range(3)]
    answers = []  # when the request left, and the position of its answer
    with node.connect() as connection:
        port = connection.socket.getsockname()[1]
        producer = producer_id(connection)
        while len(answers) < 5 or not {JOURNAL, *homes} <= wal_logs(node):
            wide.fill_wal(node)
            answers.append((time.monotonic_ns(), connection.received))
            append(connection, lanes.TOPIC, batch([b"0", b"1", b"2"], producer=(
                producer, 0, 3 * (len(answers) - 1))))
    node.stop(60)
    by_file = events_by_file(node)
    for began, position in answers:
        receipt, *parts = (
            next(e for e in writes(by_file, log) if e.began > began)
            for log in (JOURNAL, *homes))
        for part in parts:
            assert earliest_on_disk(by_file, receipt) <= part.began
            assert earliest_on_disk(by_file, part) <= sent_at(
                by_file, port, position)


def test_small_appends_share_syncs_and_a_stop_removes_the_files(node):
    wide = start(node)
    wide.fill_wal(node)
    began, before = time.monotonic_ns(), sum(wide.acked)
    wide.run(node, 40)
    ended = time.monotonic_ns()
    wide.fill_wal(node)
    node.stop(60)
    assert not wal_files(node)
    syncs = [e for e in events(node) if e.name in SYNCS and
             "/data/log" in e.where and began < e.began < ended]
    # A sync for each partition and window would be one for three batches.
    assert 0 < len(syncs) < (sum(wide.acked) - before) / 6
    wide.check(node.start())
    assert "replayed" not in node.told()


def test_large_appends_are_written_once(node):
    wide = start(node)
    with node.connect() as connection:
        large = Wide.create(connection, "large", 2, 140_000)
    for _ in range(2):
        wide.fill_wal(node)
        before = wal_count(node)
        large.run(node, 1)
        assert wal_count(node) == before > 0
    node.stop(60)
    assert sum(e.result for e in events(node) if e.name == "write" and
               "/large-0/" in e.where and e.where.endswith(".log")) == (
        large.acked[0] * len(batch([large.value(0, 0)]))) > 0


@pytest.mark.slow
def test_an_idle_broker_removes_the_files_and_has_synced_all(node):
    wide = start(node, journal=True)
    wide.fill_wal(node)
    until(lambda: not wal_files(node), 120, pause=0.1)
    node.restore(node.power_cut().left("nothing"))
    # The removal may not be on disk yet.
    for path in (*wal_files(node), *node.data.glob("log/*.expected")):
        path.unlink()
    wide.check(node.start())
