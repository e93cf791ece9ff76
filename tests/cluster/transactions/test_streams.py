"""Kafka Streams with exactly_once_v2 counts right while brokers and instances
are killed. The application is tests/it/streams/Count.java."""
import collections
import contextlib
import subprocess
import time

import pytest

import clients
import records
import txn
from cluster import until

PARTITIONS = 3
WORDS = [f"word-{n}".encode() for n in range(12)]
SETTINGS = {
    "application.id": "count", "replication.factor": 3,
    # The group notices soon that an instance was killed.
    "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000,
    "repartition.purge.interval.ms": 1000}


class Instance:
    def __init__(self, bootstrap, folder):
        folder.mkdir()
        self.log = folder / "log"
        settings = {**SETTINGS, "bootstrap.servers": bootstrap,
                    "state.dir": folder}
        home = clients.BUILD / "streams"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [*clients.JVM, f"{home}/libs/*:{home}/classes",
                 "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Count",
                 *(f"{k}={v}" for k, v in settings.items())],
                stdin=subprocess.PIPE, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.communicate()


class Counting:
    """The application's input, output and running instances."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.instances, self.started = [], 0
        self.sent = collections.Counter()
        self.counts = collections.Counter()
        self.offsets = [0] * PARTITIONS  # how far the output was read
        self.batches = 0
        for topic in "words", "counts":
            cluster.create(topic, PARTITIONS)

    def start_instance(self):
        self.started += 1
        self.instances.append(Instance(
            self.cluster.bootstrap, self.folder / str(self.started)))

    def close(self):
        for instance in self.instances:
            instance.kill()
            print(instance.log.read_text()[-6000:])

    def feed(self):
        """The test writes only between faults, so no batch is repeated."""
        self.batches += 1
        self.cluster.produce("words", WORDS, self.batches % PARTITIONS)
        self.sent.update(WORDS)

    def read(self):
        """Each word's committed counts must be 1, 2, 3 and so on."""
        for instance in self.instances:
            assert instance.process.poll() is None, "an instance has failed"
        for index, offset in enumerate(self.offsets):
            part = self.cluster.at_leader("counts", index, lambda c: txn.fetch(
                c, "counts", offset, index))  # noqa: B023
            for _, word, count in txn.visible(part):
                self.counts[word] += 1
                assert int(count) == self.counts[word] <= self.sent[word]
            for batch in records.batches(part["Records"] or b""):
                self.offsets[index] = batch.base + batch.last_delta + 1

    def work(self):
        """Feeds until the counts pass all earlier input. Transactions are
        still open when it returns."""
        goal = self.sent + collections.Counter(WORDS * 20)

        def reached():
            self.feed()
            self.read()
            return self.counts >= goal

        until("the counts grow", reached, 120)

    def finish(self):
        def complete():
            self.read()
            return self.counts == self.sent

        until("all words are counted", complete, 120)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_streams_counts_each_word_once_through_kills(
        cluster, tmp_path, record_property):
    began = time.monotonic()
    with contextlib.closing(Counting(cluster, tmp_path)) as counting:
        counting.start_instance()
        counting.start_instance()
        counting.work()
        for node in cluster.controller(), *cluster:
            node.kill()
            counting.work()
            cluster.start().wait_in_sync()
            counting.work()
        for _ in range(2):  # the others restore its store from the changelog
            counting.instances.pop(0).kill()
            counting.start_instance()
            counting.work()
        counting.finish()
        assert {"count-counts-changelog", "count-counts-repartition"} <= {
            t["Name"] for t in cluster[1].metadata()["Topics"]}
    record_property("told", f"Streams counted {counting.sent.total()} words "
                            f"in {time.monotonic() - began:.0f} s")
