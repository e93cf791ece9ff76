"""Numbered records of 10 KB, ten in a batch, for tiered partitions."""
import calls
import records
import waiting

STORAGE_ERROR = 56


def value(number):
    return b"<%d>" % number + bytes(10_000)


def batch(first, **options):
    return records.batch([value(n) for n in range(first, first + 10)],
                         **options)


def fill(connection, topic, first, end, partition=0, began_ms=None):
    """began_ms: the batch at offset N then has this time plus N."""
    for at in range(first, end, 10):
        calls.append(connection, topic, batch(
            at, timestamp=began_ms and began_ms + at), partition=partition)


def fetch(connection, topic, offset, **limits):
    """Fetches until an answer has records or an error."""
    def attempt():
        part = calls.fetch(connection, topic, offset, wait=5000, low=1,
                           **limits)
        return (part["Records"] or part["ErrorCode"]) and part
    return waiting.until(attempt, 60)


def read(connection, topic, first, end, **limits):
    """The offsets up to `end`. Each must have its own value, and the only
    error may be the one that clients retry."""
    found = []

    def has_all():
        offset = found[-1] + 1 if found else first
        part = fetch(connection, topic, offset, **limits)
        assert part["ErrorCode"] in (0, STORAGE_ERROR), part
        for one in records.batches(part["Records"] or b""):
            assert one.intact
            for at, _, got in one.records():
                assert got == value(at)
                found.extend([at] * (at >= offset))
        return found and found[-1] + 1 >= end
    waiting.until(has_all, 120, pause=0.005)
    return found
