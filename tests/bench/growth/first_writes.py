"""Wait of a small write while a request first writes to N partitions, ms.

Each of these partitions has to put new files on the disk."""
from collections.abc import Callable

import ask
import produce

SIZE = 100
LIMIT = 6


def measure(broker: Callable, size: int) -> float:
    port = broker().port
    ask.create_topic(port, "other", {})
    ask.create_topic(port, "many", {}, size)
    many, other = produce.Producer(port), produce.Producer(port)
    data = produce.batch(b"small")
    other.append("other", data)
    many.send("many", data, range(size))
    waits = [other.append("other", data)]
    while not many.answered():
        waits.append(other.append("other", data))
    many.receive()
    return produce.expected_wait(waits)
