"""Brokers of `make chaos` whose power can be cut.

Each runs with tests/crash/power_shim.c. Its journal is a pipe, which a thread
plays onto the model of tests/crash/power.py, so the journal takes no space.

The model outlives a kill: bytes that one process did not sync can still be lost
in a power cut during the next."""
import fcntl
import os
import threading

import injuries
import power
import slow
import volumes
from cluster import Broker, Cluster

PIPE_BYTES = 1 << 20
VOLUME_BYTES = 8 << 30
# A kill can come between a call and its record. A rename changes two names.
UNRECORDED_MAX = 2


def differences(tree, other, path=""):
    """The names that differ between two trees of `Disk.left()`."""
    for name in sorted(tree.keys() | other.keys()):
        one, two = tree.get(name), other.get(name)
        if isinstance(one, dict) and isinstance(two, dict):
            yield from differences(one, two, f"{path}/{name}")
        elif one != two:
            yield f"{path}/{name}"


def rewrite(path, tree, wanted):
    """Turns the folder with `tree` into one with `wanted`. It touches only the
    differences, since the other brokers go on meanwhile."""
    for name in tree.keys() | wanted.keys():
        old, new = tree.get(name), wanted.get(name)
        if isinstance(old, dict) and isinstance(new, dict):
            rewrite(path / name, old, new)
        elif old != new:
            if old is not None:
                injuries.delete(path / name)
            if isinstance(new, dict):
                power.write_tree(path / name, new)
            elif new is not None:
                (path / name).write_bytes(new)


class Disk(power.Disk):
    def __init__(self, root):
        super().__init__(root)
        self.is_valid = True

    def play_rename(self, source, target):
        """The model lacks renames between folders. A broker makes them only
        when it sets damaged metadata aside."""
        if os.path.dirname(source) != os.path.dirname(target):
            self.is_valid = False
        super().play_rename(source, target)


class PoweredBroker(Broker):
    def __init__(self, cluster, node_id):
        super().__init__(cluster, node_id)
        self.model = None
        self.player = None  # the thread
        self.pipe = None  # a writing end, which keeps the journal open
        self.error = None  # of the thread
        (self.folder / "clock").write_bytes(bytes(8))
        self.volume = slow.SlowDisk(self.folder, logs=False)
        self.space = volumes.Shared(self.disk.resolve(), VOLUME_BYTES,
                                    self.folder / "taken")

    def spawn(self, before=(), **how):
        if self.check_model() != []:
            self.model = Disk(self.disk)
        # check_model() ignores these, so a kill may have hidden their creation.
        for path in self.disk.glob(f"*/*{power.MAPPED}"):
            self.model.load(path)
        os.mkfifo(self.journal)
        reading = os.open(self.journal, os.O_RDONLY | os.O_NONBLOCK)
        self.pipe = os.open(self.journal, os.O_WRONLY)
        os.set_blocking(reading, True)
        fcntl.fcntl(reading, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        self.player = threading.Thread(target=self.play, args=(reading,),
                                       daemon=True)
        self.player.start()
        super().spawn(before, POWER_ROOT=self.model.root,
                      POWER_JOURNAL=self.journal,
                      CLOCK_FILE=self.folder / "clock", **self.volume.env,
                      **self.space.start, **how)

    def play(self, reading):
        self.error = None
        try:
            self.model.play(os.dup(reading))
        except Exception as error:  # check_model() raises it
            self.error = error
        while os.read(reading, PIPE_BYTES):  # or the broker would block
            pass
        os.close(reading)

    def close_journal(self):
        """Plays the rest of the journal. The broker must have ended."""
        assert not self.alive()
        if self.player:
            os.close(self.pipe)
            self.player.join()
            self.player = None
            self.journal.unlink()

    def forget_model(self):
        """Call this before changing the broker's files. Until its next start,
        a power cut is then only a kill."""
        if self.model:
            self.model.is_valid = False

    def check_model(self):
        """Fails if a change of the folder went past the shim. Returns the names
        that the kill kept out of the journal, or None without a valid model."""
        self.close_journal()
        if not self.model or not self.model.is_valid:
            return None
        if self.error:
            unknown = [path.name for path in self.disk.rglob("*")
                       if path.lstat().st_ino in self.error.args]
            raise AssertionError(
                f"the journal of broker {self.id} does not fit its folder; "
                f"unknown files: {unknown}") from self.error
        names = list(differences(self.model.left("all"),
                                 power.Disk(self.disk).left("all")))
        allowed = UNRECORDED_MAX if self.process.returncode < 0 else 0
        assert len(names) <= allowed, (
            f"changes of broker {self.id} are not in its journal: {names}")
        return names

    def lose_unsynced(self, how, chance):
        """Rewrites the folder of the killed broker as a power cut leaves it;
        `how` is as for `Disk.left()`. Returns the number of changes that were
        not synced, or None without a valid model."""
        if self.check_model() is None:
            return None
        pending = self.model.pending()
        rewrite(self.disk, power.Disk(self.disk).left("all"),
                self.model.left(how, chance))
        for path in self.disk.glob(f"*/*{power.MAPPED}"):
            path.unlink()
        self.forget_model()
        return pending


class PoweredCluster(Cluster):
    broker = PoweredBroker

    def kill(self):
        for node in self:
            node.kill()
            node.close_journal()
            node.volume.mend()

    def __exit__(self, *error):
        self.kill()
        super().__exit__(*error)
