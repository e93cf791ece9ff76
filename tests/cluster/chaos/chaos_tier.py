"""The store of `make chaos`, its faults, and a reader of old records."""
import contextlib
import random

import network
import reader_check
import txn
from chaos_load import END, OFFSET_OUT_OF_RANGE, end_of, look_up
from chaos_topics import TIERED_PARTITIONS, topic_of
from node import Closed
from reader_check import Stored
from s3_mock import S3Mock
from workload import Worker

FAULTS = ("away", "hang", "error", "slow-down", "cut", "corrupt", "lost-answer")
STARTS = """select topic, partition, agreed_start
            from tier_partitions join partitions using (topic, partition)"""


class Store(S3Mock):
    """Brokers in network namespaces reach it on the test's own bridge."""

    def __init__(self, cluster):
        links = cluster.network
        super().__init__(host=f"{links.net}.254" if isinstance(
            links, network.Namespaces) else "127.0.0.1")

    def config(self):
        found = self.settings()
        return (f'tier = {{ url = "{found["tier.url"]}", '
                f'region = "{self.region}", allow_insecure = true,\n'
                f'  access_key = secret("{found["tier.access_key"]}"),\n'
                f'  secret_key = secret("{found["tier.secret_key"]}"),\n'
                '  keep_deleted = "20s" }\n')

    def harm(self, faults):
        if not faults.has("store"):
            name = faults.chance.choice(FAULTS)
            method = faults.chance.choice((None, None, "GET", "PUT", "DELETE"))
            path = faults.chance.choice(("", "/log/"))  # that spares `owner`
            faults.begin(f"store {name}", f"{method or 'all'} {path}", [],
                         self.heal, scale=2)
            self.fail(name, method=method, match=path)

    def summary(self):
        return (f"the store has {len(self.objects)} objects after " +
                ", ".join(f"{self.counts[method]} x {method}"
                          for method in ("PUT", "GET", "DELETE")))


def is_offloaded(cluster, ends):
    """Whether the disks may drop all records below these offsets."""
    starts = {row[:2]: row[2] for row in cluster[1].sql(STARTS)}
    return all(starts.get(p, -1) >= end for p, end in ends.items())


class Rereader(Worker):
    """Reads one tiered partition after the other from its beginning. It must
    get exactly the records that the witness got from the disks."""

    def __init__(self, cluster, witness, chance):
        self.cluster, self.witness = cluster, witness
        self.chance = random.Random(chance.random())
        self.partition, self.offset, self.passes = None, 0, 0
        super().__init__()

    def step(self):
        if self.partition is None:
            self.partition, self.offset = self.chance.choice([
                p for p in TIERED_PARTITIONS if not topic_of(p).is_trimmed]), 0
        node = self.chance.choice(self.cluster.nodes)
        with contextlib.suppress(OSError, Closed), node.connect(
                timeout=10) as connection:
            while self.read(connection) and not self.ended.wait(0.02):
                pass
        self.ended.wait(0.2)

    def read(self, connection):
        """False: the pass has ended, or this broker does not serve it."""
        partition, offset = self.partition, self.offset
        with self.witness.lock:
            end = self.witness.positions[partition]
            seen = self.witness.seen[partition].copy()
        part = txn.fetch(connection, partition[0], offset, partition[1], 6)
        if part["ErrorCode"] == OFFSET_OUT_OF_RANGE:  # a former leader is short
            assert look_up(connection, partition, END)["Offset"] <= offset, (
                f"offset {offset} of {partition} is out of range")
        if part["ErrorCode"]:
            return False
        self.offset = end_of(part, offset)
        passed = range(offset, min(self.offset, end))
        problems = reader_check.check_kept(
            {o: seen[o] for o in passed if o in seen}, offset,
            {r[0]: Stored(partition, *r) for r in txn.visible(part)
             if r[0] in passed})
        assert not problems, f"a second reader differs: {problems[:3]}"
        if self.offset >= end:
            self.partition = None
            self.passes += 1
        return self.partition is not None
