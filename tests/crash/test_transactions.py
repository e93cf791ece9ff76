"""Transactions under kills, power cuts and failing disks.

Two producers interleave transactions over two partitions. After a restart a
committed reader gets each committed transaction whole and once, and nothing of
the others. A commit that got no answer may go either way, but not half."""
import os
import random
import threading

import pytest

import txn
from backups import run as tidemark
from calls import create
from node import Closed
from short_run import EVERY, ShortRun
from suite import FAST
from waiting import until

TOPIC = "paid"
PARTITIONS = (0, 1)
ROUNDS = int(os.environ.get("ROUNDS", 2 if FAST else 10))
LARGE = 400_000  # bytes: every third such record begins a segment


class Transactions:
    """Remembers how each transaction must end. Its records begin with its
    number, and with their own place in it."""

    def __init__(self, connection):
        create(connection, TOPIC, len(PARTITIONS),
               **{"segment.bytes": str(1 << 20)})
        self.outcomes = []  # "abort", "commit", or "either"

    def begin(self, producer):
        number = len(self.outcomes)
        self.outcomes.append("abort")
        self.write(producer, number, 0)
        return number

    def write(self, producer, number, place):
        for partition in PARTITIONS:
            size = LARGE if partition == place == 0 else 0
            producer.send(TOPIC, (b"%d %d " % (number, place)).ljust(size),
                          partition=partition)

    def end(self, producer, number):
        self.write(producer, number, 1)
        if number % 3 == 1:
            producer.abort()
            return
        self.outcomes[number] = "either"
        producer.commit()
        self.outcomes[number] = "commit"

    def pairs(self, node, count):
        with (txn.Producer(node.bootstrap, "old") as old,
              txn.Producer(node.bootstrap, "new", new=True) as new):
            old.init()
            new.init()
            for _ in range(count):
                first, second = self.begin(old), self.begin(new)
                self.end(old, first)
                self.end(new, second)

    def run(self, node, count=3):
        """Until the broker ends, or refuses a request."""
        try:
            self.pairs(node, count)
        except (Closed, OSError, AssertionError):
            pass

    def check(self, node):
        """A new instance of each producer ends what the last one left open."""
        for name in ("old", "new"):
            with txn.Producer(node.bootstrap, name) as producer:
                producer.init().await_markers()
        with node.connect() as connection:
            found = [self.read(connection, p) for p in PARTITIONS]
        for number, outcome in enumerate(self.outcomes):
            places = [[place for n, place in records if n == number]
                      for records in found]
            if outcome == "either":
                outcome = "commit" if places[0] else "abort"
                self.outcomes[number] = outcome
            wanted = [0, 1] if outcome == "commit" else []
            assert places == [wanted] * len(PARTITIONS), (number, outcome)

    @staticmethod
    def read(connection, partition):
        def is_stable():
            part = txn.fetch(connection, TOPIC, 0, partition)
            return part["LastStableOffset"] == part["HighWatermark"] >= 0

        until(is_stable)
        return [tuple(map(int, value.split()))
                for value in txn.read(connection, TOPIC, partition)]

    def finish(self, node):
        self.pairs(node, 1)
        self.check(node)


class TransactionRun(ShortRun):
    FILES = {**ShortRun.FILES, "aborts": ".txnindex"}
    LOAD = Transactions


@pytest.mark.parametrize("file,how,calls", [
    ("partition", "kill", "write,sync,truncate,rename"),
    ("partition", "eio", "write,sync"),
    ("aborts", "enospc", "write"),
    *([] if FAST else [
        ("partition", "torn", "write"),
        ("quorum", "kill", "write,sync"),
        ("aborts", "torn", "write")])])
def test_each_call_of_transactions(each, file, how, calls):
    every = EVERY * 5 if FAST else EVERY
    for run, _ in each(file, how, calls, kind=TransactionRun, every=every):
        run.live_on(*(("some",) if FAST else ("nothing", "some")))


def test_power_cuts_under_load(node):
    chance = random.Random(int(os.environ.get("SEED", 1)))
    node.start(journal=True)
    with node.connect() as connection:
        load = Transactions(connection)
    for _ in range(ROUNDS):
        goal = len(load.outcomes) + chance.randrange(3, 12)
        worker = threading.Thread(target=load.run, args=(node, 20))
        worker.start()
        until(lambda: len(load.outcomes) >= goal)  # noqa: B023
        cut = node.power_cut()
        worker.join()
        node.restore(cut.left(chance.choice(("nothing", "some")), chance))
        node.start(journal=True)
        load.check(node)


@pytest.mark.parametrize("ends", ["stop", "kill"])
def test_lost_indexes_of_aborts_are_rebuilt(node, ends):
    node.start()
    with node.connect() as connection:
        load = Transactions(connection)
    load.pairs(node, 5)
    load.check(node)
    getattr(node, ends)()
    files = {path: path.read_bytes()
             for path in sorted(node.data.glob("log/*/*.txnindex"))}
    assert len(files) >= 3
    for i, (path, content) in enumerate(files.items()):
        path.unlink()
        if i % 3 == 1:
            path.write_bytes(content[:-34])
        elif i % 3 == 2:  # another producer id
            path.write_bytes(content[:8] + b"\x7f" + content[9:])
    node.start()
    load.check(node)
    node.stop()
    assert {path: path.read_bytes() for path in files} == files
    tidemark("log", "check", node.data)


def test_a_committed_reader_gets_its_records_by_sendfile(node):
    log = node.folder / "calls"
    value = b"v" * 100_000
    with (node.start(FAULT_LOG=log).connect() as raw,
          txn.Producer(node.bootstrap, "id") as p):
        create(raw, "t")
        p.init().send("t", value).abort().send("t", value).abort()
        p.send("t", value).commit().await_markers()
        part = txn.fetch(raw, "t")
        assert len(part["AbortedTransactions"]) == 2

        def sent():
            lines = [line.split() for line in log.read_text().splitlines()]
            return sum(max(int(line[6]), 0) for line in lines
                       if len(line) > 7 and line[3] == "sendfile")

        until(lambda: sent() == len(part["Records"]))
