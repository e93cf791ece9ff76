"""A sync that the loop runs itself is cut off, fails or hangs."""
import contextlib
import random
import select
import tempfile
import time

import pytest
from ask import read_all
from calls import commit, committed
from node import Closed, Node
from wide import Wide

FILES = {"wal": ".wal", "segment": "/wide-0/", "quorum": "/quorum/log/"}


@contextlib.contextmanager
def quick_node():
    """Only on a quick disk does a loop sync, so the data is in memory."""
    with (tempfile.TemporaryDirectory(dir="/dev/shm") as folder,
          Node(folder, **{"limits.loops": 1}) as node):
        yield node


@pytest.fixture
def node():
    with quick_node() as node:
        yield node


class Run:
    """Load on one kind of file, whose syncs on the loop count for the shim."""

    def __init__(self, node, file, **shims):
        self.node, self.file, self.offset = node, file, 0
        node.start(journal=True, FAULT_MAIN=1, FAULT_PATHS=FILES[file],
                   FAULT_CALLS="sync", FAULT_ARM=node.folder / "arm", **shims)
        with node.connect() as connection:
            self.wide = Wide.create(connection,
                                    partitions=8 if file == "wal" else 1)
            self.step(connection)
        (node.folder / "arm").touch()

    def step(self, connection):
        if self.file == "quorum":
            assert commit(connection, "g", "wide", self.offset + 1) == 0
            self.offset += 1
        else:
            self.wide.step(connection)
        if self.file == "segment":
            time.sleep(0.01)  # too slow for the write-ahead log

    def until_it_ends(self):
        deadline = time.monotonic() + 120
        with (contextlib.suppress(Closed, OSError),
              self.node.connect() as connection):
            while time.monotonic() < deadline:
                self.step(connection)
        return self.node.ended()

    def check_power_cuts(self):
        cut = self.node.power_cut()
        for how in ("nothing", "some"):
            self.node.restore(cut.left(how, random.Random(1)))
            self.wide.check(self.node.start())
            with self.node.connect() as connection:
                found = committed(connection, "g").get(("wide", 0), 0)
            assert found >= self.offset, "an acknowledged commit is missing"
            self.node.kill()


@pytest.mark.parametrize("how", ("kill", "eio"))
@pytest.mark.parametrize("file", FILES)
def test_a_power_cut_loses_nothing(node, file, how):
    run = Run(node, file, FAULT_HOW=how, FAULT_AT=20)
    assert run.until_it_ends() == (-9 if how == "kill" else 1)
    run.check_power_cuts()


@pytest.mark.parametrize("file", FILES)
def test_the_check_finds_a_loop_that_skips_its_syncs(file):
    """A thread's sync hides the bug if it comes just before the cut. Records
    that are lost below a later sync show as damage, with the error 56."""
    with pytest.raises(AssertionError, match=r"acknowledged|'ErrorCode': 56"):
        for at in range(20, 40):
            with quick_node() as node:
                run = Run(node, file, FAULT_HOW="kill", FAULT_AT=at,
                          POWER_BUG=node.folder / "arm")
                assert run.until_it_ends() == -9
                run.check_power_cuts()


def test_readers_go_on_while_a_sync_hangs(node):
    run = Run(node, "wal", FAULT_HOW="slow", FAULT_AT=20, FAULT_MS=600_000)
    deadline = time.monotonic() + 120
    with node.connect() as producer:
        while True:
            assert time.monotonic() < deadline
            numbers = list(run.wide.acked)
            sent = run.wide.send(producer, numbers)
            if not select.select([producer.socket], [], [], 5)[0]:
                break
            run.wide.receive(producer, sent, numbers)
        with node.connect() as reader:
            assert len(read_all(reader, "wide")) == run.wide.acked[0]
            assert commit(reader, "g", "wide", 1) == 0
        assert not select.select([producer.socket], [], [], 0)[0]
    run.check_power_cuts()
