"""Wait of a small write while retention deletes N segments, ms.

A segment holds one batch of 600 kB. Retention is turned on after the last of
them, and only the writes until its files are gone count: idle time would lower
the result, and by more at the smaller size."""
import pathlib
from collections.abc import Callable

import ask
import produce
from verdicts import Guard

SIZE = 500
LIMIT = Guard(12.2)
AHEAD = 4  # requests that are sent before the first one is answered
CONFIGS = {"segment.bytes": str(1 << 20), "retention.ms": "-1",
           "file.delete.delay.ms": "0"}


def fill(port: int, count: int) -> None:
    """Appends batches that are too old to stay."""
    producer = produce.Producer(port)
    data = produce.batch(bytes(600_000), timestamp_ms=1)
    for i in range(count + AHEAD):
        if i < count:
            producer.send("old", data)
        if i >= AHEAD:
            producer.receive()


def has_segment(folder: pathlib.Path, base: int) -> bool:
    """A listing of the folder would hold up the broker's renames."""
    return any((folder / f"{base:020}.{suffix}").exists()
               for suffix in ("log", "log.deleted"))


def measure(broker: Callable, size: int) -> float:
    node = broker("storage.retention_check=50ms")
    ask.create_topic(node.port, "old", CONFIGS)
    ask.create_topic(node.port, "other", {})
    fill(node.port, size)
    folder = pathlib.Path(node.dir, "log", "old-0")
    other = produce.Producer(node.port)
    data = produce.batch(b"small")
    other.append("other", data)
    ask.set_config(node.port, "old", "retention.ms", "1000")
    waits = [other.append("other", data)]
    for base in range(size):
        while has_segment(folder, base):
            waits.append(other.append("other", data))
    return produce.expected_wait(waits)
