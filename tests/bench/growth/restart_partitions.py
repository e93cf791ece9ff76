"""A clean stop and the next start with N empty partitions, seconds."""
import time
from collections.abc import Callable

import ask

SIZE = 2000
LIMIT = 15
TOPIC = 1000  # partitions of each topic


def measure(broker: Callable, size: int) -> float:
    one = broker()
    for i in range(0, size, TOPIC):
        ask.create_topic(one.port, f"t{i}", {}, partitions=min(TOPIC, size - i))
    began = time.monotonic()
    one.restart()
    return time.monotonic() - began
