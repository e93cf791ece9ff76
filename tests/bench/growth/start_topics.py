"""Start of a broker with N topics, seconds."""
import time
from collections.abc import Callable

import ask

SIZE = 100
LIMIT = 10


def measure(broker: Callable, size: int) -> float:
    one = broker("limits.partitions=100000")
    for i in range(size):
        ask.create_topic(one.port, f"t{i}", {})
    one.stop()
    began = time.monotonic()
    one.restart()
    return time.monotonic() - began
