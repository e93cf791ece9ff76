"""Each kind of file of a data folder is damaged in each way, on a leader and on
a follower, stopped and running. No acknowledged record or offset is lost."""
import fnmatch
import os
import random
import shutil
import types

import pytest

import calls
import injuries
import records
from cluster import Cluster, until
from folders import follow_remedy, follow_status_remedy
from placing import moves, reassign

CONFIG = """
storage = { retention_check = "1s" }
local small = { ["segment.bytes"] = "1MiB" }
topics = {
  plain = { partitions = 1, config = small },
  moved = { partitions = 2, partitioner = "by-key" },
  table = { partitions = 1, config = { ["segment.bytes"] = "1MiB",
    ["cleanup.policy"] = "compact", ["min.cleanable.dirty.ratio"] = 0.01 } },
}"""
PARTITIONS = [("plain", 0), ("moved", 0), ("moved", 1), ("table", 0)]
START = 2  # of "plain", after a DeleteRecords
FIRST, SECOND, LAST = 0, 1, -1

# Each kind is a pattern, and the place among its sorted matches.
RECORD_FILES = {
    "oldest-segment": ("log/plain-0/*.log", FIRST),
    "middle-segment": ("log/plain-0/*.log", SECOND),
    "newest-segment": ("log/plain-0/*.log", LAST),
    "index": ("log/plain-0/*.index", SECOND),
    "newest-index": ("log/plain-0/*.index", LAST),
    "timeindex": ("log/plain-0/*.timeindex", SECOND),
    "snapshot": ("log/plain-0/*.snapshot", LAST),
    "producers": ("log/plain-0/*.producers", LAST),
    "producer-state": ("log/plain-0/producer-state", FIRST),
    "epochs": ("log/plain-0/leader-epoch-checkpoint", FIRST),
    "topic-id": ("log/plain-0/partition.metadata", FIRST),
    "flushed-point": ("log/plain-0/flushed-point", FIRST),
    "log-start": ("log/plain-0/log-start", FIRST),
    "start-mark": ("log/plain-0/*.start.tmp", FIRST),
    "segment-list": ("log/plain-0/segments", FIRST),
    "compacted-segment": ("log/table-0/*.log", FIRST),
    "dirty-segment": ("log/table-0/*.log", LAST),
    "compacted-mark": ("log/table-0/compacted", FIRST),
    "purged-mark": ("log/table-0/purged", FIRST),
    "lane-segment": ("log/moved-0/*.log", FIRST),
    "journal-mark": ("log/moved-0/has-journal", FIRST),
    "journal-segment": ("log/__lanes.moved-0/*.log", FIRST),
    "journal-folder": ("log/__lanes.moved-0", FIRST),
    "partition-folder": ("log/plain-0", FIRST),
    "markers-folder": ("has-records", FIRST),
    "log-folder": ("log", FIRST),
}
# With these, a broker may refuse to start if it prints a remedy.
METADATA_FILES = {
    "meta.db": ("meta.db", FIRST),
    "meta.db-wal": ("meta.db-wal", FIRST),
    "term": ("quorum/term", FIRST),
    "checkpoint": ("quorum/checkpoint", FIRST),
    "quorum-segment": ("quorum/log/*.log", LAST),
    "quorum-index": ("quorum/log/*.index", LAST),
    "quorum-point": ("quorum/log/flushed-point", FIRST),
    "quorum-folder": ("quorum", FIRST),
    "clean": (".clean", FIRST),
    "declared": (".declared", FIRST),
    "lock": (".lock", FIRST),
    "disk-mark": ("log/.disk", FIRST),
    "scan-position": ("scan-position", FIRST),
    "wall-clock": ("wall-clock", FIRST),
    "reserve": (".reserve", FIRST),
    "data-folder": (".", FIRST),
}
KINDS = RECORD_FILES | METADATA_FILES
# These exist only then; a whole data folder is exchanged only when stopped.
ONLY_WHEN = {"meta.db-wal": "running", "clean": "stopped",
             "data-folder": "stopped"}
ROWS = [(kind, injury, role, state) for kind in KINDS
        for injury in injuries.INJURIES for role in ("leader", "follower")
        for state in ("stopped", "running")
        if ONLY_WHEN.get(kind, state) == state and
        (injury in ("delete", "older") or
         not kind.endswith(("-folder", "start-mark", "journal-mark")))]
