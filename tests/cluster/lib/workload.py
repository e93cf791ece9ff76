"""Real clients that work on a cluster while a test breaks it, and the check of
everything that they were told."""
import collections
import contextlib
import itertools
import random
import threading
import time

import confluent_kafka

from cluster import until
from node import Closed
from writer_process import WriterProcess

TOPIC = "load"
PARTITIONS = 6
WRITERS = ("kafka-python-3", "confluent-kafka", "confluent-plain", "java",
           "kafkajs")
NOT_IDEMPOTENT = ("confluent-plain", "kafkajs")


class Worker(threading.Thread):
    """Repeats step() until finish(), which raises the error of a step."""
    INTERVAL = 0.1

    def __init__(self, name=None):
        super().__init__(name=name, daemon=True)
        self.ended = threading.Event()
        self.error = None
        self.start()

    def run(self):
        try:
            while not self.ended.wait(self.INTERVAL):
                self.step()
        except Exception as error:
            self.error = error

    def finish(self):
        self.ended.set()
        self.join(90)
        if self.is_alive():
            raise TimeoutError(f"{type(self).__name__} does not end")
        if self.error:
            raise self.error


class Writer(Worker):
    """A producer with its client's defaults. It writes "NAME N" with key N
    every 20 ms."""
    INTERVAL = 0.02

    def __init__(self, name, cluster):
        self.idempotent = name not in NOT_IDEMPOTENT
        self.acked, self.failed = [], []
        self.sent = 0
        self.settled = 0  # all records below this number have their result
        self.ahead = set()  # later records that have their result
        self.gap = 0  # the longest time in which the oldest record waited
        self.since = None
        self.client = WriterProcess(cluster, name, name, self.on_report)
        super().__init__(name)

    def step(self):
        is_busy = self.name == "kafkajs" and self.settled < self.sent
        if self.client.ready.is_set() and not is_busy:
            self.client.send(self.sent, TOPIC, -1, self.sent)
            self.sent += 1

    def on_report(self, number, error):
        if error:
            self.failed.append(f"failed {number} {error}")
        else:
            self.acked.append(number)
        self.ahead.add(number)
        while self.settled in self.ahead:
            self.ahead.remove(self.settled)
            self.settled += 1
            now = time.monotonic()
            self.gap = max(self.gap, now - (self.since or now))
            self.since = now

    def has_passed(self, number):
        assert self.client.alive(), self.client.told()
        return self.settled > number and max(self.acked, default=0) > number

    def finish(self):
        super().finish()
        self.client.finish()

    def check(self, logs):
        mine = [[int(v.split()[1]) for _, v in log
                 if v.split()[0].decode() == self.name] for log in logs]
        stored = collections.Counter(itertools.chain(*mine))
        lost = [n for n in self.acked if n not in stored]
        assert not lost, f"{self.name} lost {lost}"
        if self.idempotent:
            twice = [n for n, count in stored.items() if count > 1]
            assert not twice, f"{self.name} stored twice {twice}"
            assert all(m == sorted(m) for m in mine), f"{self.name}: order"


class Reader(Worker):
    """A member of a group that commits what it reads."""

    def __init__(self, cluster, seen=(), committed=()):
        self.seen = dict(seen)  # (partition, offset): value
        # partition: the highest acknowledged offset
        self.committed = dict(committed)
        self.assignments = 0
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "readers",
            "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200,
            "on_commit": self.on_commit, "log_level": 0})
        self.consumer.subscribe([TOPIC], on_assign=self.on_assign)
        super().__init__()

    def on_assign(self, *_):
        self.assignments += 1

    def on_commit(self, error, offsets):
        self.committed |= {o.partition: o.offset for o in offsets
                           if not error and not o.error and o.offset >= 0}

    def step(self):
        for record in self.consumer.consume(10000, 0):
            if not record.error():
                where, value = (record.partition(), record.offset()), (
                    record.value())
                assert self.seen.setdefault(where, value) == value, where

    def check(self, cluster, logs):
        stored = {(p, o): v for p, log in enumerate(logs) for o, v in log}
        until("the group has read everything",
              lambda: self.error or self.seen.keys() >= stored.keys(), 90)
        self.finish()
        assert self.seen == stored, "the group read records that are gone"
        self.consumer.close()
        assert len(self.committed) == PARTITIONS
        until("the commits are on every broker", lambda: all(
            dict(n.sql("select partition, offset from offsets where "
                       "group_id = 'readers'")).get(p, -1) >= offset
            for n in cluster.running() for p, offset in self.committed.items()))


