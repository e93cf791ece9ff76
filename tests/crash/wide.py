"""A producer to many partitions, and ways to see the write-ahead log."""
import collections
import contextlib
import http.client
import re
import struct
import time

from ask import read_all
from calls import create, producer_id
from load import RETRIABLE
from records import batch, on_disk

PARTITIONS = 24
WINDOW = 3  # requests in flight
# 19 and 20: too few replicas are in sync; 45: an earlier batch has failed.
FAILURES = RETRIABLE | {19, 20, 45}
APPEND = 1  # the other kind of record makes a log's appends obsolete
HEADER = struct.Struct(">8sIIIHH16sq44x")  # core/storage/wal/wal_record_core.h
Record = collections.namedtuple("Record", "at size write kind log end")


def serve_metrics(node):
    """Gives the broker an HTTP listener from its next start on."""
    host = node.bootstrap.rpartition(":")[0]
    node.settings |= {"listeners.2.name": "ADMIN", "listeners.2.http": "true",
                      "listeners.2.bind": f"{host}:0"}
    return node


def metric(node, name):
    address = re.findall(r"HTTP at (\S+),",
                         node.log.read_text(errors="replace"))[-1]
    with contextlib.closing(http.client.HTTPConnection(
            address, timeout=60)) as connection:
        connection.request("GET", "/metrics")
        page = connection.getresponse().read().decode()
    return float(re.search(rf"^{name} (\S+)", page, re.MULTILINE)[1])


def wal_count(node, what="batches"):
    return metric(node, f"tidemark_log_wal_{what}_total")


def wal_files(node):
    return sorted(node.data.glob("log/*.wal"))


def wal_records(path):
    """The records of a file, whose checksums are not checked. A file that a
    checkpoint has just removed has none."""
    salt = bytes.fromhex(path.name.split(".")[1])
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return
    at = 0
    while data.startswith(salt, at) and at + HEADER.size <= len(data):
        _, _, size, write, kind, length, _, end = HEADER.unpack_from(data, at)
        name = data[at + HEADER.size:at + HEADER.size + length]
        yield Record(at, size, write, kind, name.decode(errors="replace"), end)
        at += max(size, HEADER.size)


def wal_logs(node):
    """The logs with appends in the files, even if those are obsolete."""
    return {record.log for path in wal_files(node)
            for record in wal_records(path) if record.kind == APPEND}


def wal_ends(node):
    """{log: end offset} of the appends that a start would replay."""
    ends = {}
    for path in wal_files(node):
        for record in wal_records(path):
            if record.kind == APPEND:
                ends[record.log] = record.end
            else:
                ends.pop(record.log, None)
    return ends


class Wide:
    """An idempotent producer whose requests have a batch for each partition.
    The n-th batch of a partition has one record, which belongs at offset n."""

    def __init__(self, topic, producer, partitions=PARTITIONS, size=40):
        self.topic, self.producer, self.size = topic, producer, size
        self.partitions = range(partitions)
        self.acked = [0] * partitions
        self.sent = [0] * partitions

    @classmethod
    def create(cls, connection, topic="wide", partitions=PARTITIONS, size=40,
               **configs):
        create(connection, topic, partitions, **configs)
        return cls(topic, producer_id(connection), partitions, size)

    def logs(self):
        return {f"{self.topic}-{p}" for p in self.partitions}

    def value(self, partition, number):
        return (b"%d %d %d " % (self.producer, partition, number)).ljust(
            self.size, b"x")

    def key(self, _number):
        return None

    def send(self, connection, numbers, acks=-1):
        """numbers: of the batch for each partition."""
        for p, number in enumerate(numbers):
            self.sent[p] = max(self.sent[p], number + 1)
        return connection.send(
            "Produce", 9, Acks=acks, TimeoutMs=15000, TopicData=[{
                "Name": self.topic, "PartitionData": [
                    {"Index": p, "Records": batch(
                        [self.value(p, n)], key=self.key(n),
                        producer=(self.producer, 0, n))}
                    for p, n in enumerate(numbers)]}])

    def receive(self, connection, correlation, numbers):
        answer = connection.receive("Produce", 9, correlation)
        for part in answer["Responses"][0]["PartitionResponses"]:
            p = part["Index"]
            if part["ErrorCode"] == 0:
                assert part["BaseOffset"] == numbers[p], (self.topic, part)
                self.acked[p] = numbers[p] + 1
            else:
                assert part["ErrorCode"] in FAILURES, (self.topic, part)

    def step(self, connection, acks=-1):
        """Sends a window of requests, from the first unacknowledged batches."""
        window = [[n + i for n in self.acked] for i in range(WINDOW)]
        sent = [self.send(connection, numbers, acks) for numbers in window]
        for correlation, numbers in zip(sent, window, strict=True):
            self.receive(connection, correlation, numbers)

    def write_until(self, node, is_done, seconds=120):
        deadline = time.monotonic() + seconds
        with node.connect(timeout=60) as connection:
            self.step(connection)
            while not is_done():
                assert time.monotonic() < deadline, node.told()
                self.step(connection)

    def run(self, node, steps):
        with node.connect(timeout=60) as connection:
            for _ in range(steps):
                self.step(connection)

    def fill_wal(self, node, *watched):
        """Writes until the write-ahead files of the watched brokers, or else of
        this one, have appends of all partitions."""
        self.write_until(node, lambda: all(
            self.logs() <= wal_ends(one).keys() for one in watched or [node]))

    def check_partition(self, p, found):
        """All acknowledged records are there, once and in order."""
        assert self.acked[p] <= len(found) <= self.sent[p], (
            f"{self.topic}-{p}: {self.acked[p]} acknowledged, "
            f"{len(found)} there")
        assert not [offset for n, (offset, value) in enumerate(found)
                    if (offset, value) != (n, self.value(p, n))], self.topic

    def check(self, node):
        with node.connect() as connection:
            for p in self.partitions:
                self.check_partition(p, read_all(connection, self.topic, p))

    def finish(self, node):
        """Repeats all unacknowledged batches, which must not be doubled."""
        self.write_until(node, lambda: self.acked == self.sent)
        self.check(node)


def cut_with_records_only_in_wal(node):
    """Leaves a stopped broker whose segments lack acknowledged records."""
    with node.start().connect() as connection:
        wide = Wide.create(connection)
    while True:
        node.kill()
        wide.fill_wal(node.start(journal=True))
        node.restore(node.power_cut().left("nothing"))
        # On a stalled machine, a checkpoint may have come first.
        if any(len(on_disk(node.data / "log", wide.topic, p)) < wide.acked[p]
               for p in wide.partitions):
            return wide
        node.start()