if "ALL_ROWS" not in os.environ:  # `make damage-test` sets it
    ROWS = ROWS[::5]


def new_brokers(**settings):
    cluster = Cluster(3, CONFIG, **settings)
    (cluster.plugins / "by-key.lua").write_text(
        "return function(key) return tonumber(key) end\n")
    return cluster


class Acknowledged:
    """Writes records and offsets, and checks that they are all there."""

    def __init__(self, producer):
        self.producer = producer
        self.values = {partition: [] for partition in PARTITIONS}
        self.sequences = dict.fromkeys(PARTITIONS, 0)
        self.last = {}  # the last batch of each partition
        self.committed = 0

    def copy(self):
        other = Acknowledged(self.producer)
        other.values = {p: list(v) for p, v in self.values.items()}
        other.sequences, other.last = dict(self.sequences), dict(self.last)
        other.committed = self.committed
        return other

    def send(self, cluster, partition, values, keys):
        sequence = self.sequences[partition]
        self.sequences[partition] += len(values)
        self.last[partition] = values, {
            "key": keys, "producer": (self.producer, 0, sequence)}
        self.repeat(cluster, partition)

    def repeat(self, cluster, partition):
        values, how = self.last[partition]
        cluster.produce(partition[0], values, partition[1], **how)

    def write(self, cluster, count):
        for _ in range(count):
            number = len(self.values["plain", 0])
            small = b"%d " % number
            large = small.ljust(100_000, b"x")
            self.send(cluster, ("plain", 0), [large], None)
            self.send(cluster, ("table", 0), [large], [b"%d" % (number % 7)])
            self.send(cluster, ("moved", 0), [small] * 2, [b"0", b"1"])
            for partition, values in self.values.items():
                values.append(small if partition[0] == "moved" else large)
        self.committed = len(self.values["plain", 0])
        until("the commit", lambda: self.commit(cluster) == 0)

    def commit(self, cluster):
        with cluster.controller().connect() as connection:
            return calls.commit(connection, "g", "plain", self.committed)

    def check(self, cluster):
        for partition, values in self.values.items():
            start = START if partition[0] == "plain" else 0
            cluster.wait_settled(*partition)
            found = cluster.read(*partition, start)
            wanted = list(enumerate(values))[start:]
            if partition[0] == "table":  # the last value of each key remains
                assert set(found) <= set(wanted), partition
                found, wanted = found[-7:], wanted[-7:]
            assert [o for o, _ in found] == [o for o, _ in wanted], partition
            is_equal = found == wanted  # too large for pytest to explain
            assert is_equal, partition
        assert until("the committed offsets", lambda: self.offsets(
            cluster)) == {("plain", 0): self.committed}

    def offsets(self, cluster):
        with cluster.controller().connect() as connection:
            return calls.committed(connection, "g")


def lead(cluster, node):
    """Makes the broker the preferred and the present leader of all."""
    order = [node.id, *(other.id for other in cluster if other is not node)]

    def leads(partition):
        if cluster.partition(*partition).get("ReplicaNodes") != order:
            reassign(node, partition[0], order, partition[1])
        node.call("ElectLeaders", 2, TimeoutMs=15000, TopicPartitions=None)
        return cluster.leader(*partition) is node and not moves(node)

    for partition in PARTITIONS:
        until(f"broker {node.id} leads {partition}",
              lambda p=partition: leads(p))


def trim(cluster, offset):
    cluster[1].cli("topic", "trim", "plain", "--before", offset, "--yes",
                   "--server", cluster.bootstrap)


def save(cluster, folder):
    """Stops the brokers so that 1 leads next and 2 is eligible; copies them."""
    for node in reversed(cluster.nodes):
        node.stop()
        shutil.copytree(node.data, folder / str(node.id))
    return folder


@pytest.fixture(scope="module")
def past(tmp_path_factory):
    """The folders of a stopped cluster at two times, and its records."""
    with new_brokers(**{"storage.scan_pause": "1s"}) as cluster:
        cluster.start()
        until("the topics", lambda: all(
            cluster.partition(*p).get("IsrNodes") for p in PARTITIONS))
        lead(cluster, cluster[1])
        with cluster[1].connect() as connection:
            sent = Acknowledged(calls.producer_id(connection))
        sent.write(cluster, 15)
        trim(cluster, START - 1)
        older = save(cluster, tmp_path_factory.mktemp("older"))
        cluster.start().wait_in_sync()
        lead(cluster, cluster[1])
        sent.write(cluster, 20)
        trim(cluster, START)
        until("compaction", lambda: all(
            len(node.on_disk("table")) <= 12 for node in cluster))
        until("a background scan", lambda: all(
            (node.data / "scan-position").exists() for node in cluster))
        newer = save(cluster, tmp_path_factory.mktemp("newer"))
    return types.SimpleNamespace(older=older, newer=newer, sent=sent)


