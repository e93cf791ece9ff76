"""The backups of `make chaos`: runs among the faults, and their restores.

All runs share a folder, so they extend earlier runs and continue failed ones.
Each stalls after it has the metadata, so compaction would overtake it."""
import contextlib
import os
import pathlib
import random
import shutil
import signal
import subprocess
import time

import backups
import chaos_ledger
import chaos_security
import chaos_sum
import txn
from chaos_load import end_of
from chaos_topics import (BALANCES, BOOKED, LATEST, REMINDERS, SOURCE, STATE,
                          Topic)
from reader_check import Sent, Stored
from cluster import Cluster, until
from node import PROGRAM, Node, die_with_parent

STALL_S = 5  # longer than a segment takes to be closed and compacted


def read(node: Node, topic: Topic) -> list[Stored]:
    """The committed records of a single broker."""
    found = []
    with node.connect() as connection:
        for partition in topic.partitions():
            offset, end = 0, 1
            while offset < end:
                part = txn.fetch(connection, topic.name, offset, partition[1])
                assert part["ErrorCode"] == 0, part
                found += (Stored(partition, *r) for r in txn.visible(part))
                offset, end = end_of(part, offset), part["LastStableOffset"]
    return found


def check(folder: pathlib.Path, began_at: float, payments: list[Sent],
          seconds: float) -> list[str]:
    """Restores a backup, and lets its Lua pipeline finish; the problems."""
    with backups.restored(folder) as node:
        values = {copy.value for copy in read(node, SOURCE)}
        kept = [p for p in payments if p.values[0] in values]

        def ledger() -> list[str]:
            return chaos_ledger.check(kept, *(
                read(node, topic) for topic in (BALANCES, REMINDERS, STATE)))

        with contextlib.suppress(TimeoutError):  # the checker names the records
            until("the pipeline ends", lambda: not ledger(), seconds, pause=1)
        return [
            *(f"missing payment: {p.values[0]}" for p in payments
              if p.reported_at < began_at and p.values[0] not in values),
            *chaos_sum.check_compacted(read(node, BOOKED), read(node, LATEST)),
            *ledger()]


class Backups:
    """Runs log in as from another machine. A local run would create files
    beside meta.db that the model of power cuts lacks."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster, self.chance = cluster, random.Random(seed)
        self.folder = cluster.folder / "backup"
        self.log = cluster.folder / "backup.log"
        self.home = {"XDG_CONFIG_HOME": str(cluster.folder / "profiles")}
        self.finished: list[tuple[pathlib.Path, float]] = []  # not yet checked
        self.runs = self.restores = 0
        self.process: subprocess.Popen | None = None
        self.began_at = self.due = 0.0
        self.stalled_until: float | None = None

    def prepare(self) -> None:
        node, password = self.cluster[1], self.cluster.folder / "password"
        login = chaos_security.login(self.cluster)
        until("the login works", lambda: not backups.run(
            "profile", "add", "keeper", "--server", login["bootstrap.servers"],
            "--ca", login["ssl.ca.location"], "--user", "keeper",
            "--password-file", password, status=None, **self.home).returncode)
        node.cli("topic", "alter", STATE.name, "--config", "segment.ms=2000",
                 "--config", "min.cleanable.dirty.ratio=0.01", "--data",
                 node.data)

    def begin(self) -> None:
        self.runs += 1
        self.began_at, self.stalled_until = time.time(), None
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "backup", self.folder, "--profile", "keeper"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=os.environ | self.home, preexec_fn=die_with_parent)

    def has_metadata(self) -> bool:
        with contextlib.suppress(FileNotFoundError):
            found = (self.folder / "new/meta.db").stat()
            return found.st_size > 0 and found.st_mtime > self.began_at
        return False

    def step(self, may_begin: bool) -> None:
        """Call it often. A run may fail among the faults. Each other run
        leaves a copy in `finished`."""
        if self.process is None:
            if may_begin and time.monotonic() > self.due:
                self.begin()
        elif (status := self.process.poll()) is not None:
            assert status in (0, 1), f"a backup ended with status {status}"
            if status == 0:
                copy = self.cluster.folder / f"backup-{self.runs}"
                shutil.copytree(self.folder, copy)
                self.finished.append((copy, self.began_at))
            self.process = None
            self.due = time.monotonic() + self.chance.uniform(1, 10)
        elif self.stalled_until is None:
            if self.has_metadata():
                self.process.send_signal(signal.SIGSTOP)
                self.stalled_until = time.monotonic() + STALL_S
        elif time.monotonic() > self.stalled_until:
            self.process.send_signal(signal.SIGCONT)

    def problems(self, payments: list[Sent], seconds: float) -> list[str]:
        """Of the first finished backup that has any; its copy stays."""
        while self.finished:
            copy, began_at = self.finished.pop(0)
            if found := check(copy, began_at, payments, seconds):
                return [f"{copy.name}: {line}" for line in found]
            self.restores += 1
            shutil.rmtree(copy)
        return []

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
