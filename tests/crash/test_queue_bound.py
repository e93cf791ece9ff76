"""A million stored ranges. With -s, it prints the start time and the memory."""
import re
import time
from pathlib import Path

import pytest

import calls
import records
import share
from share_calls import starts

RANGES, STEP = 1000000, 20000


@pytest.mark.slow
def test_only_small_groups_read_beyond_the_bound(node):
    """Ten groups take turns, so the bound of memory is not reached."""
    with node.start().connect() as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", *[records.batch([b"x"] * STEP)] * 10)
        for group in "0123456789z":
            share.configure(raw, group, start="earliest", lock_ms=600000,
                            window=RANGES)
    for group in "0123456789":
        with share.Member(node.bootstrap, group, "t") as member:
            for _ in range(10):
                member.acknowledge(member.take(STEP)[::2])
    node.stop(60)
    began = time.monotonic()
    node.start(120)
    print(time.monotonic() - began, re.findall(
        "VmRSS.*", Path(f"/proc/{node.process.pid}/status").read_text()))
    with node.connect() as raw:
        assert starts(raw, "0") == {0: (1, RANGES // 10)}
        calls.create(raw, "u")
        calls.append(raw, "u", *[records.batch([b"job"])] * 300)
        with (share.Member(node.bootstrap, "z", "u") as small,
              share.Member(node.bootstrap, "1", "u") as large):
            small.take(300)
            large.take(100)
            assert large.fetch(wait=500) == []
            assert "stored ranges" in str(calls.ask(
                node.data / "admin.sock", {"verb": "live.problems"}))
            raw.call("DeleteGroups", 2, GroupsNames=["0"])
            large.take(200)
