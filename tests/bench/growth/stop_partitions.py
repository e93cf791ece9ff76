"""Files that a stop writes, with N partitions that nobody wrote to."""
import pathlib
import time
from collections.abc import Callable

import ask

SIZE = 2000
LIMIT = 2
TOPIC = 1000  # partitions of each topic


def measure(broker: Callable, size: int) -> float:
    one = broker()
    for i in range(0, size, TOPIC):
        ask.create_topic(one.port, f"t{i}", {}, partitions=min(TOPIC, size - i))
    began = time.time_ns()
    one.stop()
    return sum(path.is_file() and path.stat().st_mtime_ns >= began
               for path in pathlib.Path(one.dir).rglob("*"))
