"""The producers and the reader of `make chaos`."""
import collections
import contextlib
import random
import threading
import time

import chaos_security
import records
import txn
from chaos_topics import (ALL_PARTITIONS, BALANCES, NARROW_PRODUCERS,
                          PARTITIONS, QUEUED, REMINDERS, SOURCE, TARGETS,
                          TIERED_PARTITIONS, TOPICS, VIEW_PARTITIONS, by_topic,
                          topic_of)
from node import Closed
from reader_check import Sent, Stored
from workload import Worker
from writer_process import WriterProcess

BUSY_LANES = 3  # of a producer; the others are idle, and their records expire
WAITING_MAX = 60  # records of a producer and lane that have no report
READ_S = 180  # for a whole partition, however slow the machine is
START, END = -2, -1  # for ListOffsets
OFFSET_OUT_OF_RANGE = 1


class Producer(Worker):
    """Sends small bursts, so that several batches are in flight as soon as a
    broker is slow to answer."""

    def __init__(self, cluster, chance, client, name, lanes, timeout_ms):
        self.chance = random.Random(chance.random())
        self.lanes = lanes
        self.busy = self.chance.choices(lanes, k=BUSY_LANES)
        self.about = f"{name}: {client}, request timeout {timeout_ms} ms"
        self.sent = []
        self.sequences = collections.Counter()  # by lane
        self.reports = collections.Counter()  # by lane
        self.is_paused = True
        self.sending = threading.Lock()
        self.client = WriterProcess(cluster, client, name, self.on_report,
                                    timeout_ms,
                                    login=chaos_security.login(cluster))
        super().__init__(name)

    def step(self):
        if self.chance.random() < 0.05:
            self.busy = [*self.busy[1:], self.chance.choice(self.lanes)]
        if self.chance.random() < 0.25:
            self.chance.shuffle(self.busy)
        lane = self.busy[0]
        with self.sending:
            if self.may_send(lane):
                stays = self.chance.random() < 0.3
                for _ in range(self.chance.choice((1, 1, 2, 4))):
                    self.send(lane, stays)

    def may_send(self, lane):
        return (not self.is_paused and
                self.sequences[lane] - self.reports[lane] < WAITING_MAX)

    def send(self, lane, stays=False):
        """A batch that stays can overtake one that waits for another home."""
        number, key = len(self.sent), self.chance.randrange(topic_of(lane).keys)
        if stays:
            key += lane[1] - key % topic_of(lane).width
        home, values = topic_of(lane).outcome(
            lane[1], key, f"{self.name} {number}".encode())
        self.sent.append(Sent(self.name, number, lane, key, home, values,
                              self.sequences[lane], time.time()))
        self.sequences[lane] += 1
        if topic_of(lane).is_narrow and self.name in NARROW_PRODUCERS:
            self.sent[-1].subject = lane[0]
            self.client.send(number, lane[0], -1, key)
        else:
            self.client.send(number, *lane, key)

    def on_report(self, number, error):
        record = self.sent[number]
        record.error, record.reported_at = error, time.time()
        self.reports[record.lane] += 1

    def probe(self, lanes):
        """Sends each of these lanes a record whose home is that partition,
        unless a plugin diverts it."""
        with self.sending:
            for lane in filter(self.may_send, lanes):
                self.send(lane, stays=True)

    def probe_and_pause(self):
        """Sends a last record to each lane, so that idle lanes are tested."""
        with self.sending:
            self.is_paused = True
            for lane in dict.fromkeys(self.lanes):
                self.send(lane)

    def waiting(self):
        return len(self.sent) - self.reports.copy().total()


class WideProducer(Producer):
    """Sends a record to each of its lanes at once."""

    def step(self):
        with self.sending:
            for lane in self.lanes:
                if self.may_send(lane):
                    self.send(lane)


def start_producers(cluster, chance):
    """After a rejection a client resends the unconfirmed batches of all its
    partitions in a new epoch, which stores them twice with Kafka too. So the
    producer that gets rejections has only one lane."""
    lanes = [lane for topic in TOPICS.values() for lane in topic.lanes()
             if not topic.rejects and topic.width == PARTITIONS
             and topic not in (SOURCE, *TARGETS)]
    lanes += TOPICS["narrow"].lanes()
    wide = TOPICS["wide"].lanes() + TOPICS["scattered"].lanes()
    strict = [chance.choice(TOPICS["strict"].lanes())]
    return [Producer(cluster, chance, *how) for how in (
        ("confluent-kafka", "hasty", lanes + 3 * TOPICS["fragile"].lanes(),
         500),
        ("confluent-kafka", "confluent", lanes, chance.choice((2000, 30000))),
        ("confluent-kafka", "payer", SOURCE.lanes(), 2000),
        ("franz-go", "jobs", [p for t in QUEUED for p in t.lanes()], 2000),
        ("java", "java", lanes, chance.choice((2000, 10000))),
        ("franz-go", "franz", lanes, chance.choice((1000, 10000))),
        ("kafka-python-3", "python", lanes, chance.choice((2000, 10000))),
        (chance.choice(("confluent-kafka", "java")), "rejected", strict, 2000))
    ] + [WideProducer(cluster, chance, chance.choice(
        ("confluent-kafka", "java", "franz-go")), "wide", wide, 2000)]


