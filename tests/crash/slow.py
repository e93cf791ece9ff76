"""Drives slow_shim.c, which makes a disk behave like a rented volume, or
like a worn disk with bad sectors."""

import collections
import contextlib
import os
import pathlib
import struct
import time

Call = collections.namedtuple("Call", "began ended name thread bytes path")
# The layout of the shim's struct control.
SYNCS, COLD_BYTES, FAILED_READS, FLAW_COUNT, FLAWS = range(16, 56, 8)
FLAW, FLAWS_MAX = struct.Struct("Qqq112x"), 4096


def now():
    """The clock of a Call, in microseconds."""
    return time.monotonic_ns() // 1000


def on_loops(calls):
    return [
        call
        for call in calls
        if call.thread.startswith(("main", "loop", "standby"))
    ]


def in_series(calls):
    """The length of the longest chain of calls that do not overlap."""
    count, free_at = 0, 0
    for call in sorted(calls, key=lambda call: call.ended):
        if call.began >= free_at:
            count, free_at = count + 1, call.ended
    return count


def evict(paths):
    """Removes files from the page cache."""
    for path in paths:
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def blocking(node, seconds, call, paths="/log/t-", times=1):
    """For fault_shim.c: such calls block once the file `arm` exists."""
    return {
        "FAULT_HOW": "slow",
        "FAULT_MS": int(seconds * 1000),
        "FAULT_AT": 1,
        "FAULT_TIMES": times,
        "FAULT_CALLS": call,
        "FAULT_PATHS": paths,
        "FAULT_ARM": node.folder / "arm",
    }


class SlowDisk:
    """Start the broker with `env`. The speed and the bad sectors may change
    while it runs, and outlast a restart."""

    def __init__(self, folder, sync_ms=0, read_mb=0, logs=True):
        self.control = pathlib.Path(folder) / "slow.control"
        self.log = pathlib.Path(folder) / "slow.log"
        self.control.write_bytes(b"")
        os.truncate(self.control, FLAWS + FLAWS_MAX * FLAW.size)
        # One for each flaw, so that no new file gets the number of its inode.
        self.descriptors = []
        self.env = {"SLOW_CONTROL": str(self.control)}
        if logs:
            self.log.write_bytes(b"")
            self.env["SLOW_LOG"] = str(self.log)
        self.set(sync_ms, read_mb)

    def set(self, sync_ms=0, read_mb=0):
        """read_mb: the MB a second of cold reads. 0 means no delay."""
        self.put(0, struct.pack("qq", int(sync_ms * 1000), int(read_mb * 1e6)))

    def put(self, position, data):
        with open(self.control, "r+b") as file:
            os.pwrite(file.fileno(), data, position)

    def number(self, position):
        with open(self.control, "rb") as file:
            return struct.unpack("q", os.pread(file.fileno(), 8, position))[0]

    def fail_reads(self, path, start=0, length=None):
        """Makes these bytes of a file unreadable, by default up to its present
        end. Bytes that the broker writes later are healthy."""
        count = len(self.descriptors)
        assert count < FLAWS_MAX, "too many bad ranges"
        self.descriptors.append(os.open(path, os.O_PATH))
        info = os.fstat(self.descriptors[-1])
        end = info.st_size if length is None else start + length
        self.put(FLAWS + count * FLAW.size, FLAW.pack(info.st_ino, start, end))
        self.put(FLAW_COUNT, struct.pack("q", count + 1))

    def fail_segments(self, data, start=0, length=None, partitions="*"):
        """fail_reads() for each segment that a data folder has now."""
        for path in pathlib.Path(data).glob(f"log/{partitions}/*.log"):
            with contextlib.suppress(FileNotFoundError):  # retention
                self.fail_reads(path, start, length)

    def mend(self):
        """Makes all bytes readable again."""
        self.put(FLAW_COUNT, bytes(8))
        while self.descriptors:
            os.close(self.descriptors.pop())

    def failed_reads(self):
        return self.number(FAILED_READS)

    def sync_count(self):
        return self.number(SYNCS)

    def cold_bytes(self):
        return self.number(COLD_BYTES)

    def calls(self, since=0):
        rows = (
            line.split(" ", 5) for line in self.log.read_text().split("\n")[:-1]
        )
        return [
            Call(int(began), int(ended), name, thread, int(size), path)
            for began, ended, name, thread, size, path in rows
            if int(began) >= since
        ]

    def syncs(self, since=0):
        return [call for call in self.calls(since) if call.name != "read"]

    def cold_reads(self, since=0):
        return [call for call in self.calls(since) if call.name == "read"]
