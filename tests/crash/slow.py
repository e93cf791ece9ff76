"""Drives slow_shim.c, which makes a disk behave like a rented volume."""

import collections
import os
import pathlib
import struct
import time

Call = collections.namedtuple("Call", "began ended name thread bytes path")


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
    """Start the broker with `env`. The speed may change while it runs."""

    def __init__(self, folder, sync_ms=0, read_mb=0, logs=True):
        self.control = pathlib.Path(folder) / "slow.control"
        self.log = pathlib.Path(folder) / "slow.log"
        self.control.write_bytes(bytes(32))
        self.env = {"SLOW_CONTROL": str(self.control)}
        if logs:
            self.log.write_bytes(b"")
            self.env["SLOW_LOG"] = str(self.log)
        self.set(sync_ms, read_mb)

    def set(self, sync_ms=0, read_mb=0):
        """read_mb: the MB a second of cold reads. 0 means no delay."""
        with open(self.control, "r+b") as file:
            file.write(
                struct.pack("qq", int(sync_ms * 1000), int(read_mb * 1e6))
            )

    def sync_count(self):
        return struct.unpack_from("q", self.control.read_bytes(), 16)[0]

    def cold_bytes(self):
        return struct.unpack_from("q", self.control.read_bytes(), 24)[0]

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
