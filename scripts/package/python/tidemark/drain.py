"""Waits until pipelines have handled all their input."""
from __future__ import annotations

import time
from collections.abc import Callable

from .process import Error
from .row import Row

# A worker also fails for a moment when its broker or a leader changes.
FAILING_SECONDS = 2

PIPELINES = ("select name, state, lag, error from pipelines "
             "where state != 'paused' order by name")
# The partitions that pipelines read or write. A view has none of its own.
ENDS = """
    with p as (select * from pipelines where state != 'paused'),
    used(name) as (
        select value from p, json_each(sources)
        union select value from p, json_each(targets)
        union select name || '.dlq' from p)
    select topic, partition, high_watermark, last_stable_offset from partitions
    where topic in (select ifnull(view_of, name) from topics
                    where name in used)
    order by topic, partition"""


def describe(row: Row) -> str:
    lag = "unknown" if row["lag"] is None else row["lag"]
    return (f'pipeline "{row["name"]}" is {row["state"]}, with a lag of {lag}'
            + (f": {row['error']}" if row["error"] else ""))


def wait(query: Callable[[str], list[Row]], seconds: float) -> None:
    """A query does not see all pipelines at one moment: one of them can write
    after the lag of the next was read. So no end may move meanwhile."""
    deadline = time.monotonic() + seconds
    failing_since: dict[str, float] = {}
    ends = query(ENDS)
    while True:
        busy = [row for row in query(PIPELINES)
                if row["state"] != "running" or row["lag"] != 0]
        before, ends = ends, query(ENDS)
        unsettled = [row for row in ends if row not in before
                     or row["high_watermark"] is None
                     or row["high_watermark"] != row["last_stable_offset"]]
        if not busy and not unsettled:
            return
        now = time.monotonic()
        failing_since = {row["name"]: failing_since.get(row["name"], now)
                         for row in busy if row["error"]}
        for row in busy:
            if now - failing_since.get(row["name"], now) > FAILING_SECONDS:
                raise Error(describe(row))
        if now > deadline:
            topics = sorted({row["topic"] for row in unsettled})
            raise Error("\n".join([
                f"the pipelines are not drained after {seconds:g} s:",
                *map(describe, busy),
                *(f'topic "{topic}" still gets records, has an open '
                  "transaction, or lacks a leader" for topic in topics)]))
        time.sleep(0.01)
