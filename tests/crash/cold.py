"""Backlogs that are not in the page cache, and who reads them."""

import contextlib
import time

import calls
import records
import slow

# The broker assumes for up to a second that written bytes are cached.
FRESH_SECONDS = 1.1


def values(count, size=2000):
    return [(b'{"n":%d}' % n).ljust(size) for n in range(count)]


def fill(raw, topic, wanted, each=10, partition=0):
    for at in range(0, len(wanted), each):
        calls.append(
            raw,
            topic,
            records.batch(wanted[at : at + each]),
            partition=partition,
        )


def values_of(part):
    assert part["ErrorCode"] == 0, part
    batches = list(records.batches(part["Records"] or b""))
    assert all(batch.intact for batch in batches)
    return [value for batch in batches for _, _, value in batch.records()]


def read(raw, topic, count, offset=0, **limits):
    found = []
    while len(found) < count:
        found += values_of(
            calls.fetch(
                raw, topic, offset + len(found), wait=500, low=1, **limits
            )
        )
    return found


def evict(node, files="log/*/0*"):
    time.sleep(FRESH_SECONDS)
    for path in node.data.glob(files):
        with contextlib.suppress(FileNotFoundError):
            slow.evict([path])


@contextlib.contextmanager
def off_loops(node, *names, files="log/*/0*"):
    """Evicts the files. Within the block, no loop or disk thread may read
    them cold, and a reader thread must read paths with each of the names.
    Needs `node.slow`."""
    evict(node, files)
    since = slow.now()
    yield
    reads = [
        call
        for call in node.slow.cold_reads(since)
        if str(node.data) in call.path
    ]
    assert slow.on_loops(reads) == []
    assert [call for call in reads if call.thread == "disk"] == []
    for name in names or [".log"]:
        assert any(
            name in call.path and call.thread == "reader" for call in reads
        ), (name, reads)
