"""`make on-call-test`: real readers on three brokers, in real time.

One hangs, one is too slow and one dies, beside 5,000 unused groups. Prometheus
must get exactly those three, also through a failover. MINUTES=20 is the time
for which all other readers must raise nothing."""

import contextlib
import itertools
import json
import os
import threading
import time

import kafka
import pytest
from confluent_kafka import (
    Consumer,
    KafkaException,
    Producer,
    TopicPartition,
)

import clients
import pages
import share
from cluster import until
from prometheus import Prometheus
from reports import listen_for_prometheus
from retention import DAY, spawn_with_clock

MINUTES = float(os.environ.get("MINUTES", "20"))
CONFIG = """
topics = {
  orders = { partitions = 6, owner = "shop" },
  payments = { partitions = 3, owner = "finance" },
  prices = { partitions = 3, owner = "catalog", config = {
    ["cleanup.policy"] = "compact", ["segment.ms"] = "20s",
    ["min.cleanable.dirty.ratio"] = 0.01 } },
  quiet = { partitions = 3 }, copies = { partitions = 3 } }
views = { rare = { from = "orders", where = { ["value.n"] = 7 } } }
pipelines = { copy = { from = "payments", to = "copies" } }
groups = { later = { queue = { router = { "not-before", delay = "3m" } } } }
"""
TROUBLED = {
    ("hangs", "orders", "shop"),
    ("slow", "payments", "finance"),
    ("dies", "prices", "catalog"),
}


class Shop:
    """The producers, and the readers that run in threads of the test."""

    def __init__(self, servers):
        self.servers = servers
        self.trouble, self.end = threading.Event(), threading.Event()
        self.threads, self.failures = [], []

    def start(self, work, *args, **more):
        def run():
            try:
                work(*args, **more)
            except Exception as error:
                self.failures.append((args, error))

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def turns(self, pause):
        for n in itertools.count():
            if self.end.wait(pause):
                return
            yield n

    def produce(self):
        """The quiet topic gets old timestamps, as from a backfill."""
        producer = Producer({"bootstrap.servers": self.servers})
        for n in self.turns(0.05):
            producer.produce("orders", json.dumps({"n": n % 5000}), f"{n}")
            producer.produce("prices", f"{n}", f"{n % 30}")
            if n % 3000 == 0:
                producer.produce(
                    "quiet", "x", timestamp=int(time.time() - DAY) * 1000
                )
            producer.poll(0)

    def transact(self):
        """Each tenth transaction is aborted, and some stay open for 40 s."""
        producer = Producer(
            {"bootstrap.servers": self.servers, "transactional.id": "pay"}
        )
        producer.init_transactions()
        for n in self.turns(0.1):
            producer.begin_transaction()
            try:
                producer.produce("payments", "x", f"{n}")
                producer.flush()
                self.end.wait(40 if n == 100 else 0)
                (
                    producer.commit_transaction
                    if n % 10
                    else producer.abort_transaction
                )()
            except KafkaException:
                producer.abort_transaction()

    def consumer(self, group, settings):
        return contextlib.closing(
            Consumer(
                {"bootstrap.servers": self.servers, "group.id": group}
                | settings
            )
        )

    def read(self, group, topic, settings=None, pause=0):
        with self.consumer(group, settings or {}) as consumer:
            consumer.subscribe([topic])
            for _ in self.turns(0):
                consumer.poll(0.5)
                self.end.wait(pause if self.trouble.is_set() else 0)

    def read_like_flink(self):
        with self.consumer("flink", {"enable.auto.commit": False}) as consumer:
            consumer.assign([TopicPartition("orders", i, 0) for i in range(6)])
            for n in self.turns(1):
                consumer.consume(1000, 0.01)
                if n % 90 == 5:
                    consumer.commit()

    def hang(self):
        """kafka-python commits the same offsets again while it is paused."""
        consumer = kafka.KafkaConsumer(
            "orders", bootstrap_servers=self.servers, group_id="hangs"
        )
        for _ in self.turns(0):
            if self.trouble.is_set():
                consumer.pause(*consumer.assignment())
            with contextlib.suppress(kafka.errors.KafkaConnectionError):
                consumer.poll(3000)

    def work(self, group):
        with share.Member(self.servers, group, "payments") as worker:
            for _ in self.turns(0.2):
                if jobs := worker.fetch():
                    worker.try_acknowledge(jobs)

    def start_all(self):
        for work in (
            self.produce,
            self.transact,
            self.read_like_flink,
            self.hang,
        ):
            self.start(work)
        for group in "jobs", "later":
            self.start(self.work, group)
        for topic in "orders", "payments", "prices", "quiet", "rare", "copies":
            self.start(self.read, f"reads-{topic}", topic)
        self.start(self.read, "slow", "payments", pause=0.4)
        for group, settings in {
            "kip-848": {"group.protocol": "consumer"},
            "like-connect": {"auto.commit.interval.ms": 60000},
            "never-commits": {"enable.auto.commit": False},
        }.items():
            self.start(self.read, group, "payments", settings)


