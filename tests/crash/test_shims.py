"""The shims behave like a sick disk under Linux, also together."""

import os
import subprocess
import sys

import pytest

from node import preloading
from slow import SlowDisk
from volumes import Shared

PAGE = 4096
# Evaluates each line. It calls the C functions that a broker calls.
PROGRAM = """
import ctypes, errno, os, sys
from ctypes import byref, c_long, c_void_p
c = ctypes.CDLL(None, use_errno=True)
c.mmap.restype = c_void_p
data = ctypes.create_string_buffer(1 << 20)
def result(count):
    return count if count >= 0 else errno.errorcode[ctypes.get_errno()]
def opened(flags=os.O_RDWR):
    return os.open(sys.argv[1], flags)
def pread(at, size):
    return result(c.pread(opened(), data, c_long(size), c_long(at)))
def pwrite(at, size):
    return result(c.pwrite(opened(), data, c_long(size), c_long(at)))
def append(size):
    os.lseek(fd := opened(), 0, os.SEEK_END)
    return result(c.write(fd, data, c_long(size)))
def nowait(at, size):
    part = (c_long * 2)(ctypes.addressof(data), size)
    return result(c.preadv2(opened(), part, 1, c_long(at), 8))  # RWF_NOWAIT
def sendfile(at, size):
    return result(c.sendfile(os.pipe()[1], opened(), byref(c_long(at)),
                             c_long(size)))
def mincore(at, size):
    start = c.mmap(None, c_long(size), 1, 1, opened(), c_long(at))
    c.mincore(c_void_p(start), c_long(size), data)
    return [page & 1 for page in data.raw[:size // 4096]]
for line in sys.stdin:
    print(repr(eval(line)), flush=True)
"""


class Machine:
    """A process with all shims of a disk, and its file of four pages."""

    def __init__(self, folder):
        self.root = folder / "disk"
        self.root.mkdir()
        self.path = self.root / "file"
        self.path.write_bytes(bytes(4 * PAGE))
        self.disk = SlowDisk(folder)
        self.volume = Shared(self.root, 1 << 30, folder / "taken")
        self.journal = folder / "journal"
        self.calls = folder / "calls"
        env = {
            **self.disk.env,
            **self.volume.start,
            "POWER_ROOT": self.root,
            "POWER_JOURNAL": self.journal,
            "FAULT_LOG": self.calls,
        }
        env = preloading(env, os.path.realpath(sys.executable))
        env["LD_PRELOAD"] = ":".join(  # Python needs no sanitizer
            path for path in env["LD_PRELOAD"].split(":") if "_shim" in path
        )
        self.process = subprocess.Popen(
            [sys.executable, "-c", PROGRAM, self.path],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=os.environ | {key: str(value) for key, value in env.items()},
        )

    def __call__(self, line):
        print(line, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip().strip("'")


@pytest.fixture
def machine(tmp_path):
    one = Machine(tmp_path)
    with one.process:
        yield one
    one.disk.mend()


def test_a_bad_sector_fails_each_kind_of_read(machine):
    assert machine("pread(0, 16384), mincore(4096, 8192)") == "(16384, [1, 1])"
    machine.disk.fail_reads(machine.path, 2 * PAGE, PAGE)
    for call in "pread", "sendfile":
        assert machine(f"{call}(0, 16384)") == "8192"
        assert machine(f"{call}(9000, 1)") == "EIO"
        assert machine(f"{call}(12288, 9000)") == "4096"
    assert machine("nowait(8192, 1)") == "EAGAIN"
    assert machine("mincore(4096, 12288)") == "[1, 0, 1]"
    assert machine.disk.failed_reads() == 2
    machine.disk.mend()
    assert machine("pread(0, 16384)") == "16384"


def test_a_write_heals_only_its_own_bytes(machine):
    machine.disk.fail_reads(machine.path)
    assert machine("pwrite(100, 50), pread(100, 99)") == "(50, 50)"
    assert machine("pread(99, 1), pread(150, 1)") == "('EIO', 'EIO')"
    assert machine("pwrite(0, 16384), pread(0, 16384)") == "(16384, 16384)"


def test_a_bad_sector_stays_with_its_inode(machine):
    machine.disk.fail_reads(machine.path)
    other = machine.path.rename(machine.root / "other")
    other.rename(machine.path)
    assert machine("pread(0, 1)") == "EIO"
    os.truncate(machine.path, 10)
    assert machine("pread(10, 1)") == "0"
    machine.path.unlink()
    machine.path.write_bytes(bytes(PAGE))
    assert machine("pread(0, 4096)") == "4096"


def test_a_volume_fills_and_is_freed_while_the_other_shims_work(machine):
    machine.disk.fail_reads(machine.path, 0, PAGE)
    machine.volume.fill(but=PAGE)
    assert machine("os.statvfs(sys.argv[1]).f_bavail") == "1"
    assert machine("append(4096), append(1)") == "(4096, 'ENOSPC')"
    assert machine("pwrite(20480, 1), pread(0, 1)") == "('ENOSPC', 'EIO')"
    assert machine("pwrite(0, 4096), pread(0, 1)") == "(4096, 1)"
    machine.volume.free()
    assert machine("append(1), os.fsync(opened())") == "(1, None)"
    assert machine.disk.sync_count() == 1
    assert machine.journal.read_bytes().count(b"write\t") == 3
    assert machine.calls.read_text().count(f" {machine.path}\n") == 4


def test_a_deletion_makes_room_at_once(machine):
    other = machine.root / "other"
    other.write_bytes(bytes(PAGE))
    machine.volume.fill()
    line = f"append(1), os.unlink('{other}'), append(4096), append(1)"
    assert machine(line) == "('ENOSPC', None, 4096, 'ENOSPC')"