class Changer(Worker):
    """Creates and deletes topics through any broker."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.names = (f"changed-{i}" for i in itertools.count())
        self.there, self.gone = [], set()
        super().__init__()

    def step(self):
        self.ended.wait(0.3)
        node = random.choice(self.cluster.nodes)
        with contextlib.suppress(OSError, Closed), node.connect(
                timeout=3) as connection:
            name = next(self.names)
            if connection.call("CreateTopics", 7, timeoutMs=2000, Topics=[{
                    "Name": name, "NumPartitions": 1, "ReplicationFactor": -1
                    }])["Topics"][0]["ErrorCode"] == 0:
                self.there.append(name)
            if len(self.there) > 8:
                name = self.there.pop(random.randrange(8))
                if connection.call(
                        "DeleteTopics", 5, TimeoutMs=2000, TopicNames=[name]
                        )["Responses"][0]["ErrorCode"] == 0:
                    self.gone.add(name)

    def is_on(self, node):
        names = {t["Name"] for t in node.metadata()["Topics"]}
        return names >= set(self.there) and not names & self.gone


class Workload:
    """All these clients on one cluster."""

    def __init__(self, cluster, writers=WRITERS):
        self.cluster = cluster
        cluster.create(TOPIC, PARTITIONS)
        cluster.wait_in_sync(TOPIC)
        self.writers = [Writer(name, cluster) for name in writers]
        self.reader = Reader(cluster)
        self.changer = Changer(cluster)

    def __enter__(self):
        self.wait_progress()
        until("the group reads", lambda: self.reader.seen)
        until("a topic is created", lambda: self.changer.there)
        for writer in self.writers:
            writer.gap = 0  # a client's start does not count
        return self

    def __exit__(self, *_):
        for writer in self.writers:
            writer.ended.set()
            writer.client.kill()
        self.reader.ended.set()
        self.changer.ended.set()
        self.reader.join(90)
        # Left to the garbage collector, it would stall a later test for 45 s.
        self.reader.consumer.close()

    def wait_progress(self):
        """Until each writer has written 30 more records, with none waiting
        before them."""
        for writer, goal in [(w, max(w.acked, default=0) + 30)
                             for w in self.writers]:
            until(f"{writer.name} writes",
                  lambda w=writer, n=goal: w.has_passed(n), 90)

    @contextlib.contextmanager
    def without_reader(self):
        """Closes the consumer, and starts a new one afterwards. The check
        covers the records and commits of both."""
        old = self.reader
        old.finish()
        old.consumer.close()
        yield
        self.reader = Reader(self.cluster, old.seen, old.committed)

    def failures(self):
        return {w.name: w.failed for w in self.writers if w.failed}

    def gaps(self):
        return ", ".join(f"{w.name} {w.gap:.1f} s" for w in self.writers)

    def check(self):
        """Ends the clients and compares; gives a line for people."""
        cluster = self.cluster
        for worker in (*self.writers, self.changer):
            worker.finish()
        cluster.wait_in_sync()
        until("the copies are equal", lambda: all(
            len({tuple(cluster[i].on_disk(TOPIC, p))
                 for i in cluster.partition(TOPIC, p)["ReplicaNodes"]}) == 1
            for p in range(PARTITIONS)))
        logs = [cluster.read(TOPIC, p) for p in range(PARTITIONS)]
        for writer in self.writers:
            writer.check(logs)
        self.reader.check(cluster, logs)
        until("every broker has the changes of topics",
              lambda: all(map(self.changer.is_on, cluster.running())))
        return f"{sum(map(len, logs))} records, none lost"
