"""`tidemark apply` of a config that declares N new topics, seconds."""
import pathlib
import subprocess
import time
from collections.abc import Callable

import brokers

SIZE = 1000
LIMIT = 13


def measure(broker: Callable, size: int) -> float:
    one = broker("limits.partitions=100000")
    config = pathlib.Path(one.dir) / "topics.lua"
    config.write_text(f"topics = {{}}\nfor i = 1, {size} do topics['t' .. i] = "
                      "{ config = { ['retention.ms'] = '7d' } } end\n")
    began = time.monotonic()
    subprocess.run([brokers.TIDEMARK, "apply", "--yes", "--config", config,
                    "--data", one.dir], check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began
