"""Small volumes, mounted or made up by full_shim.c, and ways to fill them."""
import os
import pathlib
import shutil
import struct
import subprocess

import pytest

import calls
import clients
from node import die_with_parent
from records import batch
from waiting import until

BYTES = 64 << 20
NOT_FOUND, NOT_LEADER = 3, 6  # all producers retry NOT_LEADER

RESERVE = BYTES // 20  # what the broker keeps free


class Mounted:
    """A tmpfs, seen from outside through the process that keeps it."""

    def __init__(self, folder, inodes=1 << 20):
        options = f"size={BYTES},nr_inodes={inodes}"
        command = ["unshare", "-m", "sh", "-c",
                   f"mount -t tmpfs -o {options} tidemark '{folder}' && "
                   "echo there && exec sleep infinity"]
        if not all(map(shutil.which, ("unshare", "nsenter"))):
            command = ["false"]
        self.keeper = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent)
        self.is_there = self.keeper.stdout.readline() == b"there\n"
        self.seen = pathlib.Path(f"/proc/{self.keeper.pid}/root{folder}")
        self.start = {"before": ["nsenter", "-t", str(self.keeper.pid), "-m"]}

    def left(self):
        volume = os.statvfs(self.seen)
        return volume.f_bavail * volume.f_frsize

    def close(self):
        self.keeper.kill()
        self.keeper.wait()
        self.keeper.stdout.close()


class MadeUp:
    """A folder that full_shim.c holds to be a volume."""

    def __init__(self, folder, size=BYTES):
        self.seen, self.size = folder, size
        self.start = {"FULL_BYTES": size, "FULL_FOLDER": folder}

    def left(self):
        used = 0
        for folder, _, files in os.walk(self.seen):
            for name in files:
                try:
                    used += os.lstat(os.path.join(folder, name)).st_blocks
                except FileNotFoundError:
                    pass
        return self.size - used * 512

    def close(self):
        pass


class Shared(MadeUp):
    """A volume that other programs fill and free, without a file in it.
    `control` is the path of a new file outside the volume."""

    def __init__(self, folder, size, control):
        super().__init__(folder, size)
        self.control = control
        self.control.write_bytes(bytes(8))
        self.start["FULL_TAKEN"] = control

    def take(self, count):
        with open(self.control, "r+b") as file:
            file.write(struct.pack("q", count))

    def fill(self, but=0):
        self.take(self.left() - but)

    def free(self):
        self.take(0)


def fill(volume, but=0):
    """Somebody else takes all that is left, but so much."""
    with open(volume.seen / "filler", "ab", buffering=0) as file:
        while (left := volume.left() - but & ~4095) > 0:
            try:
                file.write(b"x" * min(left, 1 << 20))
            except OSError:
                assert volume.left() < but + 4096
                break


@pytest.fixture
def volume(node, tmp_path, monkeypatch):
    monkeypatch.setattr(clients, "TALLY", tmp_path)
    folder = node.folder / "volume"
    folder.mkdir()
    node.data = folder / "data"
    node.settings["node.data_dir"] = node.data
    node.start(FULL_BYTES=BYTES, FULL_FOLDER=folder)
    yield MadeUp(folder)
    node.kill()


def fill_to_the_reserve(node, volume, connection, topic):
    """Somebody else takes the space, and the broker has noticed."""
    with open(volume.seen / "filler", "ab") as file:
        os.posix_fallocate(file.fileno(), 0, volume.left() - RESERVE + 4096)
    until(lambda: calls.produce(connection, topic, batch([b"x"]))["ErrorCode"]
          == NOT_LEADER, pause=0.1)
    until(lambda: calls.commit(connection, "other", topic, 0) == 0
          and "KiB that are kept free" in node.told(), pause=0.1)


def start_on_a_volume(node):
    folder = node.folder / "volume"
    folder.mkdir()
    node.data = folder / "data"
    node.settings["node.data_dir"] = node.data
    node.start(FULL_BYTES=BYTES, FULL_FOLDER=folder)
    return MadeUp(folder)