def injure(node, kind, injury, past):
    """SEED chooses the place of a flip or a cut."""
    pattern, place = KINDS[kind]
    path = node.data if pattern == "." else sorted(
        node.data.glob(pattern))[place]
    chance = random.Random(f"{os.environ.get('SEED')} {kind} {node.id}")
    injuries.INJURIES[injury](
        path, chance, past.older / str(node.id) / path.relative_to(node.data))


def start(cluster, victim, may_refuse):
    """Starts all brokers that are down; follows the victim's remedy."""
    for node in cluster:
        if not node.alive():
            node.spawn()
    if not victim.serves(60):
        assert may_refuse and victim.process.returncode > 0, victim.told()
        follow_remedy(victim)
        victim.start(60)
    cluster.wait_brokers()
    if may_refuse:  # a start does not read old entries of the quorum's log
        victim.cli("cluster", "verify", status=None)
        if follow_status_remedy(victim):
            cluster.start()


def stored(node, topic, index):
    """The batches that every copy must have."""
    found = [batch for batch in records.on_disk(node.data / "log", topic, index)
             if topic != "plain" or batch.base >= START]
    assert all(batch.intact for batch in found), (node.id, topic, index)
    return [(b.base, b.epoch, b.crc) for b in found][
        -7 if topic == "table" else 0:]


def check_health(cluster, victim, sent):
    """The victim serves all, knows the producer, and equals the others."""
    cluster.wait_in_sync()
    cluster.others(victim)[0].cli("cluster", "verify")
    lead(cluster, victim)
    for partition in sent.last:
        sent.repeat(cluster, partition)
    sent.write(cluster, 1)
    sent.check(cluster)
    for partition in (*PARTITIONS, ("__lanes.moved", 0)):
        until(f"equal copies of {partition}", lambda p=partition: all(
            stored(node, *p) == stored(victim, *p) for node in cluster))
    until("a clean status", lambda: "All copies are in sync." in victim.cli(
        "cluster", "status", status=None).stdout)
    for node in cluster:
        node.cli("log", "check", node.data)


@pytest.fixture
def cluster(past):
    """Stopped brokers with the newer folders."""
    with new_brokers() as one:
        for node in one:
            shutil.copytree(past.newer / str(node.id), node.data)
        yield one


@pytest.mark.slow(cover="kind")
@pytest.mark.parametrize("kind, injury, role, state", ROWS)
def test_damage_is_harmless(cluster, past, kind, injury, role, state):
    sent = past.sent.copy()
    victim = cluster[1 if role == "leader" else 2]
    if state == "running":
        cluster.start().wait_in_sync()
        lead(cluster, cluster[1])
        if kind in METADATA_FILES:
            victim = cluster.controller()
            if role == "follower":
                victim = cluster.others(victim)[0]
        sent.write(cluster, 1)
    injure(victim, kind, injury, past)
    if state == "running" and kind in RECORD_FILES:
        sent.check(cluster)
        check_health(cluster, victim, sent)
    if state == "running":
        victim.kill()
    start(cluster, victim, kind in METADATA_FILES)
    sent.check(cluster)
    check_health(cluster, victim, sent)


def test_every_file_has_a_kind(past):
    """A new kind of file needs rows above. The quorum's log and all partitions
    have the same kinds of files. Write-ahead files exist only under load, so
    their rows are in test_wal.py. history.db comes with the first sample, and
    test_lag_history.py damages it."""
    folder = past.newer / "1"
    patterns = {os.path.basename(pattern) for pattern, _ in KINDS.values()}
    patterns.add("history.db*")
    assert [str(path) for path in folder.rglob("*") if path.is_file() and not
            any(fnmatch.fnmatch(path.name, p) for p in patterns)
            and path.suffix != ".deleted" and path.parent.name != "has-records"
            ] == []
