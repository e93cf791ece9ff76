"""The power goes while acknowledged records are only in the write-ahead log."""
import copy
import json
import os
import random

import lanes
import letters
import pytest
from ask import read_all, topic_ids
from backups import run as tidemark
from calls import delete
from load import together
from power import Disk
from suite import FAST
from waiting import until
from wide import (PARTITIONS, Wide, cut_with_records_only_in_wal, serve_metrics,
                  wal_count, wal_files, wal_logs, wal_records)

ROUNDS = int(os.environ.get("ROUNDS", 2 if FAST else 10))
FOREVER = 1 << 40
MIB = 1 << 20
SMALL = {"segment.bytes": str(MIB)}


@pytest.fixture
def node(node):
    node.settings |= {"limits.loops": 1, "storage.retention_check": "50ms"}
    return serve_metrics(node)


class Compacted(Wide):
    KEYS = 4

    def key(self, number):
        return b"%d" % (number % self.KEYS)

    def check_partition(self, p, found):
        """Each key has its latest value."""
        offsets = [offset for offset, _ in found]
        end = offsets[-1] + 1 if found else 0
        assert self.acked[p] <= end <= self.sent[p]
        assert offsets == sorted(set(offsets))
        assert offsets[-self.KEYS:] == list(range(end))[-self.KEYS:]
        assert not [n for n, value in found if value != self.value(p, n)]


class Recreated:
    """Deletes a topic and creates it again under its name, again and again."""
    TOPIC = "again"

    def __init__(self):
        self.wide = self.topic_id = None
        self.deleted = set()  # topic ids

    def run(self, node, turns):
        with node.connect(timeout=60) as connection:
            for _ in range(turns):
                self.topic_id = None  # the deletion may happen or not
                if old := topic_ids(connection).get(self.TOPIC):
                    delete(connection, self.TOPIC)
                    self.deleted.add(old)
                self.wide = Wide.create(connection, self.TOPIC, 2)
                self.topic_id = topic_ids(connection)[self.TOPIC]
                for _ in range(4):
                    self.wide.step(connection)

    def check(self, node):
        with node.connect() as connection:
            found = topic_ids(connection).get(self.TOPIC)
            assert found not in self.deleted
            if self.topic_id:
                assert found == self.topic_id
                self.wide.check(node)
            elif found and (left := read_all(connection, self.TOPIC)):
                self.wide.check_partition(0, left)


class Mixed:
    """Many partitions, and beside them logs that roll, are compacted, are
    deleted, and have a journal."""

    def __init__(self, node, plugin):
        with node.connect() as connection:
            self.wides = [
                Wide.create(connection),
                Wide.create(connection, "rolled", 2, 20_000, **SMALL),
                Compacted.create(connection, "compacted", 2, 20_000, **{
                    **SMALL, "cleanup.policy": "compact",
                    "min.cleanable.dirty.ratio": "0"})]
            self.plugin = plugin(connection)
        self.again = Recreated()

    def run(self, node, *more):
        together(*((one.run, node, FOREVER) for one in (
            *self.wides, self.again, self.plugin.one)), *more)

    def check(self, node):
        for one in (*self.wides, self.again, self.plugin):
            one.check(node)


def cut_in_use(node, load, chance, logs):
    """Cuts the power at some call, after the write-ahead log has had appends of
    all these logs."""
    arm = node.folder / "arm"
    arm.unlink(missing_ok=True)
    missing = set(logs)

    def has_had_all():
        missing.difference_update(wal_logs(node))
        assert not missing or node.alive(), missing
        return not missing

    def arm_when_used():
        try:
            until(has_had_all, 120)
        finally:
            arm.touch()

    node.start(journal=True, FAULT_HOW=chance.choice(("kill", "torn")),
               FAULT_PATHS="/data/", FAULT_ARM=arm,
               FAULT_AT=int(2 ** chance.uniform(0, 11)))
    load.run(node, (arm_when_used,))
    assert node.ended() == -9, node.told()
    return node.power_cut()


def check_files(node):
    """Nothing is damaged. A cut may tear files that are never synced."""
    node.stop(60)
    assert not list(node.data.glob("log/*.wal*"))
    *rows, summary = map(json.loads, tidemark(
        "log", "check", node.data, "--json", status=None).stdout.splitlines())
    assert summary["batches"] > 0
    assert summary["problems"] == 0, rows
    assert not [row for row in rows if (row["file"] or ".log").endswith(".log")]