class Witness:
    """Reads the committed records of all partitions all the time, so that it
    has seen those that retention and trims delete. It uses the raw client: a
    consumer of librdkafka 2.16 can deadlock when connections fail."""

    def __init__(self, cluster, starts=None):
        self.seen = {p: {} for p in ALL_PARTITIONS + VIEW_PARTITIONS}
        self.positions = dict.fromkeys(self.seen, 0) | dict(starts or {})
        self.lock = threading.Lock()
        self.fetchers = [Fetcher(self, node) for node in cluster]

    def add(self, partition, part):
        """part: of a Fetch answer."""
        with self.lock:
            for record in txn.visible(part):
                new = Stored(partition, *record)
                old = self.seen[partition].setdefault(new.offset, new)
                assert old == new, f"the reader got {old}, and later {new}"
        self.skip(partition, end_of(part, 0))

    def skip(self, partition, start):
        with self.lock:
            self.positions[partition] = max(self.positions[partition], start)

    def stored(self, topics):
        with self.lock:
            return [copy for topic in topics for partition in topic.partitions()
                    for _, copy in sorted(self.seen[partition].items())]


class Fetcher(Worker):
    """Asks one broker for all partitions; it serves those that it leads."""
    INTERVAL = 0.4
    HURRIED_S = 0.05  # a Fetch gets at most one object of a tiered partition

    def __init__(self, witness, node):
        self.witness, self.node = witness, node
        self.is_behind = False
        super().__init__()

    def step(self):
        with contextlib.suppress(OSError, Closed), self.node.connect(
                timeout=10) as connection:
            self.fetch(connection)
            while not self.ended.wait(
                    self.HURRIED_S if self.is_behind else self.INTERVAL):
                self.fetch(connection)

    def fetch(self, connection):
        """The targets of the Lua pipeline are read with default settings."""
        self.is_behind = False
        topics = by_topic(self.witness.positions)
        targets = {t.name: topics.pop(t.name) for t in (BALANCES, REMINDERS)}
        self.fetch_topics(connection, targets, isolation_level=0)
        self.fetch_topics(connection, topics, isolation_level=1)

    def fetch_topics(self, connection, topics, isolation_level):
        answer = connection.call(
            "Fetch", 6, ReplicaId=-1, MaxWaitMs=0, MinBytes=0, MaxBytes=1 << 26,
            IsolationLevel=isolation_level,
            Topics=[{"Topic": topic, "Partitions": [
                {"Partition": index, "FetchOffset": offset,
                 "PartitionMaxBytes": 1 << 20}
                for index, offset in offsets.items()]}
                for topic, offsets in topics.items()])
        for topic in answer["Responses"]:
            for part in topic["Partitions"]:
                partition = topic["Topic"], part["PartitionIndex"]
                self.witness.add(partition, part)
                self.is_behind |= (
                    partition in TIERED_PARTITIONS and bool(part["Records"])
                    and end_of(part, 0) < part["LastStableOffset"])
                if (part["ErrorCode"] == OFFSET_OUT_OF_RANGE
                        and partition not in VIEW_PARTITIONS
                        and topic_of(partition).expires):
                    start = look_up(connection, partition, START)
                    self.witness.skip(partition, start["Offset"])


def end_of(part, offset):
    """Where to go on after a part of a Fetch answer for this offset."""
    return max((batch.base + batch.last_delta + 1
                for batch in records.batches(part["Records"] or b"")),
               default=offset)


def look_up(connection, partition, which):
    """The partition's part of the answer to ListOffsets."""
    return connection.call("ListOffsets", 5, ReplicaId=-1, Topics=[{
        "Name": partition[0], "Partitions": [
            {"PartitionIndex": partition[1], "Timestamp": which}]}]
        )["Topics"][0]["Partitions"][0]


def offset_of(cluster, partition, which):
    return cluster.at_leader(
        *partition, lambda c: look_up(c, partition, which))["Offset"]


def read_kept(cluster, partition, offset):
    """The committed records that the leader has now, by their offsets."""
    topic, index = partition
    kept = {}
    deadline = time.monotonic() + READ_S
    while time.monotonic() < deadline:
        part = cluster.at_leader(topic, index, lambda c, at=offset: (
            txn.fetch(c, topic, at, index)))
        kept |= {r[0]: Stored(partition, *r) for r in txn.visible(part)}
        offset = end_of(part, offset)
        if offset >= part["HighWatermark"]:
            return kept
    raise TimeoutError(f"readers of {partition} stay at offset {offset}")
