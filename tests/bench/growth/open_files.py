"""Files that stay open, of N partitions that were written to once."""
import os
import time
from collections.abc import Callable

import ask

SIZE = 1000
LIMIT = 1.5
TOPIC = 100  # partitions of each topic, and of each request
QUIET_S = 3  # until the idle ones are closed, for sure


def measure(broker: Callable, size: int) -> float:
    one = broker("storage.retention_check=500ms")
    for i in range(size // TOPIC):
        ask.create_topic(one.port, f"t{i}", {}, partitions=TOPIC)
        ask.produce_to_all(one.port, f"t{i}", TOPIC)
    time.sleep(QUIET_S)
    return len(os.listdir(f"/proc/{one.pid}/fd"))