def leave_unused_groups(cluster):
    """They have committed two days ago."""
    for node in cluster:
        spawn_with_clock(node, -2 * DAY)
    for node in cluster:
        assert node.serves(60), node.told()
    cluster.wait_brokers()
    cluster.wait_in_sync("orders")
    offsets = [{"PartitionIndex": i, "CommittedOffset": 0} for i in range(6)]
    with cluster.controller().connect() as raw:
        for first in range(0, 5000, 100):
            for n in range(first, first + 100):
                raw.send(
                    "OffsetCommit",
                    7,
                    GroupId=f"run-{n}",
                    Topics=[{"Name": "orders", "Partitions": offsets}],
                )
            for _ in range(100):
                raw.receive_frame()
    assert cluster.controller().sql("select count(*) from offsets") >= [
        (30000,)
    ]
    for node in cluster:
        node.stop()


def named(alerts):
    return {(a.get("group_id"), a.get("topic"), a.get("team")) for a in alerts}


@pytest.mark.timeout(MINUTES * 60 + 1200)
def test_prometheus_gets_exactly_the_readers_in_trouble(new_cluster, tmp_path):
    guide = pages.blocks(pages.page("core/docs/alerts.md"), "lua")
    [alert] = [block for block in guide if "consumer_in_trouble" in block]
    cluster = new_cluster(config=f"{CONFIG}alerts = {{}}\n{alert}")
    targets = listen_for_prometheus(cluster)
    leave_unused_groups(cluster)
    cluster.start()
    shop, seen = Shop(cluster.bootstrap), set()

    def look():
        """Prints each change of a status, to explain a failure."""
        node = cluster.running()[0]
        now = set(
            node.cli(
                *("sql", "--csv", "--data", node.data),
                "select distinct group_id, status from lag_status "
                "where group_id not glob 'run-*' and status != 'ok'",
                status=None,
            ).stdout.splitlines()[1:]
        )
        if now != seen:
            print(f"{time.time() - prometheus.began:4.0f} s", *sorted(now))
        seen.clear()
        seen.update(now)
        assert not shop.failures
        return prometheus.firing()

    def watch(seconds):
        end = time.time() + seconds
        until(
            "the time is over", lambda: [look()] and time.time() > end, 1e6, 5
        )

    with contextlib.ExitStack() as stack:
        stack.callback(shop.end.set)
        prometheus = stack.enter_context(
            Prometheus(tmp_path, targets, step_s=5)
        )
        shop.start_all()
        dies, *_ = (
            stack.enter_context(
                clients.Member(client, cluster.bootstrap, "prices", group)
            )
            for client, group in (
                (clients.CONFLUENT, "dies"),
                (clients.JAVA, "java"),
                (clients.FRANZ, "franz-go"),
                (clients.KAFKAJS, "kafkajs"),
            )
        )
        watch(90)
        shop.trouble.set()
        dies.kill()
        until("three alerts fire", lambda: len(look()) >= 3, 600, 5)
        firing = prometheus.firing()
        assert named(one["labels"] for one in firing) == TROUBLED
        controller = cluster.controller()
        controller.kill()
        watch(120)
        cluster.start(controller)
        watch(max(MINUTES * 60 - (time.time() - prometheus.began), 120))
        assert look() == firing
        assert named(prometheus.ever_fired()) == TROUBLED
