"""How much a queue reads of its log."""
import pathlib
import re
import struct

import pytest

import calls
import records
import share
from share import RELEASE, offsets


def disk_reads(node, field):
    text = pathlib.Path(f"/proc/{node.process.pid}/io").read_text()
    return int(re.search(field + r": (\d+)", text)[1])


@pytest.mark.slow
def test_reads_are_few_and_skip_finished_records(node):
    """The log verifies a batch again unless it wrote the batch a moment ago,
    so the clock stands still, ahead of the times of the files. The reads of
    a sample of lag would count too."""
    clock = node.folder / "clock"
    clock.write_bytes(struct.pack("q", 3600))
    node.settings["history.keep"] = 0
    with node.start(CLOCK_FILE=clock, CLOCK_HELD=1).connect() as raw:
        calls.create(raw, "t", **{"tidemark.flush": "async"})
        share.configure(raw, "g", start="earliest", lock_ms=3_600_000)
        calls.append(raw, "t", *[records.batch([b"v" * 100])] * 501,
                     *[records.batch([b"v" * 1000] * 10)] * 3000)
    with share.Member(node.bootstrap, "g", "t") as member:
        jobs = member.take(1)
        before = disk_reads(node, "syscr")
        jobs += member.take(500)
        assert disk_reads(node, "syscr") - before < 50
        jobs += member.take(30000)
        member.acknowledge(jobs[::300], RELEASE)
        before = disk_reads(node, "rchar")
        assert offsets(member.take(102)) == offsets(jobs[::300])
        assert disk_reads(node, "rchar") - before < 10_000_000
