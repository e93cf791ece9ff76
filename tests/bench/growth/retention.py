"""Wait of a small write while retention deletes N segments, ms.

A segment holds one batch of 600 kB."""
import pathlib
from collections.abc import Callable

import ask
import produce

SIZE = 500
LIMIT = 4
AHEAD = 4  # requests that are sent before the first one is answered
CONFIGS = {"segment.bytes": str(1 << 20), "retention.ms": "1000",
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


def measure(broker: Callable, size: int) -> float:
    node = broker(f"storage.retention_check={5 + size // 100}s")
    ask.create_topic(node.port, "old", CONFIGS)
    ask.create_topic(node.port, "other", {})
    fill(node.port, size)
    folder = pathlib.Path(node.dir, "log", "old-0")
    other = produce.Producer(node.port)
    data = produce.batch(b"small")
    other.append("other", data)
    waits = [other.append("other", data)]
    while len(list(folder.iterdir())) > 20:
        waits += [other.append("other", data) for _ in range(20)]
    return produce.expected_wait(waits)
