"""Three brokers with slow disks, under all loads at once. Real producers write
through a Lua partitioner, consumers read a cold backlog, and a new replica
catches up. Then a broker fails."""

import contextlib
import threading
import time

import cold
import pytest
import slow
from confluent_kafka import Consumer, Producer, TopicPartition
from placing import moves, reassign
from writer_process import WriterProcess

from cluster import until
from reports import alarms, partition_states, terms

PARTITIONS = 30
OLD_PARTITIONS = 12
OLD_RECORDS = 6000  # of 10 KB
WINDOW = 1000  # records
CONFIG = f"""topics = {{
  t = {{ partitions = {PARTITIONS}, partitioner = "modulo" }},
  old = {{ partitions = {OLD_PARTITIONS}, replication_factor = 2 }} }}"""
MODULO = f"return function(key) return tonumber(key) % {PARTITIONS} end"


class Orders:
    """Java and confluent-kafka write at a steady rate, without waiting."""

    def __init__(self, cluster):
        self.sent = 0
        self.errors = []  # of each report; None: delivered
        self.writers = [
            WriterProcess(
                cluster,
                client,
                client,
                lambda _, error: self.errors.append(error),
            )
            for client in ("java", "confluent-kafka")
        ]
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.send, daemon=True)
        self.thread.start()

    def send(self):
        for writer in self.writers:
            writer.ready.wait(120)
        while not self.is_over.wait(0.005):
            for writer in self.writers:
                writer.send(self.sent, "t", -1, self.sent)
            self.sent += 1

    def wait_until_shared(self, disks):
        """Until a window of records needs hardly any syncs of segments."""
        for _ in range(20):
            since, wanted = slow.now(), len(self.errors) + WINDOW
            until(
                "more reports",
                lambda wanted=wanted: len(self.errors) >= wanted,
                180,
            )
            direct = [
                call
                for disk in disks
                for call in disk.syncs(since)
                if "/log/" in call.path and call.path.endswith(".log")
            ]
            if len(direct) < PARTITIONS:
                return
        pytest.fail(
            f"{WINDOW} records still need {len(direct)} syncs of segments"
        )

    def check(self, cluster):
        self.is_over.set()
        self.thread.join()
        for writer in self.writers:
            writer.finish()
        assert self.errors == [None] * 2 * self.sent
        for home in range(PARTITIONS):
            assert sorted(
                value for _, value in cluster.read("t", home)
            ) == sorted(
                f"{writer.name} {n}".encode()
                for writer in self.writers
                for n in range(home, self.sent, PARTITIONS)
            )

    def close(self):
        self.is_over.set()
        for writer in self.writers:
            writer.kill()


def old_value(number):
    return (b"%d " % number).ljust(10_000, b"x")


def write_backlog(cluster):
    producer = Producer(
        {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True}
    )
    for n in range(OLD_RECORDS):
        producer.produce("old", old_value(n), partition=n % OLD_PARTITIONS)
    assert producer.flush(120) == 0


def read_backlog(cluster, count=4):
    consumers = [
        Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": f"g{i}"})
        for i in range(count)
    ]
    for i, consumer in enumerate(consumers):
        consumer.assign(
            [
                TopicPartition("old", p, 0)
                for p in range(i, OLD_PARTITIONS, count)
            ]
        )
    left, deadline = set(range(OLD_RECORDS)), time.monotonic() + 120
    while left:
        assert time.monotonic() < deadline
        for message in (
            m for consumer in consumers for m in consumer.consume(100, 0.02)
        ):
            number = message.offset() * OLD_PARTITIONS + message.partition()
            assert message.value() == old_value(number)
            left.remove(number)
    for consumer in consumers:
        consumer.close()


def add_replicas(cluster):
    for index in range(OLD_PARTITIONS):
        ids = cluster.partition("old", index)["ReplicaNodes"]
        assert reassign(cluster[1], "old", [*ids, 6 - sum(ids)], index) == 0


@pytest.mark.alone
@pytest.mark.timeout(600)
def test_producers_stay_steady_beside_cold_reads_and_after_a_failover(
    new_cluster,
):
    cluster = new_cluster(config=CONFIG, **{"limits.loops": 4})
    (cluster.plugins / "modulo.lua").write_text(MODULO)
    disks = [slow.SlowDisk(node.folder) for node in cluster]
    for node, disk in zip(cluster, disks, strict=True):
        node.spawn(**disk.env)
    cluster.leader("t")
    cluster.leader("old")
    cluster.wait_in_sync()
    write_backlog(cluster)
    before = partition_states(cluster), terms(cluster), alarms(cluster)
    for disk in disks:
        disk.set(sync_ms=10, read_mb=10)
    with contextlib.closing(Orders(cluster)) as orders:
        orders.wait_until_shared(disks)
        time.sleep(cold.FRESH_SECONDS)
        slow.evict(
            path for node in cluster for path in node.data.glob("log/old-*/0*")
        )
        add_replicas(cluster)
        read_backlog(cluster)
        until("the new replicas are in sync", lambda: not moves(cluster[1]))
        orders.wait_until_shared(disks)
        assert sum(disk.cold_bytes() for disk in disks) > OLD_RECORDS * 9000
        assert [slow.on_loops(disk.cold_reads()) for disk in disks] == [[]] * 3
        assert (partition_states(cluster), terms(cluster),
                alarms(cluster)) == before
        cluster.controller().kill()
        cluster.wait_brokers()
        orders.wait_until_shared(disks)
        orders.check(cluster)
    for index in range(OLD_PARTITIONS):
        assert len({tuple(node.on_disk("old", index)) for node in cluster}) == 1