@pytest.mark.slow(cover="loops,plugin")
@pytest.mark.parametrize("plugin", ("partitioner", "letters"))
@pytest.mark.parametrize("loops", (1, 2))
@pytest.mark.parametrize("how", ("some", "nothing", "all"))
@pytest.mark.timeout(300 + 30 * ROUNDS)
def test_rounds_of_power_cuts(node, how, loops, plugin):
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    chance = random.Random(seed)
    print(f"SEED={seed} ROUNDS={ROUNDS}")
    module, client, target = {
        "partitioner": (lanes, lanes.Lanes, "orders-1"),
        "letters": (letters, letters.Letters, "orders.dlq-0")}[plugin]
    module.configure(node)
    node.settings["limits.loops"] = loops
    load = Mixed(node.start(), client)
    node.stop(60)
    for _ in range(ROUNDS):
        cut = cut_in_use(node, load, chance, {
            "wide-0", "wide-1", "rolled-0", "compacted-0", "again-0",
            "__lanes.orders-0", target})
        node.restore(cut.left(how, chance))
        load.check(node.start())
        getattr(node, chance.choice(("kill", "stop")))()
    node.start()
    for one in (*load.wides, load.plugin):
        one.finish(node)
    check_files(node)


def test_records_are_lost_without_the_files(node):
    """The other tests would notice a start that does not replay."""
    wide = cut_with_records_only_in_wal(node)
    for path in (*wal_files(node), *node.data.glob("log/*.expected")):
        path.unlink()
    with pytest.raises(AssertionError, match=r"acknowledged, \d+ there"):
        wide.check(node.start())


@pytest.mark.parametrize("how, calls", (
    ("kill", "write,sync"),
    *(pytest.param(*fault, marks=pytest.mark.slow) for fault in (
        ("torn", "write"), ("eio", "write,sync"), ("enospc", "write,sync")))))
def test_calls_of_a_replay_go_wrong(node, how, calls):
    """The calls repeat for each partition, so some of them are enough."""
    wide = cut_with_records_only_in_wal(node)
    crashed = Disk(node.disk).left("all")
    appends = sum(len(list(wal_records(path))) for path in wal_files(node))
    # The replay writes each append, then syncs and notes each partition.
    last = appends + (2 * PARTITIONS + 1 if "sync" in calls else PARTITIONS)
    for at in (2,) if FAST else (2, *range(last, 2, -last // 12)):
        node.restore(crashed)
        node.spawn(journal=True, FAULT_PATHS="/data/log", FAULT_HOW=how,
                   FAULT_CALLS=calls, FAULT_AT=at)
        # A replay that lacks room frees write-ahead files, and tries again.
        assert node.serves() == (how == "enospc") or at > 2
        cut = node.power_cut()
        for left in ("nothing", "some"):
            node.restore(cut.left(left, random.Random(at)))
            copy.deepcopy(wide).finish(node.start())
            node.kill()


@pytest.mark.slow
@pytest.mark.parametrize("checkpoints, paths, calls, at", (
    (0, ".log", "sync", 1), (0, ".log", "sync", 20),
    (0, "flushed-point", "sync", 12), (0, ".wal", "rename", 1),
    (1, ".wal", "write", 1), (2, ".wal", "sync", 5)))
def test_a_cut_around_a_checkpoint(node, checkpoints, paths, calls, at):
    """The third file is the first again, with old records behind the new."""
    arm = node.folder / "arm"
    node.start(journal=True, FAULT_PATHS=paths, FAULT_CALLS=calls, FAULT_AT=at,
               FAULT_HOW="torn", FAULT_ARM=arm)
    with node.connect() as connection:
        wide = Wide.create(connection, size=20_000)
    wide.write_until(node, lambda: wal_count(node, "written_bytes") > 16 * MIB
                     and wal_count(node, "checkpoints") >= checkpoints)
    arm.touch()
    together((wide.run, node, FOREVER))
    assert node.ended() == -9
    cut = node.power_cut()
    for how in ("nothing", "some"):
        node.restore(cut.left(how, random.Random(at)))
        copy.deepcopy(wide).finish(node.start())
        check_files(node)
