"""CPU time of a queue's rules for each of N open records with 1,000 keys, ns.

queue_rules.c also prints other shapes of work."""
import subprocess
from collections.abc import Callable

from options import OUT

SIZE = 10_000
LIMIT = 2


def measure(_broker: Callable, size: int) -> float:
    text = subprocess.check_output([OUT / "queue_rules", str(size)], text=True)
    return next(float(line.split()[0]) for line in text.splitlines()
                if line.endswith("1,000 keys"))
