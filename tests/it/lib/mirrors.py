"""A source, a broker that mirrors it, and comparisons of their logs."""
import contextlib
import os
import signal
import time

import calls
import records
from pipelines import Operator
from txn import Producer
from waiting import until
from wire import Connection

PRODUCER_BITS = 3 << 40

QUICK = {"storage.retention_check": "50ms"}
KEPT = [(3, "a"), (6, "b"), (10, "c"), (11, "d")]


def setting(servers, topics='"*"', more=""):
    """The config of the mirror "old"."""
    return (f'mirrors = {{ old = {{ servers = "{servers}", '
            f"topics = {{ {topics} }}, {more} }} }}\n")


def log_of(address, topic, partition=0, bits=0):
    """A leader's log start, end and batches with records, as a mirror keeps
    them; None if it answers with an error. bits: set in the producer ids."""
    with Connection(address, client_id="tidemark.mirror.test") as raw:
        start = raw.call("ListOffsets", 1, ReplicaId=-1, Topics=[{
            "Name": topic, "Partitions": [
                {"PartitionIndex": partition, "Timestamp": -2}]}]
        )["Topics"][0]["Partitions"][0]["Offset"]
        offset, found = start, []
        while True:
            part = calls.fetch(raw, topic, offset, partition=partition)
            if part["ErrorCode"]:
                return None
            if offset >= part["HighWatermark"]:
                return start, offset, found
            for b in records.batches(part["Records"] or b""):
                assert b.intact
                offset = b.base + b.last_delta + 1
                if b.count:
                    found.append((
                        b.base, offset, b.attributes, b.first_timestamp,
                        b.max_timestamp, b.producer_id | bits,
                        b.producer_epoch, b.sequence, b.body))


def await_same(source, copy, topic, partition=0):
    """Waits until the leaders at both addresses have the same log."""
    def both():
        return (log_of(source, topic, partition, PRODUCER_BITS),
                log_of(copy, topic, partition))

    with contextlib.suppress(AssertionError):
        until(lambda: (logs := both())[0] and logs[0] == logs[1])
    wanted, found = both()
    assert wanted
    assert found == wanted


class Site(Operator):
    """One broker with its config.lua, and the command line for it."""

    def __init__(self, path, start_broker, config="", **settings):
        super().__init__(path, None)
        (path / "config.lua").write_text(config)
        self.broker = start_broker(CONFIG=str(path / "config.lua"), **settings)
        self.data, self.bootstrap = self.broker.dir(), self.broker.bootstrap

    def connect(self):
        return Connection(self.bootstrap)

    def reload(self, config):
        (self.path / "config.lua").write_text(config)
        os.kill(int(self.broker.pid()), signal.SIGHUP)

    def mirrored(self, topic, says="", **wanted):
        """The topic's row of `mirrors`, once it has these values, and its
        problem has the words `says`."""
        rows = []

        def find():
            rows[:] = self.rows("sql", "select * from mirrors")
            return next((row for row in rows if row["topic"] == topic
                         and wanted.items() <= row.items()
                         and says in (row["problem"] or "")), None)

        try:
            return until(find)
        except AssertionError:
            raise AssertionError(f"no {wanted} {says!r} in {rows}") from None


@contextlib.contextmanager
def starter(broker_class):
    """Like the fixture start_broker, for a whole module."""
    started = []

    def start(**settings):
        started.append(broker_class({"LIFE": "1800", **settings}))
        return started[-1]

    try:
        yield start
    finally:
        for broker in started:
            broker.run("rm", broker.handle)


def put(site, keys):
    for key in keys:
        site.send("t", {"key": key, "value": key})


def roll(site, key):
    time.sleep(1.1)  # no segment is closed in its first second
    put(site, key)


def seen(site, topic="t", count=0):
    return [(row["offset"], row["value"]) for row in site.read(topic, count)]


def compacted_pair(path, start, policy):
    source = Site(path / "source", start, **QUICK)
    source.run("topic", "create", "t", "--partitions", 1,
               "--config", "cleanup.policy=compact", "--config", "segment.ms=1",
               "--config", "min.cleanable.dirty.ratio=0")
    put(source, "aabacc")
    with Producer(source.bootstrap, "id") as producer:
        producer.init()
        for key, end in (b"b", producer.commit), (b"a", producer.abort):
            producer.send("t", key, key=key)
            end()
        producer.await_markers()
    put(source, "c")
    roll(source, "d")
    until(lambda: seen(source) == KEPT)
    source.run("topic", "alter", "t", "--config", f"cleanup.policy={policy}",
               "--allow-delete")
    copy = Site(path / "copy", start, setting(source.bootstrap), **QUICK)
    until(lambda: (log_of(copy.bootstrap, "t") or [0, 0])[1] == 12)
    return source, copy
