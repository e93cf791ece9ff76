"""Fills compacted topics, and waits for their compaction."""
import pathlib

from calls import append, create, fetch, look_up
from records import batch, batches
from waiting import until
from wire import Connection

MIB = 1 << 20


def keep_latest(raw, topic, **configs):
    """A topic that is compacted at each look."""
    create(raw, topic, **{
        "cleanup.policy": "compact", "segment.bytes": str(MIB),
        "min.cleanable.dirty.ratio": "0", **configs})


def put(raw, topic, key, value=b"x", **how):
    append(raw, topic, batch([value], key=key, **how))


def fill(raw, topic, key, count=11):
    """So many records of the key, a segment and a little more."""
    for _ in range(count):
        put(raw, topic, key, bytes(100_000))


def read(raw, topic):
    """(offset, key, value) of all records. Each answer begins with some:
    clients stall at a batch without records that comes alone."""
    offset, found = look_up(raw, topic, -2)[0], []
    end = look_up(raw, topic, -1)[0]
    while offset < end:
        part = fetch(raw, topic, offset, part_high=1)
        assert part["ErrorCode"] == 0
        got = list(batches(part["Records"]))
        assert all(b.intact for b in got) and got[0].count > 0
        found += [r for b in got for r in b.records()]
        offset = got[-1].base + got[-1].last_delta + 1
    return found


def served_bytes(broker, topic, end):
    """The size of the batches that a consumer gets below offset `end`."""
    with Connection(broker.bootstrap) as raw:
        offset, size = look_up(raw, topic, -2)[0], 0
        while offset < end:
            got = list(batches(fetch(raw, topic, offset)["Records"]))
            size += sum(b.size for b in got if b.base < end)
            offset = got[-1].base + got[-1].last_delta + 1
    return size


def await_compacted(broker, topic, most):
    """Returns when the closed segments are no larger than that, on the disk
    and for consumers, who see new files a moment later."""
    folder = pathlib.Path(broker.dir()) / "log" / f"{topic}-0"

    def is_compacted():
        files = sorted(folder.glob("*.log"))
        sizes = [p.stat().st_size for p in files]
        return (sum(sizes[:-1]) <= most
                and not [*folder.glob("*.cleaned"), *folder.glob("*.swap")]
                and served_bytes(broker, topic, int(files[-1].stem)) <= most)

    until(is_compacted, pause=0.05, ignore=FileNotFoundError)
