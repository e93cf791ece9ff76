"""Each backup that reports success can be restored, after any history."""
import os
import random

import pytest

import calls
import records
import txn
from backups import backup, read, restored, run
from node import Node
from waiting import until

pytestmark = pytest.mark.ours

FIRST_SEED = int(os.environ.get("SEED", "1"))
CODEC = """return { api = 1, samples = { "x" },
  encode = function(value) return "TAG" .. value end,
  decode = function(stored)
    assert(stored:sub(1, #"TAG") == "TAG")
    return stored:sub(#"TAG" + 1)
  end }"""
CONFIG = """topics = {
  plain = { config = { ["segment.bytes"] = 1048576 } },
  table = { config = { ["cleanup.policy"] = "compact,delete",
    ["segment.bytes"] = 1048576, ["delete.retention.ms"] = 0,
    ["min.cleanable.dirty.ratio"] = 0 } },
  routed = { partitions = 2, partitioner = "by-key",
    serializers = { "codec" } } }"""
PARTITIONS = [("plain", 0), ("table", 0), ("routed", 0), ("routed", 1)]


def offset_at(connection, topic, partition, when):
    return connection.call("ListOffsets", 4, ReplicaId=-1, Topics=[{
        "Name": topic, "Partitions": [{
            "PartitionIndex": partition, "Timestamp": when}]}],
        )["Topics"][0]["Partitions"][0]["Offset"]


def trim(connection, topic, partition, offset):
    answer = connection.call("DeleteRecords", 2, TimeoutMs=30000, Topics=[{
        "Name": topic,
        "Partitions": [{"PartitionIndex": partition, "Offset": offset}]}])
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0


def committed(node, topic, partition):
    """The start and the records; of a compacted topic, each key's last one."""
    found = []
    with node.connect() as connection:
        offset = start = offset_at(connection, topic, partition, -2)
        while offset < offset_at(connection, topic, partition, -1):
            part = txn.fetch(connection, topic, offset, partition)
            assert part["ErrorCode"] == 0, part
            found += [(at, key, value and hash(value))
                      for at, key, value in txn.visible(part) if at >= offset]
            for batch in records.batches(part["Records"] or b""):
                offset = batch.base + batch.last_delta + 1
    if topic == "table":
        found = sorted(r for r in {r[1]: r for r in found}.values() if r[2])
    return start, found


class History:
    """The steps that a seed chooses from."""

    def __init__(self, node, connection, producer, seed):
        self.node, self.connection, self.producer = node, connection, producer
        self.chance = random.Random(seed)
        self.is_open = False

    def some_records(self):
        topic, _ = self.chance.choice(PARTITIONS[:3])
        size = self.chance.choice([10, 90000])
        values = [None if topic == "table" and self.chance.random() < 0.3 else
                  self.chance.randbytes(size)
                  for _ in range(self.chance.randint(1, 10))]
        return topic, values, [b"%d" % self.chance.randrange(9) for _ in values]

    def write(self):
        topic, values, keys = self.some_records()
        data = records.batch(values, key=keys)
        until(lambda: calls.produce(self.connection, topic,
                                    data)["ErrorCode"] == 0)

    def write_in_transaction(self):
        topic, values, keys = self.some_records()
        self.producer.send(topic, *values, key=keys)
        self.is_open = True

    def end_transaction(self, may_commit=True):
        if self.is_open:
            commits = may_commit and self.chance.random() < 0.6
            (self.producer.commit if commits else self.producer.abort)()
            self.producer.await_markers()
        self.is_open = False

    def trim(self):
        where = self.connection, *self.chance.choice(PARTITIONS)
        trim(*where, self.chance.randint(offset_at(*where, -2),
                                         offset_at(*where, -1)))
        if "routed" in where:  # it may refuse the transaction's next records
            self.end_transaction()

    def replace_codec(self):
        (self.node.folder / "plugins" / "codec.lua").write_text(
            CODEC.replace("TAG", str(self.chance.randrange(1000))))
        run("apply", "--yes", "--data", self.node.data, "--config",
            self.node.folder / "config.lua")

    def go_on(self):
        for step in self.chance.choices(
                [self.write, self.write_in_transaction, self.end_transaction,
                 self.trim, self.replace_codec], [10, 8, 4, 4, 1],
                k=self.chance.randrange(40)):
            step()


@pytest.mark.parametrize("seed", [FIRST_SEED, *(
    pytest.param(FIRST_SEED + i, marks=pytest.mark.slow)
    for i in range(1, 12))])
def test_a_restore_gives_the_committed_records(tmp_path, seed):
    with Node(**{"storage.retention_check": "10ms"}) as node:
        plugins = node.folder / "plugins"
        plugins.mkdir()
        (plugins / "by-key.lua").write_text(
            "return function(key) return tonumber(key) % 2 end")
        (plugins / "codec.lua").write_text(CODEC)
        (node.folder / "config.lua").write_text(CONFIG)
        with (node.start().connect() as connection,
              txn.Producer(node.bootstrap, "id") as producer):
            history = History(node, connection, producer.init(), seed)
            for turn in range(6):
                history.go_on()
                assert backup(node, tmp_path, *["--quick"][:turn % 2])[
                    "notes"] == []
                history.end_transaction(may_commit=False)  # as a restore does
                with restored(tmp_path) as copy:
                    for where in PARTITIONS:
                        assert committed(copy, *where) == committed(
                            node, *where), (turn, where)
                    run("cluster", "verify", "--data", copy.data)


def test_a_start_inside_a_batch_is_restored(tmp_path):
    values = [b"%d" % i for i in range(100)]
    with Node() as node, node.start().connect() as connection:
        calls.create(connection, "t")
        calls.append(connection, "t", records.batch(values))
        trim(connection, "t", 0, 42)
        backup(node, tmp_path)
    with restored(tmp_path) as copy:
        assert read(copy, "t") == list(enumerate(values))[42:]
