"""Waits for samples of `lag_history`, on brokers that take one each second."""

import json
import subprocess
import time

import clients
from waiting import until

QUICK = {"history.every": "1s"}


def now_ms():
    return int(time.time() * 1000)


def query(folder, text):
    """The rows as tuples, and the warnings."""
    done = subprocess.run(
        [clients.PROGRAM, "sql", "--json", "--data", folder, text],
        text=True,
        capture_output=True,
        timeout=100,
        check=False,
    )
    assert done.returncode == 0, (text, done.stderr)
    return [
        tuple(json.loads(line).values()) for line in done.stdout.splitlines()
    ], done.stderr


def sampled(folder):
    """Waits until the newest sample equals `lag`, and gives its time."""
    columns = "group_id, topic, partition, offset, end_offset, lag, lost"
    begun = now_ms()

    def newest():
        [(at,)], _ = query(folder, "select max(at) from lag_history")
        now, _ = query(folder, f"select {columns} from lag order by 1, 2, 3")
        then, _ = query(
            folder, f"select {columns} from lag_history where at = {at or 0}"
        )
        return at and at > begun and now == then and at

    return until(newest, 90, pause=0.4)
